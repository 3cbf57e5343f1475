// The interface of the poller, used directly or on its own thread (net_thread.h). batch.h describes
// the tables and their rules.
//
// 1. Records stay in the tables until `release`. `poll`, `exchange` and `release` return the total
//    number of records, including earlier ones.
// 2. Only the thread that reads the tables calls these functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "net/address.h"
#include "net/batch.h"
#include "net/delimiter.h"
#include "reader/reader.h"
#include "tls/context.h"

namespace apex::net {

struct PollerConfig {
  // A connection that is silent for this long is announced as a client.
  uint32_t silent_ms;
  // A client that does not take its last bytes for so long loses them.
  uint32_t linger_ms;
  // How long accepting pauses when not even the spare descriptor is available.
  uint32_t accept_pause_ms;
  // Further connections are closed at once.
  uint32_t sockets_max;
  // Limits how long a burst of new connections delays the others.
  uint32_t accepts_per_wake_max;
  // Per connection and wake-up.
  uint32_t read_bytes_max;
  // A connection with more unsent bytes is reset.
  uint64_t queue_bytes_max;
  DelimiterLimits client_limits;
  DelimiterLimits peer_limits;
  uint8_t peer_version;
  uint16_t accepted_keep_alive_seconds;
  uint16_t dialled_keep_alive_seconds;
  // TLS handshakes of accepted connections under way. Further connections wait.
  uint32_t handshakes_max;
  // A handshake that takes longer fails. The wait before it does not count.
  uint32_t handshake_ms;
  // After this time on handshakes, a wake-up leaves the rest to the next one.
  uint32_t handshake_wake_ms;
};

enum class ListenerName : uint8_t { clients = 0, peers = 1 };

struct NetStats {
  uint64_t connections = 0;
  uint64_t accepted = 0;
  // Closed at once: beyond `sockets_max`, or no descriptor was left.
  uint64_t refused = 0;
  uint64_t accept_pauses = 0;
  uint64_t queues_overflowed = 0;
  uint64_t datagrams_sent = 0;
  uint64_t datagrams_dropped = 0;
};

class Net {
 public:
  Net() = default;
  Net(const Net&) = delete;
  Net& operator=(const Net&) = delete;
  virtual ~Net() = default;

  // Readable while there is something to `poll` for.
  virtual int fd() const = 0;
  // False: the thread has died, and all I/O has stopped.
  virtual bool is_up() = 0;

  // Returns the port, or a negative errno. Connections wait in the backlog until `start`.
  virtual int open_listener(ListenerName name, const Address& address, bool may_be_peer) = 0;
  virtual void close_listener(ListenerName name) = 0;
  virtual bool is_listener_open(ListenerName name) const = 0;
  virtual int open_gossip(const Address& address) = 0;
  virtual void close_gossip() = 0;
  virtual bool is_gossip_open() const = 0;
  // Where orders of kind gossip with this number go.
  virtual void set_target(uint32_t number, const Address& address) = 0;
  // From now on a connection may start with a TLS handshake, which uses `context`.
  virtual void set_tls(std::shared_ptr<const tls::Context> context) = 0;
  // From now on connections can be lent to `reader`. Call it at most once.
  virtual void set_reader(std::shared_ptr<reader::Reader> reader) = 0;
  virtual void start() = 0;

  // Adds records for the sockets that are ready.
  virtual size_t poll() = 0;
  // Consumes the orders. Their tables are free afterwards.
  virtual size_t exchange(size_t orders) = 0;
  // Frees the records and their bytes.
  virtual size_t release() = 0;

  // Closes listeners, gossip and all connections. `flush` sends queued bytes first.
  virtual void shut_down(bool flush) = 0;
  virtual NetStats stats() const = 0;
};

}  // namespace apex::net
