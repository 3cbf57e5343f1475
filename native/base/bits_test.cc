#include "base/bits.h"

#include <algorithm>
#include <array>
#include <random>
#include <vector>

#include "test/check.h"

using namespace apex::base;

namespace {

using Bytes = std::vector<std::uint8_t>;

// The vector has exactly this size, so that ASan sees an access beyond it.
Bytes random_bytes(std::size_t size, unsigned seed, unsigned below = 256) {
  std::minstd_rand draw(seed);
  Bytes bytes(size);
  for (auto& byte : bytes) byte = static_cast<std::uint8_t>(draw() % below);
  return bytes;
}

unsigned bit_at(const Bytes& bytes, std::size_t at) { return bytes[at / 8] >> at % 8 & 1U; }

}  // namespace

TEST("each bit is counted once, at every length") {
  for (std::size_t size = 0; size < 600; size++) {
    const Bytes bytes = random_bytes(size, 1);
    std::uint64_t ones = 0;
    for (std::size_t at = 0; at < 8 * size; at++) ones += bit_at(bytes, at);
    CHECK_EQUAL(count_ones(bytes.data(), size), ones);
    CHECK_EQUAL(count_ones(Bytes(size, 0xff).data(), size), 8 * size);
  }
}

TEST("a run ends at the first other byte, or at the end") {
  for (std::size_t length = 0; length <= 200; length++) {
    Bytes bytes(200, 0xff);
    if (length < bytes.size()) bytes[length] = 0xfe;
    CHECK_EQUAL(run_length(bytes.data(), bytes.size(), 0xff), length);
  }
}

TEST("the two flags select AND, OR and XOR") {
  for (std::size_t size = 0; size < 40; size++) {
    const Bytes left = random_bytes(size, 1);
    const Bytes right = random_bytes(size, 2);
    std::array results{left, left, left};
    combine_bits(results[0].data(), right.data(), size, true, false);
    combine_bits(results[1].data(), right.data(), size, true, true);
    combine_bits(results[2].data(), right.data(), size, false, true);
    for (std::size_t at = 0; at < size; at++) {
      CHECK_EQUAL(int{results[0][at]}, left[at] & right[at]);
      CHECK_EQUAL(int{results[1][at]}, left[at] | right[at]);
      CHECK_EQUAL(int{results[2][at]}, left[at] ^ right[at]);
    }
  }
}

TEST("packed registers have six bits each, and raise only lower ones") {
  const Bytes registers = random_bytes(160, 1, kRanks);
  Bytes packed(120);
  pack_registers(packed.data(), registers.data(), registers.size());
  for (std::size_t at = 0; at < 8 * packed.size(); at++) {
    CHECK_EQUAL(bit_at(packed, at), bit_at(registers, at / 6 * 8 + at % 6));
  }
  const Bytes others = random_bytes(160, 2, kRanks);
  Bytes raised = others;
  raise_registers(raised.data(), packed.data(), raised.size());
  for (std::size_t at = 0; at < raised.size(); at++) {
    CHECK_EQUAL(int{raised[at]}, int{std::max(registers[at], others[at])});
  }
}

TEST("each register is counted once, also in a stretch of zeros") {
  Bytes registers = random_bytes(1600, 1, kRanks);
  std::fill_n(registers.begin() + 100, 100, 0);
  std::array<std::int32_t, kRanks> counts{7};
  count_ranks(counts.data(), registers.data(), registers.size());
  for (std::size_t rank = 0; rank < kRanks; rank++) {
    CHECK_EQUAL(std::ptrdiff_t{counts[rank]}, std::count(registers.begin(), registers.end(), rank));
  }
}

int main() { return apex::test::run(); }
