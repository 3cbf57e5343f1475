#include "base/key_lookup.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstring>
#include <span>

#include "base/crc32c.h"
#include "base/pool.h"

namespace apex::base {
namespace {

// Below this size, pool threads wake too late to help.
constexpr std::uint64_t kSharedBytes = 2048 * 1024;

std::uint64_t total_bytes(const Ranges& ranges) {
  std::uint64_t bytes = 0;
  for (std::size_t at = 0; at < ranges.count; at++) bytes += ranges.to[at] - ranges.from[at];
  return bytes;
}

// Keys per batch: as many as the cache and the CPU's outstanding loads can use.
constexpr std::size_t kBatchKeys = 64;
// Bytes to prefetch: a slot and the next ones; a small record's header, key and value.
constexpr std::size_t kNearSlotBytes = 64;
constexpr std::size_t kNearRecordBytes = 192;

// src/core/engine/table/record.ts has the layout.
constexpr std::uint32_t kUnitBytes = 16;
constexpr std::uint32_t kHeadBytes = 16;
constexpr std::uint32_t kDeadlineBytes = 12;
constexpr std::uint32_t kHasDeadline = 1U << 30;
constexpr std::uint32_t kKeyBit16 = 1U << 29;
constexpr std::uint32_t kIsTyped = 1U << 28;
constexpr std::uint32_t kLargeValueBytes = 16 * 1024;

void prefetch(const void* place, std::size_t bytes) {
  const auto start = reinterpret_cast<std::uintptr_t>(place);
  const std::uintptr_t first = start / kCacheLineBytes * kCacheLineBytes;
  for (std::uintptr_t line = first; line < start + bytes; line += kCacheLineBytes) {
    // NOLINTNEXTLINE(performance-no-int-to-ptr): a prefetch never faults, even out of bounds.
    __builtin_prefetch(reinterpret_cast<const void*>(line));
  }
}

template <typename Pointed>
const Pointed* pointer_to(double place) {
  // NOLINTNEXTLINE(performance-no-int-to-ptr): JavaScript has numbers only.
  return reinterpret_cast<const Pointed*>(static_cast<std::uintptr_t>(place));
}

const std::uint8_t* record_at(const Regions& regions, std::uint32_t address) {
  const std::uint32_t unit = address & ((1U << regions.unit_shift) - 1);
  const double start = regions.places[address >> regions.unit_shift];
  return pointer_to<std::uint8_t>(start) + static_cast<std::size_t>(unit) * kUnitBytes;
}

template <typename Number>
Number load(const std::uint8_t* at) {
  Number number = 0;
  std::memcpy(&number, at, sizeof number);
  return number;
}

const std::uint8_t* key_of(const std::uint8_t* record) {
  const bool has_deadline = (load<std::uint32_t>(record) & kHasDeadline) != 0;
  return record + kHeadBytes + (has_deadline ? kDeadlineBytes : 0);
}

std::uint32_t key_bytes_of(const std::uint8_t* record) {
  const bool is_long = (load<std::uint32_t>(record) & kKeyBit16) != 0;
  return load<std::uint16_t>(record + 4) | (is_long ? 1U << 16 : 0);
}

bool has_key(const std::uint8_t* record, std::span<const std::uint8_t> key) {
  return key_bytes_of(record) == key.size() &&
         std::memcmp(key_of(record), key.data(), key.size()) == 0;
}

// A lookup's position among the slots of a shard.
struct Walk {
  const std::uint32_t* first;
  const std::uint32_t* at;
  const std::uint32_t* end;
  std::uint32_t high;

  bool is_at_hash() const { return at < end && at[1] != 0 && at[0] == high; }
  std::uint32_t slot() const { return static_cast<std::uint32_t>((at - first) / 2); }
};

// Starts at the hash's home slot. Uses floating point to match src/core/engine/table/shard.ts, where the
// product is rounded beyond 2^21 slots.
Walk begin_at_home(const Shards& shards, std::uint32_t high) {
  const std::size_t shard = high >> 26;
  const double share = static_cast<double>(high << 6) * shards.capacities[shard];
  const auto home = static_cast<std::size_t>(share / 4294967296.0);
  const auto* slots = pointer_to<std::uint32_t>(shards.places[shard]);
  const auto count = static_cast<std::size_t>(shards.lengths[shard]);
  return {slots, slots + 2 * home, slots + 2 * count, high};
}

// Moves to the first slot that is not earlier. No earlier slot may follow that one.
void bisect(Walk& walk, const auto& is_earlier) {
  for (const std::uint32_t* end = walk.end; walk.at < end;) {
    const std::uint32_t* const middle = walk.at + (end - walk.at) / 4 * 2;
    if (is_earlier(middle))
      walk.at = middle + 2;
    else
      end = middle;
  }
}

// Skips the records with a lower upper half of the hash. Keys that arrive in the order of their
// hashes can make thousands of them (src/core/engine/table/shard.ts).
void skip_lower_hashes(Walk& walk) {
  constexpr int kProbesMax = 64;
  const auto is_lower = [&](const std::uint32_t* slot) {
    return slot[1] != 0 && slot[0] < walk.high;
  };
  for (int probes = 1; walk.at < walk.end && is_lower(walk.at); probes++) {
    if (probes == kProbesMax) return bisect(walk, is_lower);
    walk.at += 2;
  }
}

// Skips the records that have the key's upper half of the hash, but sort before it: by the lower
// half, and then by their bytes. Chosen names can make thousands of them.
void skip_earlier_ties(Walk& walk, std::span<const std::uint8_t> key, const HashSeed& seed,
                       const Regions& regions) {
  const auto low_of = [&](std::span<const std::uint8_t> bytes) {
    return static_cast<std::uint32_t>(wyhash(bytes.data(), bytes.size(), seed));
  };
  const std::uint32_t low = low_of(key);
  const auto is_earlier = [&](const std::uint32_t* slot) {
    if (slot[1] == 0 || slot[0] != walk.high) return false;
    const std::uint8_t* const record = record_at(regions, slot[1]);
    const std::span other(key_of(record), key_bytes_of(record));
    const std::uint32_t other_low = low_of(other);
    return other_low == low ? std::ranges::lexicographical_compare(other, key) : other_low < low;
  };
  bisect(walk, is_earlier);
}

// Each pass prefetches what the next one reads: slots, then records.
void find_some(const Ranges& keys, const HashSeed& seed, const Shards& shards,
               const Regions& regions, const Found& found) {
  std::array<Walk, kBatchKeys> walks;
  for (std::size_t at = 0; at < keys.count; at++) {
    const std::uint32_t from = keys.from[at];
    const std::uint64_t hash = wyhash(keys.bytes + from, keys.to[at] - from, seed);
    found.high[at] = static_cast<std::uint32_t>(hash >> 32);
    found.low[at] = static_cast<std::uint32_t>(hash);
    walks[at] = begin_at_home(shards, found.high[at]);
    prefetch(walks[at].at, kNearSlotBytes);
  }
  for (std::size_t at = 0; at < keys.count; at++) {
    Walk& walk = walks[at];
    skip_lower_hashes(walk);
    if (walk.is_at_hash()) prefetch(record_at(regions, walk.at[1]), kNearRecordBytes);
  }
  for (std::size_t at = 0; at < keys.count; at++) {
    Walk& walk = walks[at];
    const std::uint32_t from = keys.from[at];
    found.slots[at] = walk.is_at_hash() ? kNoSlot : walk.slot();
    found.addresses[at] = 0;
    const std::span key(keys.bytes + from, keys.to[at] - from);
    const auto is_at_key = [&] {
      return walk.is_at_hash() && has_key(record_at(regions, walk.at[1]), key);
    };
    if (!walk.is_at_hash()) continue;
    if (!is_at_key()) {
      skip_earlier_ties(walk, key, seed, regions);
      if (!is_at_key()) continue;
    }
    found.slots[at] = walk.slot();
    found.addresses[at] = walk.at[1];
  }
}

}  // namespace

void checksum(const Ranges& ranges, std::uint32_t* crcs) {
  const auto some = [&](std::uint32_t first, std::uint32_t end) {
    for (std::uint32_t at = first; at < end; at++) {
      const std::uint32_t from = ranges.from[at];
      crcs[at] = crc32c(ranges.bytes + from, ranges.to[at] - from);
    }
  };
  const auto count = static_cast<std::uint32_t>(ranges.count);
  const bool is_worth_it = count > 1 && total_bytes(ranges) >= kSharedBytes;
  if (is_worth_it)
    shared_pool().share(count, 1, some);
  else
    some(0, count);
}

void find_keys(const Ranges& keys, const HashSeed& seed, const Shards& shards,
               const Regions& regions, const Found& found) {
  for (std::size_t first = 0; first < keys.count; first += kBatchKeys) {
    const std::size_t count = std::min(kBatchKeys, keys.count - first);
    find_some(
        {keys.bytes, count, keys.from + first, keys.to + first}, seed, shards, regions,
        {found.high + first, found.low + first, found.slots + first, found.addresses + first});
  }
}

Record read_record(const Regions& regions, std::uint32_t address) {
  const std::uint8_t* const at = record_at(regions, address);
  const auto word = load<std::uint32_t>(at);
  Record record;
  record.value_bytes = word & 0xff'ffff;
  const auto key_end = static_cast<std::size_t>(key_of(at) - at) + key_bytes_of(at);
  const std::size_t aligned = (key_end + kUnitBytes - 1) / kUnitBytes * kUnitBytes;
  record.value = at + (record.value_bytes < kLargeValueBytes ? key_end : aligned);
  record.is_typed = (word & kIsTyped) != 0;
  record.revision = std::uint64_t{word >> 24 & 0xf} << 48 |
                    std::uint64_t{load<std::uint16_t>(at + 6)} << 32 | load<std::uint32_t>(at + 8);
  const bool has_deadline = (word & kHasDeadline) != 0;
  record.deadline =
      has_deadline ? static_cast<double>(load<std::uint64_t>(at + kHeadBytes)) : HUGE_VAL;
  return record;
}

}  // namespace apex::base
