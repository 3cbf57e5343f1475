// The reader: answers plain reads of lent connections straight from the table, when the core has
// permitted it. src/ports/reader.ts has the rules. It has no socket; net/poller_loans.cc drives it.
//
//   input ──parse──► batch ──gate open, and a permit or a ticket──► replies, counts
//             │        └──otherwise──► waits, with a number
//             └──anything else──► the loan is over
//
// 1. It is inside the gate for one batch at a time, only to look up and copy.
// 2. Only one thread uses it. Any thread may take its counts.
#pragma once

#include <optional>
#include <vector>

#include "reader/confirmer.h"
#include "reader/counts.h"
#include "reader/replies.h"
#include "reader/request.h"
#include "reader/shared.h"

namespace apex::reader {

// Of requests that wait or are incomplete: for one connection, and for all.
inline constexpr size_t kHeldBytesMax = 128 * 1024;
inline constexpr size_t kAllHeldBytesMax = 16 * 1024 * 1024;

// Reads that have begun to wait together.
struct Wait {
  size_t bytes;
  size_t reads;
  // That of the last of them.
  uint64_t number;
  double arrived_ms;
  bool has_asked;
};

// One for each connection. It serves all of its loans.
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

struct Outcome {
  // The core gets the held bytes, and then `rest`. At most one of the two has any.
  bool is_over = false;
  Reason reason = Reason::none;
  double waited_ms = 0;
  // The end of the fresh bytes.
  Bytes rest;
};

class Reader final {
 public:
  explicit Reader(Shared& shared) : shared_(shared), counts_(shared), confirmer_(shared.mandate) {}

  // The input that follows counts as arrived at the next `busy_ms` or `serve`.
  void begin_wake() { woke_ms_.reset(); }
  // From then until the last batch.
  double busy_ms();

  // Answers what it can of `held` followed by `fresh`, and leaves the remainder in `held`. Without
  // fresh bytes it retries the reads that wait. `is_clogged`: earlier replies are still unsent.
  Outcome serve(Loan& loan, std::vector<uint8_t>& held, Bytes fresh, bool is_clogged = false);
  // Those of the last `serve`.
  Bytes replies() const { return replies_.bytes(); }
  // Ends a loan that `serve` has not ended. Its held bytes are the caller's.
  void forget(Loan& loan);

  // Covers the reads that have found neither a permit nor a ticket since the last call.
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
    // The number of waits that it has answered in full.
    size_t waits = 0;
    // Set if the loan is over.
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
  // That of the last access.
  double horizon_ = 0;
  Reads reads_;
  Replies replies_;
  std::optional<double> woke_ms_;
  double answered_ms_ = 0;
  uint64_t last_number_ = 0;
  size_t asking_reads_ = 0;
  size_t held_bytes_ = 0;
};

}  // namespace apex::reader
