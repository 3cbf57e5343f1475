// Native key lookup in the JavaScript table (src/core/engine/table/table.ts). Finds the slots of many keys
// at once, and checksums their values. Keys, values and table must not change during a call. No
// argument is kept afterwards.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/wyhash.h"

namespace apex::base {

// Range n is bytes [from[n], to[n]): a key, or a value.
struct Ranges {
  const std::uint8_t* bytes;
  std::size_t count;
  const std::uint32_t* from;
  const std::uint32_t* to;
};

// The CRC-32C of each range. Uses the shared pool from 2 MiB in total.
void checksum(const Ranges& ranges, std::uint32_t* crcs);

// For each of a table's 64 shards: the address of its slots, the number of home slots, and the
// total number. A slot is two words: the upper half of a hash and an address, 0 if empty.
struct Shards {
  const double* places;
  const double* capacities;
  const double* lengths;
};

// The start of each region. A record address is a region number, followed by `unit_shift` bits of
// offset in units of 16 bytes.
struct Regions {
  const double* places;
  std::uint32_t unit_shift;
};

// The result for each key: both halves of its hash, its slot in its shard, and its record's
// address. A missing key has address 0 and its insertion slot. That slot is kNoSlot if another key
// has the same upper hash half; JavaScript then decides.
struct Found {
  std::uint32_t* high;
  std::uint32_t* low;
  std::uint32_t* slots;
  std::uint32_t* addresses;
};

inline constexpr std::uint32_t kNoSlot = 0xffff'ffff;

void find_keys(const Ranges& keys, const HashSeed& seed, const Shards& shards,
               const Regions& regions, const Found& found);

struct Record {
  const std::uint8_t* value = nullptr;
  std::uint32_t value_bytes = 0;
  // The value is no string.
  bool is_typed = false;
  std::uint64_t revision = 0;
  // Infinity: it never expires.
  double deadline = 0;
};

// `address` is one that `find_keys` has found.
Record read_record(const Regions& regions, std::uint32_t address);

}  // namespace apex::base
