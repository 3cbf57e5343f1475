// Parses replies in client frames (docs/internals/protocol/wire.md) from a stream split at any
// point.
//
//   u32 BE magic A9ECBD10 · command · flags · u16 sender · u32 BE payload bytes at 8 · u32 BE seq
//
// Payloads are skipped in place. Only their first bytes are kept, for the error code. A malformed
// frame fails the stream.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>

#include "load/reply.h"

namespace apex::load {

class FrameReplies final {
 public:
  // Calls `take(reply)` for each complete reply. False: the stream is invalid, or `take` said stop.
  template <typename Take>
  bool receive(const uint8_t* bytes, size_t size, Take&& take) {
    size_t at = 0;
    while (at < size) {
      if (payload_left_ == 0) {
        at += gather(bytes + at, size - at);
        if (used_ < kHeadBytes) return true;
        if (!begin_payload()) return false;
      }
      at += walk(bytes + at, size - at);
      if (payload_left_ > 0) return true;
      Reply reply = {};
      if (!finish(&reply) || !take(reply)) return false;
    }
    return true;
  }

 private:
  static constexpr size_t kHeadBytes = 16;
  static constexpr size_t kKeptBytes = 64;

  size_t gather(const uint8_t* bytes, size_t size);
  bool begin_payload();
  size_t walk(const uint8_t* bytes, size_t size);
  bool finish(Reply* reply);
  bool is_string() const;
  uint32_t u32_at(size_t at) const;

  // The header, followed by the start of the payload.
  std::array<uint8_t, kHeadBytes + kKeptBytes> kept_ = {};
  size_t used_ = 0;
  size_t payload_bytes_ = 0;
  size_t payload_left_ = 0;
  std::array<char, 16> unexpected_ = {};
};

}  // namespace apex::load
