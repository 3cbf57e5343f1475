// The changing part of the mandate, in the memory that the core shares with the reader.
// src/ports/mandate.ts has the rules, and src/runtime/native/mandate.ts has the same layout.
//
// The reader must answer its peers while the gate is closed, so the mandate has two slots instead.
// The core fills the unused slot and then raises `version`. Neither side ever waits for the other.
#pragma once

#include <atomic>
#include <cstdint>

namespace apex::reader {

template <typename Number>
struct MandateFields {
  // The number of the mandate's quorum, or 0 if there is no mandate. The quorum itself reaches the
  // reader as an order.
  Number quorum = 0;
  Number end_ms = 0;
  Number wall_offset_ms = 0;
  Number commit_index = 0;
  Number stamp_offset = 0;
  Number may_ask = 0;
};

using Mandate = MandateFields<double>;

struct SharedMandate {
  // The lowest bit of the version selects the valid slot.
  std::atomic<uint32_t> version{0};
  // The numbers of confirmed reads. The reader adds to them, and the core exchanges them for 0.
  std::atomic<uint32_t> own_reads{0};
  std::atomic<uint32_t> follower_reads{0};
  uint32_t padding = 0;
  MandateFields<std::atomic<double>> slots[2];

  // Returns a mandate that was the published one at some moment during the call.
  Mandate load() const {
    for (;;) {
      const uint32_t seen = version;
      const auto& slot = slots[seen % 2];
      const Mandate mandate = {slot.quorum,       slot.end_ms,       slot.wall_offset_ms,
                               slot.commit_index, slot.stamp_offset, slot.may_ask};
      if (version == seen) return mandate;
    }
  }
};

}  // namespace apex::reader
