// Confirms reads with the readers of other nodes, under the core's mandate. src/ports/mandate.ts
// has the rules. It has no socket and no clock; net/poller_rounds.cc drives it.
//
//   reads wait ──► a round ──enough answers──► confirmed ──their index is applied──► they run
//        └────────────┴──no mandate, or no answer in time──► they ask for a ticket
//
// 1. The confirmer reloads the mandate for each frame and each step, after their input has arrived.
// 2. A busy leader asks only the voters that completed its last round. It asks the others too if
//    those are slow, and now and then to find the quickest. Safety needs only the count.
// 3. Only `set_quorum` allocates.
#pragma once

#include <vector>

#include "reader/confirm_frame.h"
#include "reader/mandate.h"

namespace apex::reader {

// A request for confirmation: `reads` reads have begun to wait, and the last has `number`.
struct Question {
  uint64_t number;
  size_t reads;
};

// The turns' monotonic clock, and the wall clock's offset from it.
struct Clocks {
  double now_ms;
  double wall_offset_ms;

  // Whether a permit or a mandate with this end and this offset is still valid.
  bool are_within(double end_ms, double expected_offset_ms) const;
};

// The bytes of a quorum are this head, and then for each peer a byte that is 1 for a voter and a
// blank frame.
struct QuorumHead {
  uint64_t number, boot, term, is_leader, needed, patience_ms;
};

class Outlet {
 public:
  // Returns false if there is no usable link to that node.
  virtual bool send_confirm(uint16_t node, const ConfirmFrame& frame) = 0;
  virtual void want_commit(uint16_t node) = 0;
  virtual void want_ticket(Question question) = 0;

 protected:
  ~Outlet() = default;
};

class Confirmer final {
 public:
  explicit Confirmer(SharedMandate& shared);

  void set_quorum(std::span<const uint8_t> bytes);
  // Handles a frame that came from `node`. Returns false if the core must handle it instead.
  bool receive(uint16_t node, std::span<const uint8_t> frame, Clocks clocks, Outlet& outlet);
  // Queues reads for the next `step` to confirm.
  void add(Question question);
  // Whether `step` is needed, now and again after some milliseconds.
  bool is_busy() const { return open_.has_value() || waiting_.reads > 0 || has_questions_; }
  void step(Clocks clocks, Outlet& outlet);

  // Whether reads were confirmed since the last call.
  bool take_news();
  // Returns the stamp under which the read with this number may run, or null if it must wait.
  std::optional<double> stamp_for(uint64_t number, double applied_index);

 private:
  struct ReadIndex {
    uint64_t index, stamp;
  };

  struct Peer {
    ConfirmFrame blank = {};
    uint16_t node = 0;
    bool is_voter = false;
    // The last round in which the peer was asked, and the last that it has answered.
    uint64_t asked_round = 0;
    uint64_t answered_round = 0;
    // The peer's newest question, and the round of ours that must succeed before we answer it.
    ConfirmBody question = {};
    uint64_t awaited_round = 0;
    // The highest commit index that the core was asked to send to the peer.
    uint64_t told_index = 0;
  };

  // The open round of confirmation. Its number is `round_`.
  struct Round {
    Question reads;
    ReadIndex read_index;
    double began_ms;
    size_t asked = 0;
    size_t answers = 0;
  };

  struct Confirmed {
    uint64_t number;
    ReadIndex read_index;
  };

  bool check_mandate(Clocks clocks);
  ReadIndex read_index_at(Clocks clocks) const;
  void begin_round(Clocks clocks, Outlet& outlet);
  void ask(Round& round, bool is_for_all, Outlet& outlet);
  void fail_round();
  void take_question(Peer& peer, const ConfirmBody& question, Clocks clocks, Outlet& outlet);
  void take_answer(Peer& peer, const ConfirmBody& body, Outlet& outlet);
  void answer(Peer& peer, ReadIndex read_index, Outlet& outlet);

  SharedMandate& shared_;
  Mandate mandate_;
  QuorumHead quorum_ = {};
  std::vector<Peer> peers_;
  // The last round has succeeded, so reads wait for the next one instead of a ticket.
  bool is_proven_ = false;
  // The number of the newest round. A number is never reused, even when the quorum changes.
  uint64_t round_ = 0;
  std::optional<Round> open_;
  double ask_all_at_ms_ = 0;
  // The reads that the next round will confirm.
  Question waiting_ = {0, 0};
  bool has_questions_ = false;
  // The successful rounds and their read indexes, oldest first.
  std::vector<Confirmed> confirmed_;
  bool has_news_ = false;
};

}  // namespace apex::reader
