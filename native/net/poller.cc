#include "net/poller.h"

#include <fcntl.h>

#include <algorithm>
#include <cerrno>
#include <utility>

namespace apex::net {

namespace {

constexpr int kEventsPerWake = 256;
constexpr uint32_t kBroken = EPOLLERR | EPOLLHUP;

base::UniqueFd open_reserve() { return base::UniqueFd(::open("/dev/null", O_RDONLY | O_CLOEXEC)); }

}  // namespace

std::expected<std::unique_ptr<Poller>, int> Poller::open(const PollerConfig& config,
                                                         const Tables& tables) {
  std::unique_ptr<Poller> made(new Poller(config, tables));
  made->epoll_ = base::UniqueFd(epoll_create1(EPOLL_CLOEXEC));
  if (!made->epoll_.is_open()) return std::unexpected(-errno);
  made->reserve_ = open_reserve();
  if (!made->reserve_.is_open()) return std::unexpected(-errno);
  if (const int error = made->deadlines_.open(); error != 0) return std::unexpected(error);
  const int error = made->watch(made->deadlines_.fd(), kTimerId, EPOLLIN, true);
  if (error != 0) return std::unexpected(error);
  return made;
}

Poller::Poller(const PollerConfig& config, const Tables& tables)
    : config_(config),
      batch_({tables.records, tables.records_max, tables.in_bytes, tables.in_bytes_max}),
      tables_(tables),
      deadlines_(config.silent_ms, config.linger_ms, config.accept_pause_ms, config.handshake_ms) {}

int Poller::watch(int fd, uint64_t id, uint32_t interest, bool is_new) {
  epoll_event event = {};
  event.events = interest;
  event.data.u64 = id;
  const int done = epoll_ctl(epoll_.get(), is_new ? EPOLL_CTL_ADD : EPOLL_CTL_MOD, fd, &event);
  return done == 0 ? 0 : -errno;
}

size_t Poller::poll() {
  if (!batch_.has_record_space()) return batch_.count();
  // Steps left from the last wake-up go first, or busy connections could fill every batch.
  uint64_t handshakes_ns = 0;
  if (tls_ != nullptr) run_handshakes(&handshakes_ns);
  if (reader_ != nullptr) {
    reader_->begin_wake();
    if (!std::exchange(is_round_open_, false)) round_++;
    run_retries();
  }
  epoll_event events[kEventsPerWake];
  // EINTR: nothing was ready as far as we know; the descriptor stays readable if something was.
  const int ready = epoll_wait(epoll_.get(), events, kEventsPerWake, 0);
  for (int at = 0; at < ready; at++) dispatch(events[at].data.u64, events[at].events);
  if (tls_ != nullptr) {
    run_handshakes(&handshakes_ns);
    if (has_handshake_steps()) deadlines_.arm_now();
  }
  if (reader_ != nullptr) finish_loans();
  return batch_.count();
}

// Uses ids, not pointers: an earlier event of this wake-up may have closed the connection.
void Poller::dispatch(uint64_t id, uint32_t events) {
  if (id == kTimerId) {
    run_deadlines();
  } else if (id == kGossipId) {
    receive_datagrams();
  } else if (id == kListenerId || id == kListenerId + 1) {
    accept_some(static_cast<ListenerName>(id - kListenerId));
  } else if (Connection* connection = find(id)) {
    dispatch_connection(*connection, events);
  }
}

void Poller::dispatch_connection(Connection& connection, uint32_t events) {
  if (connection.is_connecting) {
    finish_connecting(connection);
    return;
  }
  if (connection.is_before_tls()) {
    dispatch_handshake(connection, events);
    return;
  }
  const bool is_broken = (events & kBroken) != 0;
  // Reading has stopped, so no read would detect the error.
  if (is_broken && (connection.is_read_ended || connection.is_paused)) {
    drop(connection);
    return;
  }
  if ((events & EPOLLIN) != 0 || is_broken) {
    if (!(connection.is_closing ? discard(connection) : read_some(connection))) return;
  }
  if ((events & EPOLLOUT) != 0) flush(connection);
}

Connection* Poller::find(uint64_t id) {
  const auto found = connections_.find(id);
  return found == connections_.end() ? nullptr : found->second.get();
}

Connection& Poller::insert(uint64_t id, base::UniqueFd fd, Role role) {
  auto made = std::make_unique<Connection>(id, std::move(fd), role, config_.client_limits);
  return *(connections_[id] = std::move(made));
}

// Reports the close and removes the connection, so no record can follow.
void Poller::drop(Connection& connection) {
  if (connection.is_known || connection.security == Security::established) {
    batch_.add(RecordKind::closed, connection.id);
  }
  end_handshake(connection);
  end_loan(connection);
  connections_.erase(connection.id);
}

void Poller::update_interest(Connection& connection) {
  uint32_t wanted = 0;
  if (connection.is_connecting || connection.unsent_bytes() > 0) wanted |= EPOLLOUT;
  const bool is_read_stopped = connection.is_read_ended || connection.is_parked ||
                               (connection.is_paused && !connection.is_closing);
  if (!connection.is_connecting && !is_read_stopped) wanted |= EPOLLIN;
  if (wanted == connection.interest) return;
  connection.interest = wanted;
  watch(connection.fd.get(), connection.id, wanted, false);
}

size_t Poller::release() {
  batch_.release();
  return batch_.count();
}

void Poller::fill(const InTables& tables) { batch_.fill(tables); }

NetStats Poller::stats() const {
  NetStats counted = stats_;
  counted.connections = connections_.size();
  return counted;
}

void Poller::shut_down(bool flushing) {
  close_listener(ListenerName::clients);
  close_listener(ListenerName::peers);
  close_gossip();
  std::vector<uint64_t> ids;
  ids.reserve(connections_.size());
  for (const auto& [id, connection] : connections_) ids.push_back(id);
  for (const uint64_t id : ids) {
    Connection* connection = find(id);
    if (connection == nullptr) continue;
    if (flushing && !connection->is_connecting) {
      start_closing(*connection);
    } else {
      drop(*connection);
    }
  }
}

void Poller::run_deadlines() {
  const uint64_t now = monotonic_ms();
  uint64_t id = 0;
  bool has_space = true;
  while ((has_space = batch_.has_record_space()) &&
         deadlines_.take_due(deadlines_.silent, now, &id)) {
    Connection* connection = find(id);
    if (connection == nullptr || connection->is_known || connection->is_before_tls()) continue;
    announce(*connection);
  }
  while (has_space && (has_space = batch_.has_record_space()) &&
         deadlines_.take_due(deadlines_.handshake, now, &id)) {
    Connection* connection = find(id);
    if (connection == nullptr || !connection->is_before_tls()) continue;
    fail_tls(*connection, "the handshake took too long");
  }
  while (deadlines_.take_due(deadlines_.linger, now, &id)) {
    if (Connection* connection = find(id)) drop(*connection);
  }
  while (deadlines_.take_due(deadlines_.pause, now, &id)) {
    Listener& listener = listeners_[id];
    listener.is_paused = false;
    if (listener.fd.is_open()) watch(listener.fd.get(), kListenerId + id, EPOLLIN, false);
  }
  if (deadlines_.take_due(deadlines_.retry, now, &id)) retry_loans();
  deadlines_.arm();
  if (!has_space) deadlines_.arm_now();
}

// ---- listeners

int Poller::open_listener(ListenerName name, const Address& address, bool may_be_peer) {
  auto fd = open_listening(address);
  if (!fd) return fd.error();
  Listener listener;
  listener.fd = std::move(*fd);
  listener.may_be_peer = may_be_peer;
  const uint64_t id = kListenerId + static_cast<uint64_t>(name);
  const uint32_t interest = is_started_ ? uint32_t{EPOLLIN} : 0;
  if (const int error = watch(listener.fd.get(), id, interest, true); error != 0) return error;
  Address bound;
  if (!local_address(listener.fd.get(), &bound)) return -errno;
  listener_of(name) = std::move(listener);
  return port_of(bound);
}

void Poller::close_listener(ListenerName name) { listener_of(name) = Listener(); }

void Poller::start() {
  is_started_ = true;
  for (uint64_t at = 0; at < 2; at++) {
    if (listeners_[at].fd.is_open())
      watch(listeners_[at].fd.get(), kListenerId + at, EPOLLIN, false);
  }
}

void Poller::accept_some(ListenerName name) {
  Listener& listener = listener_of(name);
  for (uint32_t n = 0; n < config_.accepts_per_wake_max && listener.fd.is_open(); n++) {
    Address address;
    const int fd = accept_one(listener.fd.get(), &address);
    if (fd >= 0) {
      adopt(fd, listener.may_be_peer);
    } else if (fd == -EAGAIN) {
      return;
    } else if (fd == -EMFILE && refuse_one(listener)) {
      continue;
    } else if (fd == -EMFILE || fd == -ENFILE || fd == -ENOBUFS || fd == -ENOMEM) {
      pause_listener(name);
      return;
    } else {
      close_listener(name);
      batch_.add(RecordKind::listener_failed, static_cast<uint64_t>(name),
                 static_cast<uint64_t>(-fd));
    }
  }
}

// Uses the spare descriptor to accept and close a connection. Otherwise the client would wait
// forever, and the listener would stay ready. False: the spare is unavailable.
bool Poller::refuse_one(Listener& listener) {
  if (!reserve_.is_open()) {
    reserve_ = open_reserve();
    if (!reserve_.is_open()) return false;
  }
  reserve_.reset(-1);
  Address address;
  base::UniqueFd caller(accept_one(listener.fd.get(), &address));
  if (caller.is_open()) stats_.refused++;
  caller.reset(-1);
  reserve_ = open_reserve();
  return reserve_.is_open();
}

void Poller::pause_listener(ListenerName name) {
  Listener& listener = listener_of(name);
  const auto at = static_cast<uint64_t>(name);
  stats_.accept_pauses++;
  listener.is_paused = true;
  watch(listener.fd.get(), kListenerId + at, 0, false);
  deadlines_.add(deadlines_.pause, at);
}

void Poller::adopt(int fd, bool may_be_peer) {
  base::UniqueFd socket(fd);
  if (connections_.size() >= config_.sockets_max) {
    stats_.refused++;
    return;
  }
  tune(fd, config_.accepted_keep_alive_seconds);
  Connection& connection =
      insert(++last_id_, std::move(socket), may_be_peer ? Role::sniffed : Role::client);
  connection.interest = EPOLLIN;
  if (watch(fd, connection.id, EPOLLIN, true) != 0) {
    stats_.refused++;
    drop(connection);
    return;
  }
  stats_.accepted++;
  connection.is_unheard = tls_ != nullptr;
  if (tls_ != nullptr) connection.security = Security::undecided;
  if (may_be_peer || tls_ != nullptr) {
    deadlines_.add(deadlines_.silent, connection.id);
  } else {
    announce(connection);
  }
}

void Poller::announce(Connection& connection) {
  connection.is_known = true;
  batch_.add_text(RecordKind::connected, connection.id, addresses_of(connection));
}

std::string Poller::address_of(const Connection& connection) {
  Address address;
  if (!remote_address(connection.fd.get(), &address)) return "?:0";
  return ip_of(address) + ":" + std::to_string(port_of(address));
}

std::string Poller::addresses_of(const Connection& connection) {
  Address local;
  if (!local_address(connection.fd.get(), &local)) return address_of(connection) + " ?:0";
  return address_of(connection) + " " + ip_of(local) + ":" + std::to_string(port_of(local));
}

// ---- links

// Two bytes of port, then the address as text.
void Poller::dial(uint64_t id, const uint8_t* bytes, size_t size, Security security) {
  if (id < kDialledIds || find(id) != nullptr) return;
  Address address;
  const std::string ip(reinterpret_cast<const char*>(bytes) + 2, size < 2 ? 0 : size - 2);
  const auto port = static_cast<uint16_t>(size < 2 ? 0 : bytes[0] << 8 | bytes[1]);
  const bool is_begun = (security == Security::plain || tls_ != nullptr) &&
                        parse_address(ip, port, &address) && begin_dial(id, address, security) == 0;
  if (!is_begun) batch_.add(RecordKind::closed, id);
}

int Poller::begin_dial(uint64_t id, const Address& address, Security security) {
  auto fd = open_connection(address);
  if (!fd) return fd.error();
  const int raw = fd->get();
  tune(raw, config_.dialled_keep_alive_seconds);
  Connection& connection = insert(id, std::move(*fd), Role::link);
  connection.is_connecting = true;
  connection.security = security;
  connection.interest = EPOLLOUT;
  const int error = watch(raw, connection.id, EPOLLOUT, true);
  if (error != 0) {
    drop(connection);
    return error;
  }
  connection.is_known = true;
  return 0;
}

void Poller::finish_connecting(Connection& connection) {
  if (connect_result(connection.fd.get()) != 0) {
    drop(connection);
    return;
  }
  connection.is_connecting = false;
  if (connection.security == Security::plain) {
    update_interest(connection);
    report_link(connection);
    return;
  }
  begin_handshake(connection, tls::Session::dial_peer(tls_));
  connection.session->shake();
  flush(connection);
}

void Poller::report_link(Connection& connection) {
  Address address;
  const bool is_known = remote_address(connection.fd.get(), &address);
  batch_.add_text(RecordKind::link_up, connection.id, is_known ? ip_of(address) : "");
}

}  // namespace apex::net
