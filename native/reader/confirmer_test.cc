// The rules of src/ports/mandate.ts. The test plays the core, the clocks and the other nodes.
#include <thread>

#include "reader/confirm_testing.h"
#include "test/check.h"

namespace {

using namespace apex::reader;
using namespace apex::reader::testing;

constexpr uint8_t kFollower = 0;

// The leader of so many voters, or a follower of node 2. Its first round has succeeded.
struct Node {
  explicit Node(uint8_t voters) {
    const bool is_leader = voters != kFollower;
    const uint64_t needed = is_leader ? voters / 2U : 1;
    confirmer.set_quorum(
        quorum_bytes({1, kBoot, kTerm, is_leader, needed, 50}, is_leader ? voters : 2));
    publish(shared, mandate);
    read();
    CHECK_EQUAL(out.tickets.reads, 1);
    for (uint8_t node = 2; node < 2 + needed; node++) answer(node, 1);
    out = {};
    clocks.now_ms = 100;
  }

  uint64_t read() {
    confirmer.add({++number, 1});
    pass(0);
    return number;
  }

  void pass(double ms) {
    clocks.now_ms += ms;
    confirmer.step(clocks, out);
  }

  bool hear(uint8_t node, const ConfirmFrame& frame) {
    const bool is_taken = confirmer.receive(node, frame, clocks, out);
    pass(0);
    return is_taken;
  }

  bool answer(uint8_t node, uint64_t round, uint64_t index = 10) {
    return hear(node, frame_from(node, ConfirmType::answer, {kTerm, kBoot, round, index, 555, 0}));
  }

  bool ask(uint8_t node, uint64_t known = 10, uint64_t term = kTerm) {
    return hear(node, frame_from(node, ConfirmType::question, {term, 5, 6, known, 0, 3}));
  }

  void commit(double index) {
    mandate.commit_index = index;
    publish(shared, mandate);
  }

  bool may_run(uint64_t one, double applied = 1000) {
    return confirmer.stamp_for(one, applied).has_value();
  }

  SharedMandate shared;
  Mandate mandate = {1, 500, 0, 10, 9000, 1};
  Confirmer confirmer{shared};
  Recorder out;
  Clocks clocks = {0, 0};
  uint64_t number = 0;
};

TEST("a round serves the reads before it, once the index of its start is applied") {
  Node node(3);
  const uint64_t early = node.read();
  node.commit(11);
  const uint64_t late = node.read();
  CHECK(!node.may_run(early));
  node.answer(3, 2);
  CHECK(!node.may_run(early, 9) && !node.may_run(late));
  node.answer(3, 3);
  CHECK(node.confirmer.stamp_for(early, 10) == 9100);
  CHECK(!node.may_run(late, 10) && node.may_run(late, 11));
  CHECK(node.out.tickets.reads == 0 && node.shared.own_reads == 2);
}

TEST("a follower takes the leader's index and stamp") {
  Node node(kFollower);
  const uint64_t read = node.read();
  node.answer(2, 2, 20);
  CHECK(!node.may_run(read, 19));
  CHECK(node.confirmer.stamp_for(read, 20) == 555);
}

TEST("a repeated answer, a learner, and another round, boot or term do not count") {
  Node node(5);
  const uint64_t read = node.read();
  for (const int from : {2, 2, 6}) node.answer(static_cast<uint8_t>(from), 2);
  node.answer(3, 1);
  node.answer(3, 3);
  node.hear(3, frame_from(3, ConfirmType::answer, {kTerm, kBoot + 1, 2, 0, 0, 0}));
  node.hear(3, frame_from(3, ConfirmType::answer, {kTerm + 1, kBoot, 2, 0, 0, 0}));
  CHECK(!node.may_run(read));
  node.answer(3, 2);
  CHECK(node.may_run(read));
}

TEST("a damaged frame, or one of another node, store or cluster, is the core's") {
  Node node(3);
  const ConfirmFrame good = frame_from(2, ConfirmType::question, {kTerm, 1, 1, 0, 0, 0});
  for (size_t at = 0; at < good.size(); at++) {
    ConfirmFrame frame = good;
    frame[at] ^= 1;
    CHECK(!node.hear(2, frame));
    seal_header(frame);
    if ((at >= 16 && at < 20) || (at >= 24 && at < 72)) CHECK(!node.hear(2, frame));
  }
  CHECK(!node.hear(3, good) && node.out.sent.empty());
  CHECK(node.hear(2, good));
}

TEST("without a mandate nothing is sent or confirmed, and the open round's reads get tickets") {
  for (const Mandate& ended : {Mandate{0, 500}, {2, 500}, {1, 100}, {1, 500, 6}}) {
    Node node(kFollower);
    CHECK(node.ask(2) && !node.ask(2, 10, kTerm - 1) && !node.ask(2, 10, kTerm + 1));
    const uint64_t read = node.read();
    publish(node.shared, ended);
    CHECK(!node.answer(2, 2) && !node.ask(2) && !node.may_run(read));
    node.read();
    CHECK(node.out.sent.size() == 2 && node.out.tickets.reads == 2);
  }
}

TEST("a reader that may not ask still answers") {
  Node node(kFollower);
  node.mandate.may_ask = 0;
  publish(node.shared, node.mandate);
  node.read();
  CHECK(node.out.sent.empty() && node.out.tickets.reads == 1);
  CHECK(node.ask(2) && node.out.sent.size() == 1);
}

TEST("a leader of three answers a voter at once, and has its core tell each commit once") {
  Node node(3);
  node.ask(2);
  CHECK(node.out.commits.empty());
  node.commit(11);
  for (int n = 0; n < 2; n++) node.ask(2);
  const ConfirmBody body = node.out.sent.at(2).body;
  CHECK(body.boot == 5 && body.round == 6 && body.index == 11 && body.stamp == 9100);
  CHECK(node.out.commits.size() == 1 && node.shared.follower_reads == 9);
  node.ask(4);
  CHECK(node.out.sent.back().type == ConfirmType::question);
}

TEST("a leader of five answers after a round that began after the question") {
  Node node(5);
  node.read();
  node.commit(11);
  node.ask(4);
  node.answer(2, 2);
  node.answer(3, 2);
  node.answer(2, 3);
  for (const auto& sent : node.out.sent) CHECK(sent.type == ConfirmType::question);
  node.answer(3, 3);
  const auto last = node.out.sent.back();
  CHECK(last.node == 4 && last.type == ConfirmType::answer && last.body.index == 11);
}

TEST("a busy leader asks the quickest voter, and the other if that is slow or unreachable") {
  Node node(3);
  node.read();
  node.answer(3, 2);
  node.out = {};
  node.read();
  CHECK(node.out.sent.size() == 1 && node.out.sent[0].node == 3);
  node.pass(1);
  node.answer(2, 3);
  CHECK(node.may_run(node.number));
  node.out.unreachable = 2;
  node.read();
  node.answer(3, 4);
  CHECK(node.may_run(node.number));
}

TEST("after a failed round, reads ask for tickets at once until a round succeeds") {
  Node node(kFollower);
  node.read();
  node.pass(50);
  CHECK_EQUAL(node.out.tickets.reads, 1);
  node.read();
  node.answer(2, 3);
  node.read();
  CHECK_EQUAL(node.out.tickets.reads, 2);
  node.answer(2, 4);
  node.out.unreachable = 2;
  node.read();
  CHECK(node.out.tickets.number == node.number && !node.confirmer.is_busy());
}

TEST("no read runs early when a table lags behind many rounds") {
  Node node(kFollower);
  for (uint64_t round = 2; round <= 100; round++) node.answer(2, node.read(), round);
  CHECK(node.may_run(2, 2));
  for (uint64_t read = 3; read <= 100; read++) {
    CHECK(!node.may_run(read, static_cast<double>(read - 1)));
  }
  CHECK(node.may_run(100, 100));
}

TEST("another thread sees whole mandates, in their order") {
  constexpr int kLast = 50'000;
  SharedMandate shared;
  std::thread core([&] {
    for (int count = 1; count <= kLast; count++) {
      const double n = count;
      publish(shared, {n, n, n, n, n, n});
    }
  });
  for (Mandate last; last.quorum < kLast;) {
    const Mandate next = shared.load();
    CHECK(next.quorum >= last.quorum && next.commit_index == next.quorum);
    CHECK_EQUAL(next.may_ask, next.quorum);
    last = next;
  }
  core.join();
}

}  // namespace

int main() { return apex::test::run(); }
