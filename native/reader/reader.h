// The reader: answers plain reads of lent connections straight from the table, when the core has
// permitted it. src/ports/reader.ts has the rules. It has no socket; net/poller_loans.cc drives it.
//
//   input ──parse──► batch ──gate open, and a permit or a ticket──► replies, counts
//             │        └──otherwise──► waits, with a number
//             ├──only reads for the core──► waits too, and then the loan is over
//             └──anything else──► the loan is over
//
// 1. The reader is inside the gate for one batch at a time, only to look up and copy.
// 2. Only one thread uses the reader. Any thread may take its counts.
#pragma once

#include <optional>
#include <vector>

#include "reader/confirmer.h"
#include "reader/counts.h"
#include "reader/replies.h"
#include "reader/request.h"
#include "reader/shared.h"

namespace apex::reader {

// The most bytes of waiting or incomplete requests that are held for one connection, and for all.
inline constexpr size_t kHeldBytesMax = 128 * 1024;
inline constexpr size_t kAllHeldBytesMax = 16 * 1024 * 1024;

// Reads that have begun to wait together.
struct Wait {
  size_t bytes;
  size_t reads;
  // The sequence number of the last of these reads.
  uint64_t number;
  double arrived_ms;
  bool has_asked;
  // Whether it ends with reads that only the core can run. No other wait follows it then.
  bool is_for_core;
};

// The state of a lent connection. Each connection has one, which all of its loans reuse.
struct Loan {
  uint64_t connection = 0;
  uint64_t consumed_bytes = 0;
  uint32_t epoch = 0;
  Terms terms;
  // The reader's own fields. The waits cover the start of the held bytes, oldest first.
  std::vector<Wait> waits;
  size_t held_bytes = 0;
  CountsRow counts;
};

// Why the wait with this number may run. The stamp is that of its round, or 0 under a ticket.
struct Confirmation {
  uint64_t number, term, stamp;
};

struct Outcome {
  // Whether the loan has ended. The core then gets the held bytes, followed by `rest`. At least one
  // of the two is empty.
  bool is_over = false;
  Reason reason = Reason::none;
  double waited_ms = 0;
  // The unanswered tail of the fresh bytes.
  Bytes rest;
  // It is set if it covers all that the core gets.
  std::optional<Confirmation> confirmation = std::nullopt;
};

class Reader final {
 public:
  explicit Reader(Shared& shared) : shared_(shared), counts_(shared), confirmer_(shared.mandate) {}

  // The input that follows counts as arrived at the next `busy_ms` or `serve`.
  void begin_wake() { woke_ms_.reset(); }
  // Returns the time from the start of this wake-up until the last batch was answered.
  double busy_ms();

  // Answers what it can of `held` followed by `fresh`, and leaves the remainder in `held`. Without
  // fresh bytes it retries the reads that wait. `is_clogged`: earlier replies are still unsent.
  Outcome serve(Loan& loan, std::vector<uint8_t>& held, Bytes fresh, bool is_clogged = false);
  // Returns the replies that the last `serve` wrote.
  Bytes replies() const { return replies_.bytes(); }
  // Ends a loan that `serve` has not ended. The caller takes over the held bytes.
  void forget(Loan& loan);

  // Returns a question for the reads that have found neither a permit nor a ticket since the last
  // call.
  std::optional<Question> take_question();
  Counts& counts() { return counts_; }
  Confirmer& confirmer() { return confirmer_; }
  Clocks clocks() const;

 private:
  // A round of the confirmer gives the same access as a ticket.
  enum class Access : uint8_t { permit, ticket, closed, refused, revoked };

  // How far `serve` has come in its input.
  struct Progress {
    Bytes rest;
    // The number of waits that `serve` has answered in full.
    size_t waits = 0;
    // Why the loan has ended, or null while it continues.
    std::optional<Reason> end;
  };

  Access run(Loan& loan, Progress& progress, bool is_clogged);
  void answer(Loan& loan, Progress& progress, Access access);
  void wait(Loan& loan, Progress& progress, Access access);
  Access enter(const Loan& loan, const Wait* wait);
  bool is_confirmed(const Wait& wait);
  double now_ms() const;

  Shared& shared_;
  Counts counts_;
  Confirmer confirmer_;
  // The horizon of the last `enter`. Keys that expire before it are left to the core.
  double horizon_ = 0;
  // That of the last wait that `enter` has admitted without a permit.
  Confirmation confirmation_ = {};
  Reads reads_;
  Replies replies_;
  std::optional<double> woke_ms_;
  double answered_ms_ = 0;
  uint64_t last_number_ = 0;
  size_t asking_reads_ = 0;
  size_t held_bytes_ = 0;
};

}  // namespace apex::reader
