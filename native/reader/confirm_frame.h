// The frames with which readers confirm reads. docs/internals/formats/peer-frame.md has the layout.
//
// The core supplies a blank frame for each peer, with the cluster and both stores in its header.
// The reader only fills in the message.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

namespace apex::reader {

inline constexpr size_t kConfirmFrameBytes = 144;
using ConfirmFrame = std::array<uint8_t, kConfirmFrameBytes>;

enum class ConfirmType : uint8_t { question = 1, answer = 2 };

// src/node/direct/frames.ts describes the fields.
struct ConfirmBody {
  uint64_t term, boot, round, index, stamp, reads;
};

struct ConfirmMessage {
  ConfirmType type;
  ConfirmBody body;
};

uint16_t target_of(const ConfirmFrame& blank);
ConfirmFrame encode_confirm(const ConfirmFrame& blank, const ConfirmMessage& message);
// Returns null unless `frame` is an intact question or answer with the reverse address of `blank`.
std::optional<ConfirmMessage> decode_confirm(const ConfirmFrame& blank,
                                             std::span<const uint8_t> frame);

}  // namespace apex::reader
