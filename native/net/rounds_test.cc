// The poller of a follower confirms reads. The test plays its core and its leader, node 2.
#include "net/testing.h"
#include "reader/confirm_testing.h"
#include "reader/testing.h"

namespace {

using namespace apex::net;
using namespace apex::net::testing;
using namespace apex::reader::testing;
using apex::reader::ConfirmFrame;
using apex::reader::ConfirmType;
using apex::reader::kConfirmFrameBytes;

Bytes operator+(Bytes left, const Bytes& right) {
  for (const uint8_t byte : right) left.push_back(byte);
  return left;
}

Bytes of_leader(ConfirmType type, uint64_t round) {
  const ConfirmFrame frame = frame_from(2, type, {kTerm, kBoot, round, 10, 2000, 0});
  return {frame.begin(), frame.end()};
}

Bytes get(const std::string& key) { return bytes_in("*2\r\n$3\r\nGET\r\n$1\r\n" + key + "\r\n"); }

// The core comes first, so that it outlives the poller's thread.
struct HasCore {
  Core core;
};

// Its link leads to its own port, where the reader's frames arrive like a client's bytes.
struct Follower : HasCore, Bench {
  Follower() {
    core.put("k", "v");
    core.put("e", "v", 1000);
    core.publish(false);
    publish(core.shared.mandate, {1, 1e18, core.shared.wall_offset_ms, 10, 0, 1});
    poller->set_reader(std::make_shared<apex::reader::Reader>(core.shared));
    order(OrderKind::quorum, 0, quorum_bytes({1, kBoot, kTerm, 0, 1, 600'000}, 2));
    leader.say(peer_hello(2));
    client.say(get("k"));
    until([&] {
      return has(RecordKind::peer_opened, kLeader) && has(RecordKind::received, kClient);
    });
    lend(kClient, 0, terms_of(apex::reader::Wire::resp2));
    const uint64_t link = dial(port);
    until([&] { return has(RecordKind::link_up, link); });
    entrust(link, 2);
  }

  void await_frames(size_t frames) {
    until([&] { return bytes_of_size(kLinkEnd) >= frames * kConfirmFrameBytes; });
  }

  void expect_passed_on(const Bytes& bytes) {
    until([&] { return bytes_of(kLeader, RecordKind::peer_received).size() >= bytes.size(); });
    CHECK(bytes_of(kLeader, RecordKind::peer_received) == bytes);
  }

  // Returns once the poller has read the bytes.
  void hear(const Bytes& bytes) {
    leader.say(bytes);
    step(0);
    exchange();
  }

  static constexpr uint64_t kLeader = 1;
  static constexpr uint64_t kClient = 2;
  static constexpr uint64_t kLinkEnd = 3;
  uint16_t port = open();
  Caller leader{port};
  Caller client{port};
};

TEST("only an entrusted connection's questions are answered, also at a closed gate") {
  Follower follower;
  const Bytes question = of_leader(ConfirmType::question, 1);
  follower.core.close();
  follower.hear(question);
  follower.expect_passed_on(question);
  follower.entrust(Follower::kLeader, 2);
  follower.hear(question + peer_frame(80));
  follower.await_frames(1);
  follower.expect_passed_on(question + peer_frame(80));
  CHECK_EQUAL(follower.bytes_of_size(Follower::kLinkEnd), kConfirmFrameBytes);
}

TEST("other frames reach the driver whole and in order, wherever the stream is cut") {
  Follower follower;
  follower.entrust(Follower::kLeader, 2);
  const Bytes question = of_leader(ConfirmType::question, 1);
  const Bytes stream = question + peer_frame(144) + question + peer_frame(80);
  Bytes others;
  size_t answers = 0;
  for (auto cut = stream.begin() + 1; cut < stream.end() - 7; cut += 7) {
    follower.hear({stream.begin(), cut});
    follower.hear({cut, stream.end()});
    others = others + peer_frame(144) + peer_frame(80);
    follower.await_frames(answers += 2);
  }
  follower.expect_passed_on(others);
}

TEST("bytes inside a large frame, or after noise, are never taken for a question") {
  Bytes large = peer_frame(512 * 1024);
  large.resize(80);
  for (const Bytes& start : {large, bytes_in("noise")}) {
    Follower follower;
    follower.entrust(Follower::kLeader, 2);
    const Bytes question = of_leader(ConfirmType::question, 1);
    follower.hear(start + question);
    follower.hear(question);
    follower.expect_passed_on(start + question + question);
  }
}

TEST("a confirmed read waits for its index, and uses the leader's stamp") {
  Follower follower;
  follower.entrust(Follower::kLeader, 2);
  for (uint64_t round = 1; round <= 2; round++) {
    follower.client.say(get(round == 1 ? "k" : "e"));
    follower.await_frames(round);
    follower.hear(of_leader(ConfirmType::answer, round));
  }
  CHECK(follower.client.hear().empty());
  follower.core.close();
  follower.core.shared.applied_index = 10;
  CHECK(follower.core.publish(false));
  follower.until([&] { return follower.bytes_of(Follower::kClient) == get("k") + get("e"); });
  CHECK(follower.client.hear() == bytes_in("$1\r\nv\r\n"));
  CHECK_EQUAL(follower.count(RecordKind::reads_waiting, 0), 1);
}

}  // namespace

int main() { return apex::test::run(); }
