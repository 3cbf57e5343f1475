// Gives a confirmer any sequence of reads, mandates and frames, intact or not. A model keeps the
// answers that each round has got, and knows which reads may run at which index.
#include <fuzzer/FuzzedDataProvider.h>

#include <map>
#include <set>

#include "reader/confirm_testing.h"

namespace {

using namespace apex::reader;
using namespace apex::reader::testing;

void require(bool holds) {
  if (!holds) __builtin_trap();
}

class Run final {
 public:
  Run(const uint8_t* data, size_t size) : input_(data, size) {
    voters_ = static_cast<uint8_t>(1 + below(5));
    is_leader_ = voters_ > 1;
    if (!is_leader_) voters_ = 2;
    new_quorum();
    while (input_.remaining_bytes() > 0) {
      act();
      confirmer_.step(clocks_, out_);
      check_output();
      check_reads();
    }
    // Once the last round has failed, every read has been confirmed or has asked for a ticket.
    publish(shared_, {});
    confirmer_.step(clocks_, out_);
    require(!confirmer_.is_busy() && out_.tickets.reads + shared_.own_reads == number_);
  }

 private:
  struct Round {
    uint64_t number;
    double index;
    std::set<uint8_t> voters;
  };

  uint8_t below(unsigned end) { return input_.ConsumeIntegral<uint8_t>() % end; }
  bool stands() const { return mandate_.quorum > 0 && clocks_.now_ms < mandate_.end_ms; }
  bool is_won(const Round& round) const { return round.voters.size() >= voters_ / 2U; }

  void new_quorum() {
    confirmer_.set_quorum(
        quorum_bytes({++quorums_, kBoot, kTerm, is_leader_, voters_ / 2U, 50}, voters_));
    mandate_.quorum = static_cast<double>(quorums_);
    mandate_.end_ms = clocks_.now_ms + 500;
    publish(shared_, mandate_);
  }

  void act() {
    const uint8_t kind = below(16);
    if (kind >= 9) return receive();
    if (kind >= 7) confirmer_.add({++number_, 1});
    if (kind == 6) clocks_.now_ms += below(60);
    if (kind == 5) mandate_.commit_index++;
    if (kind == 4) mandate_.may_ask = below(2);
    if (kind == 3) mandate_.quorum = 0;
    if (kind == 2) out_.unreachable = below(6);
    if (kind == 1) new_quorum();
    if (kind == 0) {
      const auto bytes = input_.ConsumeBytes<uint8_t>(below(160));
      Confirmer(shared_).set_quorum(bytes);
      decode_confirm(blank_frame(kSelf, 2), bytes);
    }
    publish(shared_, mandate_);
  }

  void receive() {
    const auto node = static_cast<uint8_t>(2 + below(6));
    const auto type = static_cast<ConfirmType>(below(4));
    const uint8_t flaw = below(12);
    const uint64_t round = flaw == 1 ? input_.ConsumeIntegral<uint64_t>() : round_;
    const ConfirmBody body = {kTerm + (flaw == 2), kBoot + (flaw == 3), round, below(20), 0, 1};
    ConfirmFrame frame = frame_from(node, type, body);
    if (flaw == 4) frame[below(kConfirmFrameBytes)] ^= 1 + below(255);
    const bool is_valid = stands() && flaw != 2 && flaw != 4 && round >> 53 == 0;
    require(!confirmer_.receive(node, frame, clocks_, out_) || is_valid);
    if (!is_valid) return;
    if (type == ConfirmType::question) asked_[node] = {round_, mandate_.commit_index};
    const bool counts = type == ConfirmType::answer && flaw != 3 && node <= voters_;
    if (!counts || !rounds_.contains(round) || is_won(rounds_[round])) return;
    rounds_[round].voters.insert(node);
    if (!is_leader_) rounds_[round].index = static_cast<double>(body.index);
  }

  void check_output() {
    for (const auto& [node, type, body] : out_.sent) {
      require(stands() && body.term == kTerm);
      if (type == ConfirmType::question) {
        round_ = body.round;
        rounds_.insert({round_, {number_, mandate_.commit_index, {}}});
      } else if (is_leader_) {
        const auto [last_round, commit_index] = asked_.at(node);
        require(static_cast<double>(body.index) >= commit_index);
        const bool is_pair = voters_ <= 3 && node <= voters_;
        require(is_pair || (round_ > last_round && is_won(rounds_[round_])));
      }
    }
    out_.sent.clear();
  }

  void check_reads() {
    const double applied = below(20);
    uint64_t allowed = 0;
    for (const auto& [id, round] : rounds_) {
      if (is_won(round) && round.index <= applied) allowed = round.number;
    }
    require(!confirmer_.stamp_for(allowed + 1, applied));
  }

  FuzzedDataProvider input_;
  SharedMandate shared_;
  Mandate mandate_ = {0, 0, 0, 1, 0, 1};
  Confirmer confirmer_{shared_};
  Recorder out_;
  Clocks clocks_ = {0, 0};
  uint8_t voters_ = 0;
  bool is_leader_ = false;
  uint64_t quorums_ = 0;
  uint64_t number_ = 0;
  uint64_t round_ = 0;
  std::map<uint64_t, Round> rounds_;
  // By node: our last round and our commit index when its question came.
  std::map<uint16_t, std::pair<uint64_t, double>> asked_;
};

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const Run run(data, size);
  return 0;
}
