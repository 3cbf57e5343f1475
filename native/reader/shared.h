// The memory that the core shares with the reader: the gate, the permit and the tables' addresses.
// src/ports/reader.ts has the rules. src/runtime/native/reader.ts is the core's side, with the same
// layout and the same steps:
//
//   close:     set kClosed, then `await_reader`
//   publish:   close, write the plain fields, then exchange `gate` for kPermit or 0
//   withdraw:  clear kPermit
//   revoke:    close, raise `epoch`, then clear kWaiting
//
// 1. The core writes the plain fields and the tables only while the gate is closed. The reader
//    reads them only between `enter` and `leave`.
// 2. Closing bars the next `enter` at once, so the core waits for one batch at most.
// 3. If the core clears kWaiting, it must wake the reader.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>

#include "reader/mandate.h"

namespace apex::reader {

inline constexpr size_t kDatabases = 16;

// The bits of `Shared::gate`.
inline constexpr uint32_t kClosed = 1;
inline constexpr uint32_t kReading = 2;
inline constexpr uint32_t kPermit = 4;
inline constexpr uint32_t kWaiting = 8;

// The arguments of base::find_keys. The four arrays are given by their addresses.
struct Table {
  // This address is 0 if the database is empty.
  double slot_places;
  double capacities;
  double lengths;
  double region_places;
  double unit_shift;
  double seed_high;
  double seed_low;
  // 0 or 1.
  double has_own_secrets;
};

inline constexpr uint32_t kFoundKeys = 32 * 1024;

// The keys that reads have found. The reader never waits for the core: it overwrites the oldest.
struct FoundKeys {
  // Whether the reader should record found keys. The core may change this at any time.
  std::atomic<uint32_t> is_wanted{0};
  // The number of keys recorded so far, modulo 2^32. Raising it publishes their slots in `ring`.
  std::atomic<uint32_t> count{0};
  // For each key: the upper half of its hash, and its database.
  std::atomic<uint32_t> ring[2 * kFoundKeys] = {};

  // Records the keys that were found, which are those whose address is not 0.
  void add(uint32_t database, const uint32_t* high, const uint32_t* addresses, size_t keys);
};

struct Shared {
  std::atomic<uint32_t> gate{kClosed};
  // A loan of another epoch is void.
  std::atomic<uint32_t> epoch{0};
  // This flag is 1 while the reader has counts that the core has not taken.
  std::atomic<uint32_t> has_counts{0};
  uint32_t is_leader = 0;
  // What CLOCK_MONOTONIC showed when the turns' clock was 0, or a little less. It never changes.
  double origin_ms = 0;
  // The permit ends at this time on the turns' clock.
  double end_ms = 0;
  double wall_offset_ms = 0;
  double ticket = 0;
  double horizon = 0;
  double applied_index = 0;
  double term = 0;
  Table tables[kDatabases] = {};
  FoundKeys found;
  SharedMandate mandate;

  // Enters the gate, and returns its previous bits. If they include kClosed, the reader has not
  // entered, and has set kWaiting instead.
  uint32_t enter();
  // Leaves the gate. `is_waiting` tells the core that reads wait for the next `publish`.
  void leave(bool is_waiting);
  // Blocks until the reader has left the gate. The core calls it after setting kClosed.
  void await_reader() const;
};

}  // namespace apex::reader
