// Fuzzes the load generator's reply parsers. However a stream is split, it must give the same
// replies, and fail at the same point or not at all.
//
// Input: one option byte (client frames or RESP), then the stream. The first byte of each piece
// sets its length.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <vector>

#include "load/frame_replies.h"
#include "load/resp_replies.h"

namespace {

using apex::load::Answer;
using apex::load::FrameReplies;
using apex::load::Reply;
using apex::load::RespReplies;

// What is kept of a line or a payload; no code is longer.
constexpr size_t kCodeBytesMax = 64;

void must(bool condition) {
  if (!condition) std::abort();
}

struct Seen {
  Answer answer;
  std::string code;
  uint32_t seq;
  bool operator==(const Seen&) const = default;
};

struct Parsed {
  std::vector<Seen> replies;
  bool is_valid = true;
  bool operator==(const Parsed&) const = default;
};

template <typename Replies>
Parsed feed(const uint8_t* stream, size_t size, bool is_cut) {
  Parsed parsed;
  Replies parser;
  const auto take = [&parsed](const Reply& reply) {
    must(reply.code.size() <= kCodeBytesMax);
    must(reply.answer == Answer::refused || reply.code.empty());
    // A code is one word, except for an unexpected reply, which is named by its number.
    must(!reply.code.contains(' ') || reply.code.starts_with("reply "));
    parsed.replies.push_back({reply.answer, std::string(reply.code), reply.seq});
    return true;
  };
  for (size_t at = 0; at < size && parsed.is_valid;) {
    const size_t wanted = is_cut ? size_t{1} + stream[at] : size;
    const size_t piece = size - at < wanted ? size - at : wanted;
    // An exact-size copy, so that ASan detects an overread.
    const std::vector<uint8_t> bytes(stream + at, stream + at + piece);
    parsed.is_valid = parser.receive(bytes.data(), bytes.size(), take);
    at += piece;
  }
  return parsed;
}

template <typename Replies>
void holds_however_cut(const uint8_t* stream, size_t size) {
  must(feed<Replies>(stream, size, false) == feed<Replies>(stream, size, true));
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer gives the name.
extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0) return 0;
  if ((data[0] & 1) == 0) {
    holds_however_cut<FrameReplies>(data + 1, size - 1);
  } else {
    holds_however_cut<RespReplies>(data + 1, size - 1);
  }
  return 0;
}
