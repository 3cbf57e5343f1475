// Finds the frame boundaries in one connection's bytes.
//
// It holds back a partial frame until the rest arrives, so that frames are delivered whole and in
// place. It rejects nothing. Invalid bytes and very large frames are delivered as they arrive. The
// TypeScript parser accepts bytes split at any point, and reports the errors.
//
//   client: u32 BE magic A9ECBD10 · command · flags · sender · u32 BE payload bytes at 8 · seq
//   peer:   u32 LE magic 525045A9 · version · kind · u16 · u32 LE total bytes at 8
#pragma once

#include <cstddef>
#include <cstdint>

namespace apex::net {

enum class Protocol : uint8_t { client, peer };

// Enough of either frame to know how long it is.
inline constexpr size_t kHeadBytes = 16;

struct DelimiterLimits {
  // A longer frame is not held back, but delivered in pieces.
  uint32_t held_bytes_max;
  // A longer payload (client) or frame (peer) is invalid.
  uint32_t frame_bytes_max;
};

class Delimiter final {
 public:
  Delimiter(Protocol protocol, DelimiterLimits limits) : limits_(limits), protocol_(protocol) {}

  // Returns how many of the next `size` bytes to deliver now. The caller passes the rest again when
  // more has arrived.
  size_t take(const uint8_t* bytes, size_t size);

  // The bytes needed, counted from the first held one, to deliver more. 0: nothing is held.
  size_t wanted_bytes() const { return wanted_; }

  // The stream is no longer valid frames, so all bytes are delivered.
  bool is_raw() const { return is_raw_; }

  // Whether the next bytes that `take` gets should start a frame.
  bool is_between_frames() const { return !is_raw_ && passing_ == 0; }
  // The size of the frame that starts at `bytes`. 0: it is invalid or incomplete.
  size_t whole_frame_bytes(const uint8_t* bytes, size_t size) const;

 private:
  size_t frame_bytes(const uint8_t* head) const;

  DelimiterLimits limits_;
  // The remaining bytes of a frame that is delivered in pieces.
  uint64_t passing_ = 0;
  uint32_t wanted_ = 0;
  Protocol protocol_;
  bool is_raw_ = false;
};

// A peer's greeting: a HELLO of role PEER in a supported version.
struct Hello {
  bool is_peer;
  uint16_t node;
  size_t bytes;
  bool is_express;
};

// `frame` is the start of a stream. `is_peer` is true only for a complete peer greeting.
Hello read_hello(const uint8_t* frame, size_t size, uint8_t peer_version);

}  // namespace apex::net
