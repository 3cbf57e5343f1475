#include "reader/reader.h"

#include <time.h>

#include <algorithm>
#include <utility>

namespace apex::reader {

namespace {

// An idle loan keeps this much memory, so that reads that wait need not allocate.
constexpr size_t kSpareBytes = 4096;

double clock_ms(clockid_t clock) {
  timespec now = {};
  clock_gettime(clock, &now);
  return static_cast<double>(now.tv_sec) * 1e3 + static_cast<double>(now.tv_nsec) * 1e-6;
}

// Returns why the loan ends at this input, or null if the loan continues.
std::optional<Reason> end_at(Next next) {
  if (next == Next::other) return Reason::none;
  if (next == Next::unusual) return Reason::unusual;
  if (next == Next::large) return Reason::large;
  return std::nullopt;
}

template <typename Item>
void drop_front(std::vector<Item>& items, size_t count) {
  items.erase(items.begin(), items.begin() + static_cast<ptrdiff_t>(count));
  if (items.capacity() > 4 * items.size() + kSpareBytes / sizeof(Item)) {
    std::vector<Item>(items).swap(items);
  }
}

}  // namespace

double Reader::now_ms() const { return clock_ms(CLOCK_MONOTONIC) - shared_.origin_ms; }

Clocks Reader::clocks() const {
  const double now = now_ms();
  return {now, clock_ms(CLOCK_REALTIME) - now};
}

double Reader::busy_ms() {
  if (!woke_ms_) woke_ms_ = answered_ms_ = now_ms();
  return answered_ms_ - *woke_ms_;
}

Outcome Reader::serve(Loan& loan, std::vector<uint8_t>& held, Bytes fresh, bool is_clogged) {
  busy_ms();
  replies_.clear();
  const bool is_in_place = held.empty();
  if (!is_in_place) held.insert(held.end(), fresh.begin(), fresh.end());
  Progress progress = {is_in_place ? fresh : Bytes(held), 0, std::nullopt};
  const Access access = run(loan, progress, is_clogged);
  if (progress.waits > 0) drop_front(loan.waits, progress.waits);
  // A ticket confirms no byte behind its wait.
  const bool is_covered = access == Access::ticket && progress.end && !loan.waits.empty() &&
                          loan.waits.front().number == confirmation_.number &&
                          loan.waits.front().bytes == progress.rest.size();
  if (!progress.end && !progress.rest.empty()) wait(loan, progress, access);
  const size_t size = progress.rest.size();
  if (!is_in_place) drop_front(held, held.size() - size);
  if (progress.end) {
    const double waited_ms = loan.waits.empty() ? 0 : *woke_ms_ - loan.waits.front().arrived_ms;
    forget(loan);
    return {true, *progress.end, waited_ms, is_in_place ? progress.rest : Bytes(),
            is_covered ? std::optional(confirmation_) : std::nullopt};
  }
  if (is_in_place && size > 0) held.assign(progress.rest.begin(), progress.rest.end());
  held_bytes_ += size - std::exchange(loan.held_bytes, size);
  return {};
}

void Reader::forget(Loan& loan) {
  held_bytes_ -= std::exchange(loan.held_bytes, 0);
  if (!loan.waits.empty()) drop_front(loan.waits, loan.waits.size());
}

std::optional<Question> Reader::take_question() {
  if (asking_reads_ == 0) return std::nullopt;
  return Question{last_number_, std::exchange(asking_reads_, 0)};
}

// Answers batch after batch. Returns the last access, which says why reads are left.
Reader::Access Reader::run(Loan& loan, Progress& progress, bool is_clogged) {
  Access access = Access::permit;
  const auto may_run = [&](const Wait* wait) {
    access = enter(loan, wait);
    if (access == Access::revoked) progress.end = Reason::revoked;
    return access == Access::permit || access == Access::ticket;
  };
  while (!progress.rest.empty() && !progress.end) {
    const Wait* wait = progress.waits < loan.waits.size() ? &loan.waits[progress.waits] : nullptr;
    // Most retries come too early. They should not parse the reads again.
    if (wait != nullptr) {
      if (!may_run(wait)) break;
      shared_.leave(false);
    }
    const Bytes input = wait == nullptr ? progress.rest : progress.rest.first(wait->bytes);
    const Next next = parse(loan.terms, input, &reads_);
    if (reads_.count > 0) {
      if (is_clogged) progress.end = Reason::unread;
      if (is_clogged || !may_run(wait)) break;
      answer(loan, progress, access);
    }
    const bool is_new = wait == nullptr && !progress.end && !is_clogged;
    if (is_new && next == Next::other && count_named_reads(loan.terms, progress.rest) > 0) {
      if (!may_run(nullptr)) break;
      shared_.leave(false);
    }
    if (!progress.end) progress.end = end_at(next);
    if (wait == nullptr && next == Next::incomplete) break;
  }
  return access;
}

// Answers `reads_`, and leaves the gate.
void Reader::answer(Loan& loan, Progress& progress, Access access) {
  const Answered answered = replies_.answer(shared_, loan.terms, reads_, horizon_);
  shared_.leave(false);
  if (answered.stop != Reason::none) progress.end = answered.stop;
  if (answered.reads == 0) return;
  progress.rest = progress.rest.subspan(answered.bytes_in);
  double arrived_ms = *woke_ms_;
  if (progress.waits < loan.waits.size()) {
    Wait& wait = loan.waits[progress.waits];
    arrived_ms = wait.arrived_ms;
    wait.bytes -= answered.bytes_in;
    wait.reads -= answered.reads;
    if (wait.reads == 0) progress.waits++;
  }
  answered_ms_ = now_ms();
  const Occasion occasion = {loan.connection,
                             loan.consumed_bytes,
                             answered_ms_,
                             answered_ms_ - arrived_ms,
                             reads_.rows[answered.reads - 1].command,
                             reads_.database,
                             access == Access::ticket};
  counts_.add(loan.counts, occasion, answered);
}

// Numbers the reads that do not wait yet, or ends the loan.
void Reader::wait(Loan& loan, Progress& progress, Access access) {
  const size_t size = progress.rest.size();
  if (size > kHeldBytesMax || held_bytes_ - loan.held_bytes + size > kAllHeldBytesMax) {
    progress.end = Reason::large;
  }
  if (progress.end || access == Access::permit || access == Access::ticket) return;
  Bytes input = progress.rest;
  for (const Wait& earlier : loan.waits) input = input.subspan(earlier.bytes);
  Wait added = {0, 0, 0, *woke_ms_, false, false};
  Next next = Next::read;
  while (next == Next::read) {
    next = parse(loan.terms, input.subspan(added.bytes), &reads_);
    added.bytes += reads_.size;
    added.reads += reads_.count;
  }
  // A stream of reads for the core would wait twice, because the round confirms only its start.
  if (!input.empty() && !loan.waits.empty() && loan.waits.back().is_for_core) {
    next = Next::other;
  } else if (next == Next::other && loan.waits.empty()) {
    const size_t reads = count_named_reads(loan.terms, input.subspan(added.bytes));
    if (reads > 0) added = {input.size(), added.reads + reads, 0, *woke_ms_, false, true};
  }
  if (!added.is_for_core) progress.end = end_at(next);
  if (progress.end) return;
  added.number = last_number_ += added.reads;
  if (added.reads > 0) loan.waits.push_back(added);
  if (*woke_ms_ - loan.waits.front().arrived_ms >= loan.terms.wait_ms) progress.end = Reason::late;
  if (progress.end || access == Access::closed) return;
  for (auto one = loan.waits.rbegin(); one != loan.waits.rend() && !one->has_asked; ++one) {
    one->has_asked = true;
    asking_reads_ += one->reads;
  }
}

// Tries to enter the gate, and stays inside only with a permit or a ticket. `wait` is null for
// reads that have no number yet.
Reader::Access Reader::enter(const Loan& loan, const Wait* wait) {
  const uint32_t bits = shared_.enter();
  // The epoch is read after `enter`, so that a later revocation finds kWaiting or kReading.
  const bool is_revoked = shared_.epoch != loan.epoch;
  if ((bits & kClosed) != 0) return is_revoked ? Access::revoked : Access::closed;
  if (!is_revoked) {
    horizon_ = shared_.horizon;
    if ((bits & kPermit) != 0 && clocks().are_within(shared_.end_ms, shared_.wall_offset_ms)) {
      return Access::permit;
    }
    if (wait != nullptr && is_confirmed(*wait)) return Access::ticket;
  }
  shared_.leave(!is_revoked);
  return is_revoked ? Access::revoked : Access::refused;
}

bool Reader::is_confirmed(const Wait& wait) {
  const bool has_ticket = static_cast<double>(wait.number) <= shared_.ticket;
  const std::optional<double> stamp =
      has_ticket ? 0.0 : confirmer_.stamp_for(wait.number, shared_.applied_index);
  if (!stamp) return false;
  horizon_ = std::max(horizon_, *stamp);
  confirmation_ = {wait.number, static_cast<uint64_t>(shared_.term), static_cast<uint64_t>(*stamp)};
  return true;
}

}  // namespace apex::reader
