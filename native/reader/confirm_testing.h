// Test fixtures: the core's side of a mandate, and the frames of other nodes' readers.
#pragma once

#include <algorithm>
#include <cstring>
#include <vector>

#include "base/crc32c.h"
#include "reader/confirmer.h"

namespace apex::reader::testing {

inline constexpr uint8_t kSelf = 1;
inline constexpr uint64_t kTerm = 7;
inline constexpr uint64_t kBoot = 99;

inline void seal_header(ConfirmFrame& frame) {
  const uint32_t crc = base::crc32c(frame.data(), 72);
  std::memcpy(&frame[72], &crc, sizeof crc);
}

// Each byte of a store's id is the id of its node.
inline ConfirmFrame blank_frame(uint8_t source, uint8_t target) {
  ConfirmFrame frame = {0xa9, 0x50, 0x45, 0x52, 1, 1, 2, 0, kConfirmFrameBytes, 0, 0, 0, 1};
  frame[16] = source;
  frame[18] = target;
  std::fill_n(&frame[24], 16, uint8_t{0xc1});
  std::fill_n(&frame[40], 16, source);
  std::fill_n(&frame[56], 16, target);
  frame[80] = 64;
  frame[84] = 16;
  seal_header(frame);
  return frame;
}

inline ConfirmFrame frame_from(uint8_t node, ConfirmType type, const ConfirmBody& body) {
  return encode_confirm(blank_frame(node, kSelf), {type, body});
}

// The peers are the nodes from 2 on. Those up to `last_voter` vote, and a leader has one learner.
inline std::vector<uint8_t> quorum_bytes(const QuorumHead& head, uint8_t last_voter) {
  std::vector<uint8_t> bytes(sizeof head);
  std::memcpy(bytes.data(), &head, sizeof head);
  for (uint8_t node = 2; node <= last_voter + head.is_leader; node++) {
    bytes.push_back(node <= last_voter ? 1 : 0);
    for (const uint8_t byte : blank_frame(kSelf, node)) bytes.push_back(byte);
  }
  return bytes;
}

inline void publish(SharedMandate& shared, const Mandate& mandate) {
  auto& slot = shared.slots[(shared.version + 1) % 2];
  slot.quorum = mandate.quorum;
  slot.end_ms = mandate.end_ms;
  slot.wall_offset_ms = mandate.wall_offset_ms;
  slot.commit_index = mandate.commit_index;
  slot.stamp_offset = mandate.stamp_offset;
  slot.may_ask = mandate.may_ask;
  shared.version++;
}

// Keeps all that a confirmer puts out.
struct Recorder final : Outlet {
  struct Sent {
    uint16_t node;
    ConfirmType type;
    ConfirmBody body;
  };

  bool send_confirm(uint16_t node, const ConfirmFrame& frame) override {
    if (node == unreachable) return false;
    const auto message = decode_confirm(blank_frame(static_cast<uint8_t>(node), kSelf), frame);
    if (!message) __builtin_trap();
    sent.push_back({node, message->type, message->body});
    return true;
  }
  void want_commit(uint16_t node) override { commits.push_back(node); }
  void want_ticket(Question question) override {
    tickets = {question.number, tickets.reads + question.reads};
  }

  uint16_t unreachable = 0;
  std::vector<Sent> sent;
  std::vector<uint16_t> commits;
  Question tickets = {0, 0};
};

}  // namespace apex::reader::testing
