// Looks up a batch of reads, and writes the replies that the core would write.
#pragma once

#include <array>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "base/key_lookup.h"
#include "reader/cells.h"
#include "reader/request.h"
#include "reader/shared.h"

namespace apex::reader {

// The most bytes of replies that one connection gets in one wake-up.
inline constexpr size_t kReplyBytesMax = 512 * 1024;
// The first reply may be larger, and is then the only one. It has room for a value of 1 MiB.
inline constexpr size_t kFirstReplyBytesMax = 1025 * 1024;

// The reads at the start of a batch that have got a reply.
struct Answered {
  size_t reads = 0;
  std::array<uint32_t, kCommands> by_command = {};
  size_t hits = 0;
  size_t misses = 0;
  size_t bytes_in = 0;
  size_t bytes_out = 0;
  // Why the next read of the batch was not answered.
  Reason stop = Reason::none;
};

class Replies final {
 public:
  Bytes bytes() const { return {bytes_.get(), size_}; }
  void clear() { size_ = 0; }

  // Appends replies, up to the first read that the core must answer. The caller has entered the
  // gate.
  Answered answer(Shared& shared, const Terms& terms, const Reads& reads, double horizon);

 private:
  // One read, with what the lookup has found for it.
  struct Lookup {
    const Read& read;
    const Terms& terms;
    const base::Regions& regions;
    double horizon;
    // The address of each key's record, or 0 for a missing key.
    std::span<const uint32_t> addresses;
    std::span<const Bytes> fields;
  };

  base::Regions find(const Table& table, const Reads& reads);
  // These four return why the core must answer the read, or `Reason::none`. If the core must, they
  // may already have written a part of the reply.
  Reason put_reply(const Lookup& lookup);
  Reason put_strings(const Lookup& lookup);
  Reason put_existing(const Lookup& lookup);
  Reason put_collection(const Lookup& lookup);
  // These four return false if the reply does not fit.
  bool put_cells(const Lookup& lookup, Cells cells);
  bool put_members(Cells cells);
  bool put_word(Wire wire, std::optional<Bytes> word);
  bool put_bulk(Bytes word);
  bool fits(size_t value_bytes) const;
  // `record` is null for a missing key.
  void put_frame(uint16_t node, const Read& read, const base::Record* record);
  void put_line(char kind, uint32_t number);
  void put_u32(size_t value);
  void put(const void* bytes, size_t size);
  void put(std::string_view text) { put(text.data(), text.size()); }

  const std::unique_ptr<uint8_t[]> bytes_{new uint8_t[kFirstReplyBytesMax]};
  size_t size_ = 0;
  // The size up to which the current reply may fill the buffer.
  size_t size_max_ = 0;
  std::array<uint32_t, kBatchKeys + kRequestKeysMax> high_, low_, slots_, addresses_;
  // The members of a set of integers. The core sorts no larger set either.
  std::array<std::pair<int64_t, Bytes>, 512> integers_;
};

}  // namespace apex::reader
