// The loops use the compiler's vectors of 16 bytes, which are SSE2 on x86-64 and NEON on ARM64.
// Only counting bits needs more: x86-64 has no such instruction in its baseline.
#include "base/bits.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>

#if defined(__x86_64__)
#include <immintrin.h>
#endif

namespace apex::base {
namespace {

static_assert(std::endian::native == std::endian::little);

using ByteLanes = std::uint8_t __attribute__((vector_size(16)));
using WordLanes = std::uint64_t __attribute__((vector_size(16)));
constexpr std::size_t kLaneBytes = sizeof(ByteLanes);
// Sixteen registers take so many bytes when they are packed.
constexpr std::size_t kPackedBytes = 12;

template <typename Value>
Value load_unaligned(const std::uint8_t* at) {
  Value value;
  std::memcpy(&value, at, sizeof(value));
  return value;
}

bool is_all_zeros(WordLanes words) { return (words[0] | words[1]) == 0; }

std::uint64_t count_ones_by_words(const std::uint8_t* bytes, std::size_t size) {
  std::uint64_t ones = 0;
  std::size_t at = 0;
  for (; at + 8 <= size; at += 8) ones += std::popcount(load_unaligned<std::uint64_t>(bytes + at));
  for (; at < size; at++) ones += std::popcount(bytes[at]);
  return ones;
}

#if defined(__x86_64__)

// Looks up each half of a byte in a table of 16 counts (Muła, Kurz and Lemire, "Faster population
// counts using AVX2 instructions", 2018).
__attribute__((target("avx2"))) std::uint64_t count_ones_by_avx2(const std::uint8_t* bytes,
                                                                 std::size_t size) {
  // A byte of the running sum gains at most 8 in each step, so it cannot overflow in a block.
  constexpr std::size_t kBlockBytes = 8 * sizeof(__m256i);
  const __m256i table =
      _mm256_broadcastsi128_si256(_mm_setr_epi8(0, 1, 1, 2, 1, 2, 2, 3, 1, 2, 2, 3, 2, 3, 3, 4));
  const __m256i low_halves = _mm256_set1_epi8(0x0f);
  __m256i total = _mm256_setzero_si256();
  for (; size >= kBlockBytes; size -= kBlockBytes, bytes += kBlockBytes) {
    __m256i sum = _mm256_setzero_si256();
#pragma GCC unroll 8
    for (std::size_t at = 0; at < kBlockBytes; at += sizeof(__m256i)) {
      const __m256i read = _mm256_loadu_si256(reinterpret_cast<const __m256i*>(bytes + at));
      const __m256i low = _mm256_shuffle_epi8(table, read & low_halves);
      const __m256i high = _mm256_shuffle_epi8(table, _mm256_srli_epi16(read, 4) & low_halves);
      sum = _mm256_add_epi8(sum, _mm256_add_epi8(low, high));
    }
    total += _mm256_sad_epu8(sum, _mm256_setzero_si256());
  }
  return static_cast<std::uint64_t>(total[0] + total[1] + total[2] + total[3]) +
         count_ones_by_words(bytes, size);
}

#endif

}  // namespace

std::uint64_t count_ones(const std::uint8_t* bytes, std::size_t size) {
#if defined(__x86_64__)
  static const bool has_avx2 = __builtin_cpu_supports("avx2");
  if (has_avx2) return count_ones_by_avx2(bytes, size);
#endif
  return count_ones_by_words(bytes, size);
}

std::size_t run_length(const std::uint8_t* bytes, std::size_t size, std::uint8_t value) {
  const std::uint64_t repeated = value * 0x0101010101010101ULL;
  std::size_t at = 0;
  for (; at + 4 * kLaneBytes <= size; at += 4 * kLaneBytes) {
    WordLanes differences{};
#pragma GCC unroll 4
    for (std::size_t lane = 0; lane < 4 * kLaneBytes; lane += kLaneBytes) {
      differences |= load_unaligned<WordLanes>(bytes + at + lane) ^ repeated;
    }
    if (!is_all_zeros(differences)) break;
  }
  while (at < size && bytes[at] == value) at++;
  return at;
}

void combine_bits(std::uint8_t* result, const std::uint8_t* source, std::size_t size, bool both,
                  bool either) {
  const std::uint8_t both_mask = both ? 0xff : 0;
  const std::uint8_t either_mask = either ? 0xff : 0;
  const auto combined = [=](auto left, auto right) {
    return (left & right & both_mask) | ((left ^ right) & either_mask);
  };
  std::size_t at = 0;
  for (; at + kLaneBytes <= size; at += kLaneBytes) {
    const ByteLanes lanes =
        combined(load_unaligned<ByteLanes>(result + at), load_unaligned<ByteLanes>(source + at));
    std::memcpy(result + at, &lanes, kLaneBytes);
  }
  for (; at < size; at++) result[at] = static_cast<std::uint8_t>(combined(result[at], source[at]));
}

void raise_registers(std::uint8_t* registers, const std::uint8_t* packed, std::size_t count) {
  for (std::size_t at = 0; at < count; at += kLaneBytes, packed += kPackedBytes) {
    // Each word has eight registers in its lower 48 bits. Three steps move them apart.
    WordLanes words = {load_unaligned<std::uint64_t>(packed),
                       load_unaligned<std::uint64_t>(packed + 4) >> 16};
    words = (words & 0x0000000000ffffffULL) | ((words << 8) & 0x00ffffff00000000ULL);
    words = (words & 0x00000fff00000fffULL) | ((words << 4) & 0x0fff00000fff0000ULL);
    words = (words & 0x003f003f003f003fULL) | ((words << 2) & 0x3f003f003f003f00ULL);
    const auto ranks = std::bit_cast<ByteLanes>(words);
    const auto old = load_unaligned<ByteLanes>(registers + at);
    const ByteLanes higher = ranks > old ? ranks : old;
    std::memcpy(registers + at, &higher, kLaneBytes);
  }
}

void pack_registers(std::uint8_t* packed, const std::uint8_t* registers, std::size_t count) {
  for (std::size_t at = 0; at < count; at += kLaneBytes, packed += kPackedBytes) {
    auto words = load_unaligned<WordLanes>(registers + at);
    words = (words & 0x003f003f003f003fULL) | ((words & 0x3f003f003f003f00ULL) >> 2);
    words = (words & 0x00000fff00000fffULL) | ((words & 0x0fff00000fff0000ULL) >> 4);
    words = (words & 0x0000000000ffffffULL) | ((words & 0x00ffffff00000000ULL) >> 8);
    const std::uint64_t first = words[0] | words[1] << 48;
    const auto rest = static_cast<std::uint32_t>(words[1] >> 16);
    std::memcpy(packed, &first, sizeof(first));
    std::memcpy(packed + sizeof(first), &rest, sizeof(rest));
  }
}

void count_ranks(std::int32_t* counts, const std::uint8_t* registers, std::size_t count) {
  // Neighbours often have the same rank. With one table, each increment would wait for the last.
  std::array<std::array<std::int32_t, kRanks>, 8> tables{};
  std::int32_t zeros = 0;
  for (std::size_t at = 0; at < count; at += kLaneBytes) {
    if (is_all_zeros(load_unaligned<WordLanes>(registers + at))) {
      zeros += kLaneBytes;
      continue;
    }
#pragma GCC unroll 16
    for (std::size_t lane = 0; lane < kLaneBytes; lane++) {
      tables[lane % tables.size()][registers[at + lane] % kRanks]++;
    }
  }
  std::fill_n(counts, kRanks, 0);
  counts[0] = zeros;
  for (const auto& table : tables) {
    for (std::size_t rank = 0; rank < kRanks; rank++) counts[rank] += table[rank];
  }
}

}  // namespace apex::base
