// One TCP connection, accepted or dialled.
//
//   sniffed ──first frame──► client | peer      accepted, and not yet identified
//   link                                        dialled; it receives answers to our greeting
//
// Plain data that only the poller uses.
#pragma once

#include <sys/uio.h>

#include <cstdint>
#include <vector>

#include "base/unique_fd.h"
#include "net/byte_queue.h"
#include "net/delimiter.h"

namespace apex::net {

enum class Role : uint8_t { sniffed, client, peer, link };

struct Connection {
  Connection(uint64_t number, base::UniqueFd socket, Role first, DelimiterLimits limits)
      : id(number), fd(std::move(socket)), delimiter(Protocol::client, limits), role(first) {}

  const uint64_t id;
  base::UniqueFd fd;
  Delimiter delimiter;
  // What the delimiter held back.
  std::vector<uint8_t> held;
  // What the kernel has not taken.
  ByteQueue queue;
  // Sent in the exchange under way, not yet tried; points into the order bytes.
  std::vector<iovec> gather;
  uint64_t reported_unsent = 0;
  uint32_t interest = 0;
  Role role;
  // Its id has been reported to the driver.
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
