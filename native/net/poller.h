// All sockets of a node behind one epoll descriptor: clients, peers, links, gossip.
//
//   listeners ──accept──► connections ──read──► whole frames ──► records   (poll)
//   orders ──► gathered writes ──► connections                             (exchange)
//
// 1. It decides nothing. It sends no heartbeat, dials only on an order, and reads only when polled.
//    It answers only the reads that its driver has permitted (poller_loans.cc), and a permit soon
//    ends. So does a mandate (poller_rounds.cc). If its driver stalls, so does the node.
// 2. One `poll` per wake-up reads all that is ready. One `exchange` per turn sends all output.
//    Input that does not fit the batch stays in the kernel, which stops the sender.
// 3. `closed` is the last record of a connection and comes once. Ids are never reused.
// 4. It never blocks or throws. Lack of descriptors closes the new connection, never the listener.
// 5. Only one thread uses it at a time.
// 6. It numbers accepted connections from 1. The driver numbers dialled ones from kDialledIds.
// 7. It encrypts and decrypts (poller_tls.cc), and reports the other end's certificates. The driver
//    decides whom to trust, and whether to serve plain connections.
#pragma once

#include <sys/epoll.h>

#include <cstdint>
#include <deque>
#include <expected>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include "net/batch.h"
#include "net/connection.h"
#include "net/deadlines.h"
#include "net/net.h"
#include "net/sockets.h"

namespace apex::net {

// The epoll ids of descriptors that are not connections. Connections count from 1.
inline constexpr uint64_t kTimerId = ~uint64_t{0};
inline constexpr uint64_t kGossipId = kTimerId - 1;
inline constexpr uint64_t kListenerId = kTimerId - 3;  // and the one after it

class Poller final : public Net, private reader::Outlet {
 public:
  // The error is a negative errno.
  static std::expected<std::unique_ptr<Poller>, int> open(const PollerConfig& config,
                                                          const Tables& tables);

  int fd() const override { return epoll_.get(); }
  bool is_up() override { return true; }

  int open_listener(ListenerName name, const Address& address, bool may_be_peer) override;
  void close_listener(ListenerName name) override;
  bool is_listener_open(ListenerName name) const override { return listener_of(name).fd.is_open(); }
  int open_gossip(const Address& address) override;
  void close_gossip() override { gossip_.reset(-1); }
  bool is_gossip_open() const override { return gossip_.is_open(); }
  void set_target(uint32_t number, const Address& address) override;
  void set_tls(std::shared_ptr<const tls::Context> context) override;
  void set_reader(std::shared_ptr<reader::Reader> reader) override { reader_ = std::move(reader); }
  void start() override;

  size_t poll() override;
  size_t exchange(size_t orders) override;
  size_t release() override;
  void shut_down(bool flush) override;
  NetStats stats() const override;

  size_t connections() const { return connections_.size(); }

  // Like `exchange`, for orders in the caller's own memory.
  void carry_out(const Orders& orders);
  // Switches the input tables and adds late records at once. Empty tables stop all reading.
  void fill(const InTables& tables);
  const Batch& batch() const { return batch_; }

 private:
  struct Listener {
    base::UniqueFd fd;
    bool may_be_peer = false;
    bool is_paused = false;
  };

  Poller(const PollerConfig& config, const Tables& tables);

  int watch(int fd, uint64_t id, uint32_t interest, bool is_new);
  void dispatch(uint64_t id, uint32_t events);
  void dispatch_connection(Connection& connection, uint32_t events);

  Listener& listener_of(ListenerName name) { return listeners_[static_cast<size_t>(name)]; }
  const Listener& listener_of(ListenerName name) const {
    return listeners_[static_cast<size_t>(name)];
  }
  void accept_some(ListenerName name);
  bool refuse_one(Listener& listener);
  void pause_listener(ListenerName name);
  void adopt(int fd, bool may_be_peer);
  Connection& insert(uint64_t id, base::UniqueFd fd, Role role);
  void announce(Connection& connection);
  static std::string address_of(const Connection& connection);
  // The remote address, a space, and the local address.
  static std::string addresses_of(const Connection& connection);

  // False: the connection is gone.
  bool read_some(Connection& connection);
  bool discard(Connection& connection);
  size_t read_bytes_max(const Connection& connection) const;
  bool take_bytes(Connection& connection, size_t size);
  void deliver(Connection& connection, size_t size);
  Hello sniff(Connection& connection, const uint8_t* bytes, size_t size);
  void introduce(Connection& connection, const Hello& hello);
  bool end_reading(Connection& connection);

  Connection* find(uint64_t id);
  void apply_order(const double* order, const Orders& orders);
  void dial(uint64_t id, const uint8_t* bytes, size_t size, Security security);
  int begin_dial(uint64_t id, const Address& address, Security security);
  void enqueue(Connection& connection, const uint8_t* bytes, size_t size);
  void send_datagram(uint64_t target, const uint8_t* bytes, size_t size);
  bool flush(Connection& connection);
  bool write_queued(Connection& connection);
  void report_unacknowledged(Connection& connection);
  void start_closing(Connection& connection);
  void finish_connecting(Connection& connection);
  void report_link(Connection& connection);
  void update_interest(Connection& connection);
  void drop(Connection& connection);

  bool decide(Connection& connection);
  void renumber(Connection& connection);
  void park(Connection& connection, std::deque<uint64_t>& queue);
  bool has_handshake_steps() const;
  bool has_space_for_step() const;
  void run_handshakes(uint64_t* spent_ns);
  void begin_handshake(Connection& connection, std::unique_ptr<tls::Session> session);
  void end_handshake(Connection& connection);
  void dispatch_handshake(Connection& connection, uint32_t events);
  void step_handshake(Connection& connection);
  void fail_tls(Connection& connection, const std::string& problem);
  bool read_encrypted(Connection& connection);
  bool take_decrypted(Connection& connection);
  bool write_encrypted(Connection& connection);

  void lend(Connection& connection, uint64_t consumed_bytes, uint32_t epoch);
  void set_terms(Connection& connection, reader::Bytes bytes);
  void recall(Connection& connection);
  void end_loan(Connection& connection);
  bool may_read_lent(Connection& connection);
  bool serve(Connection& connection, reader::Bytes fresh);
  void give_back(Connection& connection, reader::Bytes rest);
  void list_loan(Connection& connection);
  void retry_loans() { retries_ = listed_.size(); }
  void run_retries();
  void plan_retry();
  void finish_loans();

  void entrust(Connection& connection, uint16_t node);
  size_t sift(const Connection& connection, uint8_t* bytes, size_t size);
  void step_rounds();
  bool send_confirm(uint16_t node, const reader::ConfirmFrame& frame) override;
  void want_commit(uint16_t node) override;
  void want_ticket(reader::Question question) override;

  void receive_datagrams();
  void run_deadlines();

  const PollerConfig config_;
  Batch batch_;
  const Tables tables_;
  Deadlines deadlines_;
  base::UniqueFd epoll_;
  // A spare descriptor, used to refuse a connection when no other is left.
  base::UniqueFd reserve_;
  base::UniqueFd gossip_;
  Listener listeners_[2];
  std::unordered_map<uint32_t, Address> targets_;
  std::unordered_map<uint64_t, std::unique_ptr<Connection>> connections_;
  std::vector<uint64_t> touched_;
  // Null: TLS is off.
  std::shared_ptr<const tls::Context> tls_;
  // Holds received bytes until they are decrypted, or plain bytes until they are encrypted.
  std::vector<uint8_t> scratch_;
  // Accepted connections that wait to begin a handshake, and those that wait for its next step.
  std::deque<uint64_t> waiting_;
  std::deque<uint64_t> stepping_;
  uint32_t handshakes_ = 0;
  // Null: no connection is ever lent.
  std::shared_ptr<reader::Reader> reader_;
  // Connections whose reads wait, and how many at the front are due for a retry.
  std::deque<uint64_t> listed_;
  size_t retries_ = 0;
  // A lent connection is read once in a round. A round lasts until a wake-up leaves none over.
  uint64_t round_ = 1;
  bool is_round_open_ = false;
  // By node: the last link that was entrusted. It may be closed by now.
  std::unordered_map<uint16_t, uint64_t> confirm_links_;
  NetStats stats_;
  uint64_t last_id_ = 0;
  bool is_started_ = false;
};

}  // namespace apex::net
