// One TCP connection, accepted or dialled.
//
//   sniffed ──first frame──► client | peer      accepted, and not yet identified
//   link                                        dialled; it receives answers to our greeting
//
// With TLS on, before that:
//
//   undecided ──first byte──► plain | waiting ──► handshaking ──► established
//
// Plain data that only the poller uses.
#pragma once

#include <sys/uio.h>

#include <cstdint>
#include <memory>
#include <vector>

#include "base/block_queue.h"
#include "base/unique_fd.h"
#include "net/delimiter.h"
#include "reader/reader.h"
#include "tls/session.h"

namespace apex::net {

enum class Role : uint8_t { sniffed, client, peer, link };

// A link is `waiting` while it connects.
enum class Security : uint8_t { plain, undecided, waiting, handshaking, established };

// `recalled`: the loan is over, but the driver has yet to get the held bytes.
enum class Lending : uint8_t { no, yes, recalled };

struct Connection {
  Connection(uint64_t number, base::UniqueFd socket, Role first, DelimiterLimits limits)
      : id(number), fd(std::move(socket)), delimiter(Protocol::client, limits), role(first) {}

  bool is_before_tls() const {
    return security == Security::waiting || security == Security::handshaking;
  }
  // What the kernel has not taken, encrypted or not.
  size_t unsent_bytes() const {
    return queue.size() + (session == nullptr ? 0 : session->output().size());
  }

  uint64_t id;
  base::UniqueFd fd;
  Delimiter delimiter;
  // What the delimiter or the reader held back.
  std::vector<uint8_t> held;
  // Plain bytes that the kernel, or the session, has not taken.
  base::BlockQueue queue;
  std::unique_ptr<tls::Session> session;
  // Sent in the exchange under way, not yet tried; points into the order bytes.
  std::vector<iovec> gather;
  // Null until it gets terms.
  std::unique_ptr<reader::Loan> loan;
  // The sum of its `received` records.
  uint64_t delivered_bytes = 0;
  // The last round in which it was read while lent.
  uint64_t round = 0;
  uint64_t reported_unsent = 0;
  uint32_t interest = 0;
  // The reader may take this node's frames from it. 0: it takes none.
  uint16_t trusted_node = 0;
  Role role;
  Security security = Security::plain;
  Lending lending = Lending::no;
  // It is in the queue of loans to retry.
  bool is_listed = false;
  // It has yet to be reported with `spoke`.
  bool is_unheard = false;
  // It is in a queue of handshake steps, and is not read until its turn.
  bool is_parked = false;
  // Its first bytes have the server name that peers ask for. That proves nothing.
  bool is_urgent = false;
  // It has been reported to the driver as a client or a peer, or the driver has dialled it.
  bool is_known = false;
  bool is_connecting = false;
  bool is_paused = false;
  // The other end has sent its FIN. It may still read.
  bool is_read_ended = false;
  // A flushing close: input is discarded, and new sends are ignored.
  bool is_closing = false;
  bool is_shut = false;
};

}  // namespace apex::net
