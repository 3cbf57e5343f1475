#include "load/connection.h"

#include <sys/epoll.h>

#include <algorithm>
#include <cerrno>
#include <cmath>
#include <cstring>
#include <utility>

#include "load/clock.h"
#include "net/sockets.h"

namespace apex::load {

namespace {

constexpr uint32_t kSeedWord = 0x6265'6e63;
constexpr uint32_t kReconnectsMax = 50;
constexpr uint64_t kReconnectPauseNs = 100'000'000;
constexpr uint64_t kNanosPerMilli = 1'000'000;
constexpr int kKeepAliveSeconds = 60;
// The send buffer's size. Further requests wait, but one request always fits.
constexpr size_t kOutBytes = 256 * 1024;
constexpr size_t kSliceBytes = 4 * tls::kRecordBytes;

// Whether the same login may succeed a little later.
bool is_passing(std::string_view code) {
  return code == "OVERLOADED" || code == "UNAVAILABLE" || code == "TRYAGAIN" || code == "LOADING";
}

}  // namespace

Connection::Connection(Shared& shared, const Share& share)
    : shared_(shared),
      share_(share),
      prng_({share.number, shared.plan.operations, kSeedWord, 1}),
      keys_(shared.plan.keys, share.number, shared.plan.is_zipfian ? &shared.plan.zipf : nullptr),
      sent_at_(shared.plan.pipeline),
      operation_of_(shared.plan.pipeline),
      out_(std::max({kOutBytes, shared.requests.bytes_max(), shared.plan.login.size()})) {}

template <typename Take>
bool Connection::parse(std::span<const uint8_t> bytes, Take&& take) {
  return shared_.plan.wire == Wire::client ? frames_.receive(bytes.data(), bytes.size(), take)
                                           : resp_.receive(bytes.data(), bytes.size(), take);
}

// ---- lifecycle

int Connection::connect(uint64_t now) {
  auto opened = net::open_connection(share_.address);
  if (!opened) return opened.error();
  epoll_event event = {};
  event.events = EPOLLIN | EPOLLOUT;
  event.data.ptr = this;
  if (epoll_ctl(shared_.epoll, EPOLL_CTL_ADD, opened->get(), &event) != 0) return -errno;
  fd_ = std::move(*opened);
  is_watching_writable_ = true;
  heard_at_ = now;
  phase_ = Phase::connecting;
  return 0;
}

void Connection::connected(uint64_t now) {
  if (const int error = net::connect_result(fd_.get()); error != 0) {
    return give_up(std::strerror(-error), now);
  }
  net::tune(fd_.get(), kKeepAliveSeconds);
  frames_ = FrameReplies();
  resp_ = RespReplies();
  out_from_ = out_to_ = 0;
  heard_at_ = now;
  if (shared_.plan.tls == nullptr) return log_in(now);
  phase_ = Phase::handshaking;
  session_ = tls::Session::dial_host(shared_.plan.tls, share_.server_name);
  session_->shake();
  if (session_->state() == tls::Session::State::failed) return give_up(session_->problem(), now);
  send();
}

// An event during the handshake or the login.
void Connection::prepare() {
  send();
  std::span<const uint8_t> plain;
  const bool is_alive = read(&plain);
  const uint64_t now = now_ns();
  if (!is_alive) {
    const bool has_reason = session_ != nullptr && !session_->problem().empty();
    return give_up(has_reason ? "TLS: " + session_->problem() : "the connection was closed", now);
  }
  if (phase_ == Phase::logging_in) return take_verdict(plain, now);
  if (session_->state() == tls::Session::State::handshaking) return send();
  log_in(now);
}

void Connection::log_in(uint64_t now) {
  const std::vector<uint8_t>& login = shared_.plan.login;
  if (login.empty()) return open(now);
  phase_ = Phase::logging_in;
  std::copy(login.begin(), login.end(), out_.begin());
  out_to_ = login.size();
  send();
}

void Connection::take_verdict(std::span<const uint8_t> bytes, uint64_t now) {
  bool is_answered = false;
  std::string refusal;
  const bool is_valid = parse(bytes, [&](const Reply& reply) {
    if (reply.answer == Answer::refused) refusal = reply.code.empty() ? "no code" : reply.code;
    return !std::exchange(is_answered, true);
  });
  if (!is_valid) return give_up("the answer to the login is invalid", now);
  if (!is_answered) return;
  if (refusal.empty()) return open(now);
  failure_ = "the login was refused: " + refusal;
  if (!is_passing(refusal) || reconnects_ >= kReconnectsMax) return finish();
  pause(now);
}

void Connection::open(uint64_t now) {
  failure_.clear();
  heard_at_ = now;
  phase_ = Phase::open;
  if (has_begun()) return fill(now);
  send();
}

// This attempt to connect has failed.
void Connection::give_up(const std::string& reason, uint64_t now) {
  failure_ = reason;
  if (may_try_again()) return lose(now);
  finish();
}

void Connection::begin(uint64_t now) {
  started_at_ = now;
  if (share_.operations == 0) return finish();
  fill(now);
}

void Connection::on_event(uint32_t events) {
  if (phase_ == Phase::connecting) {
    if ((events & (EPOLLOUT | EPOLLERR | EPOLLHUP)) != 0) connected(now_ns());
    return;
  }
  if (phase_ == Phase::handshaking || phase_ == Phase::logging_in) return prepare();
  // Before the first request only a close can arrive, and the first send detects that too.
  if (phase_ != Phase::open || !has_begun()) return;
  if ((events & EPOLLOUT) != 0) {
    send();
    if (phase_ == Phase::open) fill(now_ns());
  }
  if (phase_ == Phase::open && (events & (EPOLLIN | EPOLLERR | EPOLLHUP)) != 0) receive();
}

void Connection::tick(uint64_t now) {
  const bool is_silent = now - std::min(now, heard_at_) > shared_.plan.timeout_ms * kNanosPerMilli;
  switch (phase_) {
    case Phase::open:
      if (!has_begun()) return;
      if (share_.interval_ns > 0) fill(now);
      if (phase_ == Phase::open && is_silent && sent_ > answered_) lose(now);
      return;
    case Phase::connecting:
      if (is_silent) give_up("no connection", now);
      return;
    case Phase::handshaking:
      if (is_silent) give_up("TLS: no answer to the handshake", now);
      return;
    case Phase::logging_in:
      if (is_silent) give_up("no answer to the login", now);
      return;
    case Phase::pausing: {
      if (now < retry_at_) return;
      const int error = connect(now);
      if (error != 0) give_up(std::strerror(-error), now);
      return;
    }
    case Phase::idle:
    case Phase::done:
      return;
  }
}

// Fails the requests in flight on a lost connection, and reconnects after a pause.
void Connection::lose(uint64_t now) {
  for (; answered_ < sent_; answered_++) {
    shared_.tally.fail(operation_of_[answered_slot_], "connection lost");
    if (++answered_slot_ == sent_at_.size()) answered_slot_ = 0;
    shared_.answered++;
    ended_at_ = now;
  }
  if (answered_ == share_.operations) return finish();
  if (!may_try_again()) {
    if (failure_.empty()) failure_ = "the connection was lost too often";
    return finish();
  }
  pause(now);
}

void Connection::pause(uint64_t now) {
  fd_.reset(-1);
  reconnects_++;
  retry_at_ = now + kReconnectPauseNs;
  phase_ = Phase::pausing;
}

// A failed first connect is not retried, because it means a wrong address.
bool Connection::may_try_again() { return has_begun() && reconnects_ < kReconnectsMax; }

void Connection::finish() {
  fd_.reset(-1);
  if (has_begun() && answered_ == share_.operations) failure_.clear();
  phase_ = Phase::done;
}

// ---- requests

uint64_t Connection::due_at(uint64_t request) const {
  const double offset = share_.offset_ns + static_cast<double>(request) * share_.interval_ns;
  return started_at_ + static_cast<uint64_t>(std::floor(offset));
}

uint64_t Connection::next_due() const {
  if (phase_ == Phase::pausing) return retry_at_;
  const bool may_send = phase_ == Phase::open && has_begun() && share_.interval_ns > 0 &&
                        !is_watching_writable_ && sent_ < share_.operations &&
                        sent_ - answered_ < sent_at_.size();
  return may_send ? due_at(sent_) : kNoneDue;
}

void Connection::fill(uint64_t now) {
  if (sent_ == answered_) heard_at_ = now;
  if (out_from_ == out_to_) out_from_ = out_to_ = 0;
  while (sent_ < share_.operations && sent_ - answered_ < sent_at_.size()) {
    const uint64_t due = share_.interval_ns > 0 ? due_at(sent_) : now;
    if (due > now) break;
    if (out_.size() - out_to_ < shared_.requests.bytes_max()) {
      if (out_from_ == 0) break;
      std::memmove(out_.data(), out_.data() + out_from_, out_to_ - out_from_);
      out_to_ -= std::exchange(out_from_, 0);
      continue;
    }
    append(due);
  }
  send();
}

void Connection::append(uint64_t due) {
  const size_t operation = share_.is_filling ? kPut : draw_operation();
  const uint64_t key = share_.is_filling ? share_.fill_from + sent_ : keys_.next();
  sent_at_[sent_slot_] = due;
  operation_of_[sent_slot_] = static_cast<uint8_t>(operation);
  const auto seq = static_cast<uint32_t>(sent_);
  out_to_ += shared_.requests.write(out_.data() + out_to_, operation, key, seq);
  sent_++;
  if (++sent_slot_ == sent_at_.size()) sent_slot_ = 0;
}

size_t Connection::draw_operation() {
  const auto& [get, put, del] = shared_.plan.weights;
  const uint32_t drawn = prng_.below(get + put + del);
  if (drawn < get) return kGet;
  return drawn < get + put ? kPut : kDel;
}

void Connection::send() {
  if (session_ != nullptr) return send_encrypted();
  while (out_from_ < out_to_) {
    iovec piece = {out_.data() + out_from_, out_to_ - out_from_};
    const ssize_t sent = net::send_gathered(fd_.get(), &piece, 1);
    if (sent == -EAGAIN) break;
    // The read side detects a broken connection, after the remaining replies.
    if (sent < 0) {
      out_from_ = out_to_;
      break;
    }
    out_from_ += static_cast<size_t>(sent);
  }
  watch(out_from_ < out_to_);
}

void Connection::send_encrypted() {
  base::ByteQueue& output = session_->output();
  while (!output.is_empty() || out_from_ < out_to_) {
    if (output.is_empty()) {
      const size_t size = std::min(out_to_ - out_from_, kSliceBytes);
      session_->encrypt({out_.data() + out_from_, size});
      out_from_ += size;
      continue;
    }
    iovec piece = {const_cast<uint8_t*>(output.data()), output.size()};
    const ssize_t sent = net::send_gathered(fd_.get(), &piece, 1);
    if (sent == -EAGAIN) break;
    output.take(sent < 0 ? output.size() : static_cast<size_t>(sent));
  }
  watch(!output.is_empty());
}

void Connection::watch(bool wants_writable) {
  if (wants_writable == is_watching_writable_) return;
  epoll_event event = {};
  event.events = wants_writable ? EPOLLIN | EPOLLOUT : EPOLLIN;
  event.data.ptr = this;
  (void)epoll_ctl(shared_.epoll, EPOLL_CTL_MOD, fd_.get(), &event);
  is_watching_writable_ = wants_writable;
}

// ---- replies

// False: the stream has ended or broken, and no plain bytes came with that.
bool Connection::read(std::span<const uint8_t>* plain) {
  const ssize_t got = net::receive(fd_.get(), shared_.input.data(), shared_.input.size());
  if (got <= 0) return got == -EAGAIN;
  *plain = {shared_.input.data(), static_cast<size_t>(got)};
  if (session_ == nullptr) return true;
  session_->feed(*plain);
  session_->shake();
  *plain = {shared_.decrypted.data(), session_->decrypt(shared_.decrypted)};
  return !plain->empty() || session_->state() != tls::Session::State::failed;
}

void Connection::receive() {
  std::span<const uint8_t> plain;
  const bool is_alive = read(&plain);
  const uint64_t now = now_ns();
  if (!is_alive) return lose(now);
  if (plain.empty()) return;
  heard_at_ = now;
  if (!parse(plain, [this, now](const Reply& reply) { return count(reply, now); })) {
    return lose(now);
  }
  if (answered_ == share_.operations) return finish();
  fill(now);
}

bool Connection::count(const Reply& reply, uint64_t now) {
  const bool has_seq = shared_.plan.wire == Wire::client;
  const bool is_next = !has_seq || reply.seq == static_cast<uint32_t>(answered_);
  if (answered_ == sent_ || !is_next) {
    shared_.tally.note("an answer out of order", 1);
    return false;
  }
  const size_t operation = operation_of_[answered_slot_];
  const uint64_t took = now - std::min(now, sent_at_[answered_slot_]);
  answered_++;
  if (++answered_slot_ == sent_at_.size()) answered_slot_ = 0;
  shared_.answered++;
  ended_at_ = now;
  if (reply.answer == Answer::refused) {
    shared_.tally.fail(operation, reply.code);
  } else {
    shared_.tally.succeed(operation, took, reply.answer == Answer::missing);
  }
  return true;
}

}  // namespace apex::load
