// The two pairs of tables that the poller shares with its driver.
//
//   in:   records [kind, id, a, b] as doubles, and the bytes they point at
//   out:  orders  [kind, id, a, b] as doubles, and the bytes they point at
//
// 1. Input stays in place until `release`. The tables then refill from the start, so a batch that
//    fits the CPU cache stays in it.
// 2. No record is lost. One that does not fit waits in `late_` and starts the next batch.
// 3. Numbers are doubles, as in JavaScript. Ids and offsets below 2^53 are exact.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <vector>

namespace apex::net {

// src/runtime/native/net-binding.ts has the same numbers.
enum class RecordKind : uint8_t {
  connected = 1,         // id; a, b: offset and size of its remote and local address, as text
  received = 2,          // id; a, b: offset and size of the bytes
  closed = 3,            // id
  unsent = 4,            // id; a: bytes that the kernel has not taken
  peer_opened = 5,       // id; a: the node that calls; b: 1 for its express link
  peer_received = 6,     // id; a, b: offset and size of the bytes
  link_up = 7,           // id; a, b: offset and size of the address, as text
  gossip = 8,            // a, b: offset and size of the datagram
  gossip_failed = 9,     // a: errno
  listener_failed = 10,  // id: which listener; a: errno
  half_closed = 11,      // id; the client sends no more, and stays until `close` or `reset`
  // The first record of a TLS connection. id; a, b: offset and size of OpenSSL's verify error
  // (u16 BE) and the other end's certificates (Session::chain)
  secured = 12,
  // id, perhaps a new one; a, b: offset and size of its address, a space and the reason, as text
  tls_failed = 13,
  // Only with TLS on, for the driver to admit an accepted connection: its first `received` or its
  // `peer_opened` follows. Only a silent one has had `connected`. id; a, b: as in `connected`
  spoke = 14,
  // a: the number of the last read that waits; b: how many ask for a ticket
  reads_waiting = 15,
  // id; a: a reader::Reason; b: milliseconds that they have waited. Their `received` follows.
  reads_returned = 16,
  // id; a: the term in which the bytes of the following `received` are confirmed; b: the stamp. It
  // always follows a `reads_returned`, whose reason may then be `none`.
  reads_confirmed = 17,
  // a: the follower whose reads wait for a commit that it has not heard of
  commit_wanted = 20,
  // id; a: at most this many of the last sent bytes are not acknowledged by the other end
  unacknowledged = 21,
};

inline bool has_bytes(RecordKind kind) {
  switch (kind) {
    case RecordKind::connected:
    case RecordKind::received:
    case RecordKind::peer_received:
    case RecordKind::link_up:
    case RecordKind::gossip:
    case RecordKind::secured:
    case RecordKind::tls_failed:
    case RecordKind::spoke:
      return true;
    default:
      return false;
  }
}

enum class OrderKind : uint8_t {
  send = 1,    // id; a, b: offset and size of the bytes
  pause = 2,   // id
  resume = 3,  // id
  close = 4,   // id
  reset = 5,   // id
  gossip = 6,  // id: the target; a, b: offset and size of the datagram
  dial = 7,    // id: from kDialledIds on; a, b: offset and size of port (u16 BE) and IP (text)
  // Like `dial`. `secured` comes before `link_up`.
  dial_tls = 8,
  terms = 9,   // id; a, b: offset and size of the terms of its next loans (reader/request.h)
  lend = 10,   // id; a: the received bytes that the driver has consumed; b: the epoch
  retry = 11,  // the reads that wait may run now, or must return
  // a, b: offset and size of the quorum of the next mandates (reader/confirmer.h)
  quorum = 12,
  // id: a link or a peer's connection, which the reader may use; a: the node at its other end
  entrust = 13,
  ask_unacknowledged = 14,  // id; the record `unacknowledged` answers it
};

inline bool has_bytes(OrderKind kind) {
  return kind == OrderKind::send || kind == OrderKind::gossip || kind == OrderKind::dial ||
         kind == OrderKind::dial_tls || kind == OrderKind::terms || kind == OrderKind::quorum;
}

inline constexpr uint64_t kDialledIds = uint64_t{1} << 40;

inline constexpr size_t kRecordDoubles = 4;

struct Tables {
  double* records;
  size_t records_max;
  uint8_t* in_bytes;
  size_t in_bytes_max;
  const double* orders;
  size_t orders_max;
  const uint8_t* out_bytes;
  size_t out_bytes_max;
};

// Where records and their bytes go: the in-pair of Tables.
struct InTables {
  double* records;
  size_t records_max;
  uint8_t* in_bytes;
  size_t in_bytes_max;
};

// The out-pair, of which `count` rows are orders.
struct Orders {
  const double* rows;
  size_t count;
  const uint8_t* bytes;
  size_t bytes_max;
};

class Batch final {
 public:
  explicit Batch(const InTables& tables) : tables_(tables) {}

  size_t count() const { return count_; }
  bool has_late() const { return !late_.empty(); }
  // Whether the records of another wake-up fit.
  bool has_record_space() const { return count_ < tables_.records_max / 2 && late_.empty(); }
  size_t bytes_left() const { return tables_.in_bytes_max - used_; }
  size_t bytes_max() const { return tables_.in_bytes_max; }
  // Where the next bytes may be written.
  uint8_t* cursor() { return tables_.in_bytes + used_; }

  void add(RecordKind kind, uint64_t id, uint64_t a = 0, uint64_t b = 0);

  // Keeps the `size` bytes at the cursor. Returns their offset.
  size_t keep(size_t size) {
    const size_t at = used_;
    used_ += (size + 7) & ~size_t{7};
    if (used_ > tables_.in_bytes_max) used_ = tables_.in_bytes_max;
    return at;
  }

  // Adds a record with a text, truncated to the free space.
  void add_text(RecordKind kind, uint64_t id, const std::string& text);

  // The other side is done with all records and bytes.
  void release();
  // Switches to other tables and fills them from the start.
  void fill(const InTables& tables) {
    tables_ = tables;
    release();
  }
  size_t used_bytes() const { return used_; }

 private:
  struct Late {
    RecordKind kind;
    uint64_t id, a, b;
  };

  InTables tables_;
  size_t count_ = 0;
  size_t used_ = 0;
  std::vector<Late> late_;
};

}  // namespace apex::net
