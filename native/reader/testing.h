// Test fixtures: a small table in the core's layout, and the core's side of the shared memory.
#pragma once

#include <time.h>

#include <algorithm>
#include <cstring>
#include <string>
#include <utility>
#include <vector>

#include "base/wyhash.h"
#include "reader/shared.h"

namespace apex::reader::testing {

inline double clock_ms(clockid_t clock) {
  timespec now = {};
  clock_gettime(clock, &now);
  return static_cast<double>(now.tv_sec) * 1e3 + static_cast<double>(now.tv_nsec) * 1e-6;
}

// Database 0, in one region. Each shard has one home slot, so its slots are a sorted list.
class Core final {
 public:
  // Each key at most once, while the gate is closed. `deadline` 0: none.
  void put(const std::string& key, const std::string& value, uint64_t deadline = 0) {
    const size_t at = region_.size();
    const size_t head = deadline == 0 ? 16 : 28;
    // A large value starts at a multiple of 16.
    const size_t gap = value.size() < 16'384 ? 0 : (16 - (head + key.size()) % 16) % 16;
    region_.resize((at + head + key.size() + gap + value.size() + 15) / 16 * 16);
    const uint32_t words[2] = {static_cast<uint32_t>(value.size()) | (deadline == 0 ? 2U : 3U)
                                                                         << 30,
                               static_cast<uint32_t>(key.size())};
    std::memcpy(&region_[at], words, sizeof words);
    if (deadline != 0) std::memcpy(&region_[at + 16], &deadline, sizeof deadline);
    const std::string both = key + std::string(gap, '\0') + value;
    std::copy(both.begin(), both.end(), region_.begin() + static_cast<ptrdiff_t>(at + head));
    const auto high = static_cast<uint32_t>(base::wyhash(key.data(), key.size(), 0) >> 32);
    auto& slots = shards_[high >> 26];
    slots.emplace_back(high, static_cast<uint32_t>(1U << kUnitShift | at / 16));
    std::sort(slots.begin(), slots.end());
  }

  // The same for the value of a collection.
  void put_typed(const std::string& key, const std::string& value, uint64_t deadline = 0) {
    const size_t at = region_.size();
    put(key, value, deadline);
    region_[at + 3] |= 0x10;
  }

  // In place: the key has no deadline, and its value has the same size.
  void rewrite(const std::string& key, const std::string& value) {
    const auto high = static_cast<uint32_t>(base::wyhash(key.data(), key.size(), 0) >> 32);
    for (const auto& [hash, address] : shards_[high >> 26]) {
      const size_t at = size_t{address % (1U << kUnitShift)} * 16;
      if (hash == high) std::memcpy(&region_[at + 16 + key.size()], value.data(), value.size());
    }
  }

  // Frees the records and the slots.
  void clear() {
    region_ = std::vector<uint8_t>();
    for (auto& slots : shards_) std::decay_t<decltype(slots)>().swap(slots);
  }

  // These two return whether the reader must be woken.
  bool publish(bool has_permit) {
    close();
    for (size_t at = 0; at < kShards; at++) {
      places_[at] = place_of(shards_[at].data());
      capacities_[at] = 1;
      lengths_[at] = static_cast<double>(shards_[at].size());
    }
    regions_[1] = place_of(region_.data());
    shared.tables[0] = {place_of(places_),
                        place_of(capacities_),
                        place_of(lengths_),
                        place_of(regions_),
                        kUnitShift,
                        0,
                        0,
                        0};
    shared.end_ms = end_ms;
    shared.wall_offset_ms = wall_offset_ms() + wall_error_ms;
    shared.ticket = ticket;
    shared.horizon = horizon;
    return (shared.gate.exchange(has_permit ? kPermit : 0) & kWaiting) != 0;
  }

  bool revoke() {
    close();
    shared.epoch++;
    return (shared.gate.exchange(kClosed) & kWaiting) != 0;
  }

  void close() {
    shared.gate |= kClosed;
    shared.await_reader();
  }

  Shared shared;
  // For the next `publish`.
  double end_ms = 1e18;
  double wall_error_ms = 0;
  double ticket = 0;
  double horizon = 0;

 private:
  static constexpr size_t kShards = 64;
  static constexpr uint32_t kUnitShift = 24;

  static double place_of(const void* memory) {
    return static_cast<double>(reinterpret_cast<uintptr_t>(memory));
  }

  // A pause between the two clocks makes a sample too low.
  static double wall_offset_ms() {
    double offset = -1e18;
    for (int n = 0; n < 4; n++) {
      const double wall = clock_ms(CLOCK_REALTIME);
      offset = std::max(offset, wall - clock_ms(CLOCK_MONOTONIC));
    }
    return offset;
  }

  std::vector<uint8_t> region_;
  std::vector<std::pair<uint32_t, uint32_t>> shards_[kShards];
  double places_[kShards] = {};
  double capacities_[kShards] = {};
  double lengths_[kShards] = {};
  double regions_[2] = {};
};

}  // namespace apex::reader::testing
