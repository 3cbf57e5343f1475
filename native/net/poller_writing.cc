// The poller's writing side: executes the orders of one turn.
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <climits>

#include "net/poller.h"

namespace apex::net {

namespace {

constexpr size_t kPiecesPerWrite = 64;

}  // namespace

size_t Poller::exchange(size_t orders) {
  const size_t count = std::min(orders, tables_.orders_max);
  carry_out({tables_.orders, count, tables_.out_bytes, tables_.out_bytes_max});
  return batch_.count();
}

void Poller::carry_out(const Orders& orders) {
  touched_.clear();
  for (size_t at = 0; at < orders.count; at++)
    apply_order(orders.rows + at * kRecordDoubles, orders);
  for (const uint64_t id : touched_) {
    Connection* connection = find(id);
    if (connection != nullptr && !connection->gather.empty()) flush(*connection);
  }
  if (retries_ > 0) {
    reader_->begin_wake();
    finish_loans();
  }
  // Records that did not fit cause no wake-up, so a timer delivers them.
  if (batch_.has_late()) deadlines_.arm_now();
}

void Poller::apply_order(const double* order, const Orders& orders) {
  const auto kind = static_cast<OrderKind>(order[0]);
  const auto id = static_cast<uint64_t>(order[1]);
  const auto at = static_cast<size_t>(order[2]);
  const auto size = static_cast<size_t>(order[3]);
  const bool is_within = at <= orders.bytes_max && size <= orders.bytes_max - at;
  if (kind == OrderKind::gossip) {
    if (is_within) send_datagram(id, orders.bytes + at, size);
    return;
  }
  if (kind == OrderKind::dial || kind == OrderKind::dial_tls) {
    const Security security = kind == OrderKind::dial ? Security::plain : Security::waiting;
    if (is_within) dial(id, orders.bytes + at, size, security);
    return;
  }
  if (kind == OrderKind::quorum) {
    if (is_within && reader_ != nullptr) reader_->confirmer().set_quorum({orders.bytes + at, size});
    return;
  }
  if (kind == OrderKind::retry) return retry_loans();
  Connection* connection = find(id);
  if (connection == nullptr) return;
  switch (kind) {
    case OrderKind::send:
      recall(*connection);
      if (is_within) enqueue(*connection, orders.bytes + at, size);
      break;
    case OrderKind::terms:
      if (is_within) set_terms(*connection, {orders.bytes + at, size});
      break;
    case OrderKind::lend:
      lend(*connection, at, static_cast<uint32_t>(size));
      break;
    case OrderKind::entrust:
      entrust(*connection, static_cast<uint16_t>(at));
      break;
    case OrderKind::pause:
    case OrderKind::resume:
      connection->is_paused = kind == OrderKind::pause;
      update_interest(*connection);
      break;
    case OrderKind::ask_unacknowledged:
      report_unacknowledged(*connection);
      break;
    case OrderKind::close:
      start_closing(*connection);
      break;
    case OrderKind::reset:
      reset_on_close(connection->fd.get());
      if (connection->security == Security::handshaking) return fail_tls(*connection, "no answer");
      drop(*connection);
      break;
    default:
      break;
  }
}

void Poller::enqueue(Connection& connection, const uint8_t* bytes, size_t size) {
  const bool is_ready = !connection.is_connecting && !connection.is_before_tls();
  if (connection.is_closing || !is_ready || size == 0) return;
  if (connection.gather.empty()) touched_.push_back(connection.id);
  connection.gather.push_back({const_cast<uint8_t*>(bytes), size});
}

// Encrypted bytes are more than the plain ones, so the count is an upper bound with TLS too.
void Poller::report_unacknowledged(Connection& connection) {
  if (!connection.gather.empty() && !flush(connection)) return;
  const int queued = queued_bytes(connection.fd.get());
  const uint64_t in_kernel = queued < 0 ? INT_MAX : queued;
  batch_.add(RecordKind::unacknowledged, connection.id, connection.unsent_bytes() + in_kernel);
}

// Sends the queued bytes, then a FIN. The other end has the linger time to read them.
void Poller::start_closing(Connection& connection) {
  if (connection.is_before_tls()) return drop(connection);
  if (connection.is_closing) return;
  connection.is_closing = true;
  end_loan(connection);
  deadlines_.add(deadlines_.linger, connection.id);
  if (flush(connection)) update_interest(connection);
}

// Writes queued bytes, then new ones. False: the connection is gone.
bool Poller::flush(Connection& connection) {
  if (!(connection.session == nullptr ? write_queued(connection) : write_encrypted(connection))) {
    drop(connection);
    return false;
  }
  base::BlockQueue& queue = connection.queue;
  for (const iovec& piece : connection.gather) {
    queue.append(static_cast<const uint8_t*>(piece.iov_base), piece.iov_len);
  }
  connection.gather.clear();
  const size_t unsent = connection.unsent_bytes();
  if (unsent > config_.queue_bytes_max) {
    stats_.queues_overflowed++;
    reset_on_close(connection.fd.get());
    drop(connection);
    return false;
  }
  if (unsent == 0 && connection.is_read_ended && connection.is_closing) {
    drop(connection);
    return false;
  }
  if (unsent != connection.reported_unsent) {
    connection.reported_unsent = unsent;
    if (connection.is_known) batch_.add(RecordKind::unsent, connection.id, unsent);
  }
  if (unsent == 0 && connection.is_closing && !connection.is_shut) {
    connection.is_shut = true;
    shutdown(connection.fd.get(), SHUT_WR);
  }
  update_interest(connection);
  return true;
}

// Writes until done or until the kernel's buffer is full. False: the write failed.
bool Poller::write_queued(Connection& connection) {
  base::BlockQueue& queue = connection.queue;
  std::vector<iovec>& gather = connection.gather;
  size_t first = 0;
  bool is_full = false;
  while (!is_full && (!queue.is_empty() || first < gather.size())) {
    iovec pieces[kPiecesPerWrite];
    // A queue with more blocks than fit fills all pieces, so new bytes cannot overtake it.
    size_t count = queue.peek(pieces);
    size_t total = 0;
    for (size_t at = 0; at < count; at++) total += pieces[at].iov_len;
    for (size_t at = first; at < gather.size() && count < kPiecesPerWrite; at++) {
      pieces[count++] = gather[at];
      total += gather[at].iov_len;
    }
    const ssize_t sent = send_gathered(connection.fd.get(), pieces, count);
    if (sent == -EAGAIN) break;
    if (sent < 0) return false;
    auto taken = static_cast<size_t>(sent);
    is_full = taken < total;
    const size_t from_queue = std::min(taken, queue.size());
    if (from_queue > 0) queue.take(from_queue);
    taken -= from_queue;
    for (; first < gather.size() && taken >= gather[first].iov_len; first++) {
      taken -= gather[first].iov_len;
    }
    if (taken == 0) continue;
    gather[first].iov_base = static_cast<uint8_t*>(gather[first].iov_base) + taken;
    gather[first].iov_len -= taken;
  }
  gather.erase(gather.begin(), gather.begin() + static_cast<ptrdiff_t>(first));
  return true;
}

void Poller::set_target(uint32_t number, const Address& address) { targets_[number] = address; }

// Datagram loss is normal, so a failed send is only counted.
void Poller::send_datagram(uint64_t target, const uint8_t* bytes, size_t size) {
  const auto found = targets_.find(static_cast<uint32_t>(target));
  if (found == targets_.end() || !gossip_.is_open()) {
    stats_.datagrams_dropped++;
    return;
  }
  const Address& address = found->second;
  const ssize_t sent =
      sendto(gossip_.get(), bytes, size, MSG_NOSIGNAL, address.get(), address.bytes);
  if (sent < 0) {
    stats_.datagrams_dropped++;
  } else {
    stats_.datagrams_sent++;
  }
}

}  // namespace apex::net
