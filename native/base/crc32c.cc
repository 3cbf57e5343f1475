// Slicing-by-8 tables, and SSE 4.2's crc32 on x86-64.
//
// The instruction has a latency of three cycles and a throughput of one per cycle. So a long input is
// cut into three lanes, whose chains run at the same time. A CRC is linear, which lets the lanes be
// joined: the CRC of one is moved past the length of the next, and added to that lane's own.
#include "base/crc32c.h"

#include <array>
#include <cstring>

#if defined(__x86_64__)
#include <nmmintrin.h>
#endif

namespace apex::base {
namespace {

constexpr std::uint32_t kPolynomial = 0x82f63b78;
constexpr std::size_t kSlices = 8;

using Tables = std::array<std::array<std::uint32_t, 256>, kSlices>;

// Row k: the CRC of a byte that is followed by k zero bytes.
constexpr Tables build_tables() {
  Tables tables{};
  for (std::uint32_t byte = 0; byte < 256; byte++) {
    std::uint32_t word = byte;
    for (int bit = 0; bit < 8; bit++) word = (word >> 1) ^ (kPolynomial & (0 - (word & 1)));
    tables[0][byte] = word;
  }
  for (std::size_t slice = 1; slice < kSlices; slice++) {
    for (std::size_t byte = 0; byte < 256; byte++) {
      const std::uint32_t before = tables[slice - 1][byte];
      tables[slice][byte] = (before >> 8) ^ tables[0][before & 255];
    }
  }
  return tables;
}

constexpr Tables kTables = build_tables();

// Little-endian whatever the machine is.
std::uint32_t word_at(const std::uint8_t* at) {
  return static_cast<std::uint32_t>(at[0]) | static_cast<std::uint32_t>(at[1]) << 8 |
         static_cast<std::uint32_t>(at[2]) << 16 | static_cast<std::uint32_t>(at[3]) << 24;
}

}  // namespace

std::uint32_t crc32c_by_table(const void* data, std::size_t size, std::uint32_t seed) {
  const auto* at = static_cast<const std::uint8_t*>(data);
  std::uint32_t crc = ~seed;
  for (; size >= kSlices; size -= kSlices, at += kSlices) {
    const std::uint32_t low = crc ^ word_at(at);
    const std::uint32_t high = word_at(at + 4);
    crc = kTables[7][low & 255] ^ kTables[6][low >> 8 & 255] ^ kTables[5][low >> 16 & 255] ^
          kTables[4][low >> 24] ^ kTables[3][high & 255] ^ kTables[2][high >> 8 & 255] ^
          kTables[1][high >> 16 & 255] ^ kTables[0][high >> 24];
  }
  for (; size > 0; size--, at++) crc = (crc >> 8) ^ kTables[0][(crc ^ *at) & 255];
  return ~crc;
}

#if defined(__x86_64__)

namespace {

// Row k: what byte k of a CRC becomes after so many bytes of zeros.
template <std::size_t kZeros>
constexpr auto kShifted = [] {
  std::array<std::array<std::uint32_t, 256>, 4> rows{};
  for (std::size_t bit = 0; bit < 32; bit++) {
    std::uint32_t crc = 1U << bit;
    for (std::size_t n = 0; n < kZeros; n++) crc = (crc >> 8) ^ kTables[0][crc & 255];
    for (std::size_t byte = 0; byte < 256; byte++) {
      if ((byte >> (bit % 8) & 1) != 0) rows[bit / 8][byte] ^= crc;
    }
  }
  return rows;
}();

template <std::size_t kZeros>
std::uint64_t shifted(std::uint64_t crc) {
  const auto& rows = kShifted<kZeros>;
  return rows[0][crc & 255] ^ rows[1][crc >> 8 & 255] ^ rows[2][crc >> 16 & 255] ^
         rows[3][crc >> 24 & 255];
}

__attribute__((target("sse4.2"))) std::uint64_t add_word(std::uint64_t crc,
                                                         const std::uint8_t* at) {
  std::uint64_t word = 0;
  std::memcpy(&word, at, sizeof(word));
  return _mm_crc32_u64(crc, word);
}

// Consumes the input for as long as it fills three lanes.
template <std::size_t kLaneBytes>
__attribute__((target("sse4.2"))) std::uint64_t add_lanes(std::uint64_t crc,
                                                          const std::uint8_t*& at,
                                                          std::size_t& size) {
  for (; size >= 3 * kLaneBytes; size -= 3 * kLaneBytes, at += 3 * kLaneBytes) {
    std::uint64_t second = 0;
    std::uint64_t third = 0;
    for (std::size_t offset = 0; offset < kLaneBytes; offset += 8) {
      crc = add_word(crc, at + offset);
      second = add_word(second, at + kLaneBytes + offset);
      third = add_word(third, at + 2 * kLaneBytes + offset);
    }
    crc = shifted<kLaneBytes>(shifted<kLaneBytes>(crc) ^ second) ^ third;
  }
  return crc;
}

// Long lanes are joined less often. Short ones fit the pages of collections, which have up to 1 KiB.
constexpr std::size_t kLongLaneBytes = 512;
constexpr std::size_t kShortLaneBytes = 80;

}  // namespace

bool has_crc_instruction() { return __builtin_cpu_supports("sse4.2"); }

__attribute__((target("sse4.2"))) std::uint32_t crc32c_by_instruction(const void* data,
                                                                      std::size_t size,
                                                                      std::uint32_t seed) {
  const auto* at = static_cast<const std::uint8_t*>(data);
  std::uint64_t crc = add_lanes<kLongLaneBytes>(~seed, at, size);
  crc = add_lanes<kShortLaneBytes>(crc, at, size);
  for (; size >= 8; size -= 8, at += 8) crc = add_word(crc, at);
  auto rest = static_cast<std::uint32_t>(crc);
  for (; size > 0; size--, at++) rest = _mm_crc32_u8(rest, *at);
  return ~rest;
}

#else

bool has_crc_instruction() { return false; }

std::uint32_t crc32c_by_instruction(const void* data, std::size_t size, std::uint32_t seed) {
  return crc32c_by_table(data, size, seed);
}

#endif

std::uint32_t crc32c(const void* data, std::size_t size, std::uint32_t seed) {
  static const bool has_instruction = has_crc_instruction();
  return has_instruction ? crc32c_by_instruction(data, size, seed)
                         : crc32c_by_table(data, size, seed);
}

}  // namespace apex::base
