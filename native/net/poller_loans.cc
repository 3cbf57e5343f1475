// The poller's lent connections: their input goes to the reader (reader/reader.h) first.
//
// 1. What the reader has neither answered nor given back stays in `Connection::held`. It goes to
//    the driver before any later byte, and before `half_closed`. If the batch is full, it waits.
// 2. A wake-up spends a bounded time on lent connections. Those that are left over come before the
//    others get a second turn, because epoll would report them last again.
// 3. Connections with reads that wait are retried on the driver's order, and by a timer that runs
//    only while there are any.
#include <utility>

#include "net/poller.h"

namespace apex::net {

namespace {

constexpr double kWakeMsMax = 1;

}  // namespace

// ---- orders

void Poller::lend(Connection& connection, uint64_t consumed_bytes, uint32_t epoch) {
  if (connection.loan == nullptr) return;
  if (connection.loan->epoch != epoch) recall(connection);
  const bool is_open = !connection.is_closing && !connection.is_read_ended;
  if (connection.lending != Lending::no || !is_open) return;
  if (connection.delivered_bytes != consumed_bytes) return;
  // The reader takes over the partial frame that the delimiter may hold.
  connection.delimiter.take(nullptr, 0);
  connection.lending = Lending::yes;
  connection.loan->consumed_bytes = consumed_bytes;
  connection.loan->epoch = epoch;
}

void Poller::set_terms(Connection& connection, reader::Bytes bytes) {
  if (reader_ == nullptr || connection.role != Role::client) return;
  recall(connection);
  if (connection.loan == nullptr) connection.loan = std::make_unique<reader::Loan>();
  connection.loan->connection = connection.id;
  connection.loan->terms = reader::decode_terms(bytes);
}

// Ends the loan, if there is one. Its held bytes go to the driver when the orders are done.
void Poller::recall(Connection& connection) {
  if (connection.lending != Lending::yes) return;
  end_loan(connection);
  if (connection.held.empty()) return;
  connection.lending = Lending::recalled;
  list_loan(connection);
  retry_loans();
}

void Poller::end_loan(Connection& connection) {
  if (connection.lending == Lending::yes) reader_->forget(*connection.loan);
  connection.lending = Lending::no;
}

// ---- wake-ups

// Whether this wake-up may still read from the lent connection (rule 2).
bool Poller::may_read_lent(Connection& connection) {
  if (connection.round == round_) return false;
  if (reader_->busy_ms() > kWakeMsMax) {
    is_round_open_ = true;
    return false;
  }
  connection.round = round_;
  return true;
}

// Passes input to the reader, and returns false if the connection is gone afterwards. The batch
// must have space for the held bytes and `fresh`.
bool Poller::serve(Connection& connection, reader::Bytes fresh) {
  const bool is_clogged = connection.unsent_bytes() > 0;
  const auto outcome = reader_->serve(*connection.loan, connection.held, fresh, is_clogged);
  if (outcome.reason != reader::Reason::none || outcome.confirmation) {
    batch_.add(RecordKind::reads_returned, connection.id, static_cast<uint64_t>(outcome.reason),
               static_cast<uint64_t>(outcome.waited_ms));
  }
  if (const auto& confirmation = outcome.confirmation) {
    batch_.add(RecordKind::reads_confirmed, connection.id, confirmation->term, confirmation->stamp);
  }
  if (outcome.is_over) {
    give_back(connection, outcome.rest);
  } else if (!connection.loan->waits.empty()) {
    list_loan(connection);
  }
  const reader::Bytes replies = reader_->replies();
  if (replies.empty()) return true;
  connection.gather.push_back({const_cast<uint8_t*>(replies.data()), replies.size()});
  return flush(connection);
}

// Ends the loan, and delivers the held bytes or else `rest`. The batch has space for them.
void Poller::give_back(Connection& connection, reader::Bytes rest) {
  end_loan(connection);
  const reader::Bytes bytes = connection.held.empty() ? rest : connection.held;
  if (bytes.empty()) return;
  if (bytes.data() != batch_.cursor()) std::memmove(batch_.cursor(), bytes.data(), bytes.size());
  deliver(connection, bytes.size());
}

void Poller::list_loan(Connection& connection) {
  if (!std::exchange(connection.is_listed, true)) listed_.push_back(connection.id);
  plan_retry();
}

void Poller::plan_retry() {
  if (deadlines_.retry.entries.empty()) deadlines_.add(deadlines_.retry, 0);
}

// Serves the listed connections that are due, as far as time and the batch allow.
void Poller::run_retries() {
  for (; retries_ > 0; retries_--) {
    Connection* const connection = find(listed_.front());
    if (!batch_.has_record_space() || reader_->busy_ms() > kWakeMsMax) return;
    if (connection != nullptr && batch_.bytes_left() < connection->held.size()) return;
    listed_.pop_front();
    if (connection == nullptr) continue;
    connection->is_listed = false;
    if (connection->lending == Lending::yes) {
      serve(*connection, {});
    } else if (connection->lending == Lending::recalled) {
      give_back(*connection, {});
    }
  }
}

// Retries waiting reads and advances the rounds, at the end of a wake-up or an exchange.
void Poller::finish_loans() {
  if (reader_->confirmer().take_news()) {
    // The next round travels while the reads of the last one are answered.
    step_rounds();
    retry_loans();
  }
  run_retries();
  if (retries_ > 0) deadlines_.arm_at_once();
  step_rounds();
}

}  // namespace apex::net
