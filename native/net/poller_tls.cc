// The poller's TLS: the first byte, handshakes, and the bytes of established connections.
//
// 1. A handshake of an accepted connection costs a millisecond, and anyone can ask for one. So
//    each step waits in a queue, and a wake-up spends a bounded time on the queue. Links are few,
//    and do not wait. A caller that looks like a peer goes to the front.
// 2. A handshake takes memory. Connections beyond `handshakes_max` wait unread, oldest first.
// 3. Bytes are encrypted only when the kernel has taken the previous slice. So the queue of a slow
//    receiver holds plain bytes, as without TLS, and one slice.
#include <algorithm>
#include <cerrno>
#include <chrono>

#include "net/poller.h"

namespace apex::net {

namespace {

using State = tls::Session::State;

// Enough of a ClientHello to find the server name in.
constexpr size_t kHelloBytes = 2048;
constexpr size_t kSliceBytes = 4 * tls::kRecordBytes;
// Encrypted per connection and flush. EPOLLOUT brings the rest.
constexpr size_t kFlushBytesMax = 1024 * 1024;
// More output than a slice or a handshake: the other end provokes alerts and does not read them.
constexpr size_t kOutputBytesMax = 1024 * 1024;
// What the other end sent, and the authorities that complete it.
constexpr size_t kChainBytesMax = 2 * tls::kSentChainBytesMax;
// The last step reports the chain and an address, and may bring the first plain bytes.
constexpr size_t kStepBytesMax = kChainBytesMax + 3 * tls::kRecordBytes;

// False: the write failed.
bool send_output(Connection& connection) {
  base::ByteQueue& output = connection.session->output();
  if (output.is_empty()) return true;
  iovec piece = {const_cast<uint8_t*>(output.data()), output.size()};
  const ssize_t sent = send_gathered(connection.fd.get(), &piece, 1);
  if (sent > 0) output.take(static_cast<size_t>(sent));
  return (sent >= 0 || sent == -EAGAIN) && output.size() <= kOutputBytesMax;
}

// Encrypts up to a slice of the queue, or else of `gather` from `*first` on. Returns its size.
size_t encrypt_slice(Connection& connection, size_t* first, std::vector<uint8_t>& joined) {
  base::BlockQueue& queue = connection.queue;
  if (!queue.is_empty()) {
    const size_t size = std::min(queue.front().size(), kSliceBytes);
    connection.session->encrypt({queue.front().data(), size});
    queue.take(size);
    return size;
  }
  // Small pieces share a record, because each record has a fixed cost.
  size_t size = 0;
  const uint8_t* bytes = joined.data();
  while (*first < connection.gather.size() && size < kSliceBytes) {
    iovec& piece = connection.gather[*first];
    auto* const from = static_cast<uint8_t*>(piece.iov_base);
    const size_t taken = std::min(piece.iov_len, kSliceBytes - size);
    if (size == 0 && (taken == kSliceBytes || *first + 1 == connection.gather.size())) {
      bytes = from;
    } else {
      std::memcpy(joined.data() + size, from, taken);
    }
    size += taken;
    piece = {from + taken, piece.iov_len - taken};
    if (piece.iov_len == 0) ++*first;
  }
  connection.session->encrypt({bytes, size});
  return size;
}

}  // namespace

void Poller::set_tls(std::shared_ptr<const tls::Context> context) {
  tls_ = std::move(context);
  scratch_.resize(std::max<size_t>(config_.read_bytes_max, kSliceBytes));
}

// ---- handshakes

// Looks at the first bytes without taking them. True: go on reading, as plain bytes.
bool Poller::decide(Connection& connection) {
  const ssize_t got = peek(connection.fd.get(), scratch_.data(), kHelloBytes);
  if (got == -EAGAIN) return false;
  if (got <= 0 || scratch_[0] != tls::kHandshakeByte || !connection.queue.is_empty()) {
    connection.security = Security::plain;
    return true;
  }
  if (connection.is_known) renumber(connection);
  const std::string& name = tls_->peer_name();
  connection.is_urgent =
      memmem(scratch_.data(), static_cast<size_t>(got), name.data(), name.size()) != nullptr;
  connection.security = Security::waiting;
  park(connection, waiting_);
  return false;
}

// A silent connection was announced as a plain client. That client ends here.
void Poller::renumber(Connection& connection) {
  batch_.add(RecordKind::closed, connection.id);
  auto entry = connections_.extract(connection.id);
  entry.key() = connection.id = ++last_id_;
  connections_.insert(std::move(entry));
  connection.is_known = false;
  connection.is_paused = false;
  watch(connection.fd.get(), connection.id, connection.interest, false);
}

void Poller::park(Connection& connection, std::deque<uint64_t>& queue) {
  connection.is_parked = true;
  update_interest(connection);
  queue.insert(connection.is_urgent ? queue.begin() : queue.end(), connection.id);
}

bool Poller::has_handshake_steps() const {
  return !stepping_.empty() || (!waiting_.empty() && handshakes_ < config_.handshakes_max);
}

// Begun handshakes go first. `spent_ns` is this wake-up's time so far. Its first step always runs.
void Poller::run_handshakes(uint64_t* spent_ns) {
  const uint64_t budget_ns = uint64_t{config_.handshake_wake_ms} * 1'000'000;
  while (has_handshake_steps() && *spent_ns <= budget_ns && has_space_for_step()) {
    std::deque<uint64_t>& queue = stepping_.empty() ? waiting_ : stepping_;
    Connection* const connection = find(queue.front());
    queue.pop_front();
    if (connection == nullptr) continue;
    const auto began = std::chrono::steady_clock::now();
    connection->is_parked = false;
    if (connection->security == Security::waiting) {
      handshakes_++;
      begin_handshake(*connection, tls::Session::accept(tls_));
    }
    step_handshake(*connection);
    const std::chrono::nanoseconds took = std::chrono::steady_clock::now() - began;
    *spent_ns += static_cast<uint64_t>(took.count()) + 1;
  }
}

bool Poller::has_space_for_step() const {
  return batch_.has_record_space() && batch_.bytes_left() >= kStepBytesMax;
}

void Poller::begin_handshake(Connection& connection, std::unique_ptr<tls::Session> session) {
  connection.security = Security::handshaking;
  connection.session = std::move(session);
  deadlines_.add(deadlines_.handshake, connection.id);
}

// Frees the place of an accepted connection that stops handshaking.
void Poller::end_handshake(Connection& connection) {
  if (connection.security != Security::handshaking || connection.role == Role::link) return;
  handshakes_--;
  if (!waiting_.empty()) deadlines_.arm_now();
}

void Poller::dispatch_handshake(Connection& connection, uint32_t events) {
  if (connection.is_parked && (events & (EPOLLERR | EPOLLHUP)) != 0) {
    fail_tls(connection, "closed during the handshake");
  } else if (connection.is_parked || events == EPOLLOUT) {
    if (connection.session != nullptr) flush(connection);
  } else if (connection.role != Role::link) {
    park(connection, stepping_);
  } else if (has_space_for_step()) {
    step_handshake(connection);
  }
}

void Poller::step_handshake(Connection& connection) {
  tls::Session& session = *connection.session;
  const ssize_t got = receive(connection.fd.get(), scratch_.data(), tls::kRecordBytes);
  if (got <= 0 && got != -EAGAIN) return fail_tls(connection, "closed during the handshake");
  session.feed({scratch_.data(), got > 0 ? static_cast<size_t>(got) : 0});
  session.shake();
  if (session.state() == State::failed) return fail_tls(connection, session.problem());
  if (session.state() == State::handshaking) {
    flush(connection);
    return;
  }
  const std::string chain = session.chain();
  if (chain.size() > kChainBytesMax) return fail_tls(connection, "the certificates are too large");
  end_handshake(connection);
  connection.security = Security::established;
  const long error = session.verify_error();
  const std::string head = {static_cast<char>(error >> 8), static_cast<char>(error)};
  batch_.add_text(RecordKind::secured, connection.id, head + chain);
  if (connection.role == Role::link) {
    report_link(connection);
  } else {
    deadlines_.add(deadlines_.silent, connection.id);
  }
  if (take_decrypted(connection)) flush(connection);
}

// Sends the alert if the kernel takes it at once.
void Poller::fail_tls(Connection& connection, const std::string& problem) {
  if (connection.session != nullptr) send_output(connection);
  batch_.add_text(RecordKind::tls_failed, connection.id, address_of(connection) + " " + problem);
  drop(connection);
}

// ---- established connections

// Reads only as much as fits the batch once it is decrypted, with the record that was incomplete.
bool Poller::read_encrypted(Connection& connection) {
  const size_t gap = connection.held.size();
  const size_t wanted = std::max(connection.delimiter.wanted_bytes(), gap);
  if (batch_.bytes_left() < wanted + 2 * tls::kRecordBytes) return true;
  const size_t capacity =
      std::min(batch_.bytes_left() - gap - tls::kRecordBytes, read_bytes_max(connection));
  const ssize_t got = receive(connection.fd.get(), scratch_.data(), capacity);
  if (got == -EAGAIN) return true;
  if (got == 0) return end_reading(connection);
  if (got < 0) {
    drop(connection);
    return false;
  }
  connection.session->feed({scratch_.data(), static_cast<size_t>(got)});
  if (!take_decrypted(connection)) return false;
  return connection.session->output().is_empty() || flush(connection);
}

// False: the connection is gone.
bool Poller::take_decrypted(Connection& connection) {
  tls::Session& session = *connection.session;
  const size_t gap = connection.held.size();
  const size_t size = session.decrypt({batch_.cursor() + gap, batch_.bytes_left() - gap});
  if (size > 0 && !take_bytes(connection, size)) return false;
  if (session.state() == State::open) return true;
  if (session.state() == State::read_ended) return end_reading(connection);
  fail_tls(connection, session.problem());
  return false;
}

// Like `write_queued`. A closing connection's last record says that nothing was cut off.
bool Poller::write_encrypted(Connection& connection) {
  tls::Session& session = *connection.session;
  std::vector<iovec>& gather = connection.gather;
  size_t first = 0;
  const auto has_more = [&] { return !connection.queue.is_empty() || first < gather.size(); };
  if (!send_output(connection)) return false;
  for (size_t done = 0; session.output().is_empty() && has_more() && done < kFlushBytesMax;) {
    done += encrypt_slice(connection, &first, scratch_);
    if (session.state() == State::failed || !send_output(connection)) return false;
  }
  const bool is_last = connection.is_closing && !has_more() && session.output().is_empty();
  gather.erase(gather.begin(), gather.begin() + static_cast<ptrdiff_t>(first));
  if (!is_last) return true;
  session.end();
  return send_output(connection);
}

}  // namespace apex::net
