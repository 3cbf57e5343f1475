// Loops over bitmaps and the registers of a HyperLogLog, with vector instructions. Each gives
// exactly the result of its twin in src/core/features/strings/kernels.ts, on every CPU.
#pragma once

#include <cstddef>
#include <cstdint>

namespace apex::base {

// The number of bits that are set.
std::uint64_t count_ones(const std::uint8_t* bytes, std::size_t size);

// The length of the run of `value` at the start.
std::size_t run_length(const std::uint8_t* bytes, std::size_t size, std::uint8_t value);

// Combines `source` into `result`. A bit is set if both have it and `both` is true, or if exactly
// one has it and `either` is true.
void combine_bits(std::uint8_t* result, const std::uint8_t* source, std::size_t size, bool both,
                  bool either);

// A register takes one byte, and has a rank below `kRanks`. Packed, it takes six bits, from the
// lowest bit of the first byte on. The three functions take a multiple of 16 registers.
inline constexpr std::size_t kRanks = 64;

// Raises each register to the packed one.
void raise_registers(std::uint8_t* registers, const std::uint8_t* packed, std::size_t count);

void pack_registers(std::uint8_t* packed, const std::uint8_t* registers, std::size_t count);

// Writes the number of registers with each rank into `kRanks` counts.
void count_ranks(std::int32_t* counts, const std::uint8_t* registers, std::size_t count);

}  // namespace apex::base
