#include "reader/confirm_frame.h"

#include <bit>
#include <cstring>

#include "base/crc32c.h"

namespace apex::reader {

namespace {

constexpr size_t kFlagsAt = 6;
constexpr size_t kSizeAt = 8;
constexpr size_t kFromAt = 16;
constexpr size_t kToAt = 18;
constexpr size_t kClusterAt = 24;
constexpr size_t kFromStoreAt = 40;
constexpr size_t kToStoreAt = 56;
constexpr size_t kIdBytes = 16;
constexpr size_t kHeaderCrcAt = 72;
constexpr size_t kMessageCrcAt = 76;
constexpr size_t kMessageAt = 80;
constexpr size_t kTypeAt = 85;
constexpr size_t kBodyAt = 96;
// A double holds every number of this many bits.
constexpr int kNumberBits = 53;

static_assert(std::endian::native == std::endian::little);
static_assert(kBodyAt + sizeof(ConfirmBody) == kConfirmFrameBytes);

template <typename Value>
Value value_at(const uint8_t* bytes) {
  Value value;
  std::memcpy(&value, bytes, sizeof value);
  return value;
}

uint32_t message_crc(const uint8_t* frame) {
  return base::crc32c(frame + kMessageAt, kConfirmFrameBytes - kMessageAt);
}

// Whether `frame` has the header of `blank` with sender and receiver swapped. The flags and the
// sender's feature level may differ.
bool is_reverse(const ConfirmFrame& blank, const uint8_t* frame) {
  const auto is_same = [&](size_t from, size_t until) {
    return std::memcmp(frame + from, &blank[from], until - from) == 0;
  };
  const auto is_swapped = [&](size_t one, size_t other, size_t size) {
    return std::memcmp(frame + one, &blank[other], size) == 0 &&
           std::memcmp(frame + other, &blank[one], size) == 0;
  };
  return is_same(kMessageAt, kTypeAt) && is_same(kTypeAt + 1, kBodyAt) && is_same(0, kFlagsAt) &&
         is_same(kSizeAt, kFromAt) && is_same(kClusterAt, kFromStoreAt) &&
         is_swapped(kFromAt, kToAt, 2) && is_swapped(kFromStoreAt, kToStoreAt, kIdBytes);
}

}  // namespace

uint16_t target_of(const ConfirmFrame& blank) { return value_at<uint16_t>(&blank[kToAt]); }

ConfirmFrame encode_confirm(const ConfirmFrame& blank, const ConfirmMessage& message) {
  ConfirmFrame frame = blank;
  frame[kTypeAt] = static_cast<uint8_t>(message.type);
  std::memcpy(&frame[kBodyAt], &message.body, sizeof message.body);
  const uint32_t crc = message_crc(frame.data());
  std::memcpy(&frame[kMessageCrcAt], &crc, sizeof crc);
  return frame;
}

std::optional<ConfirmMessage> decode_confirm(const ConfirmFrame& blank,
                                             std::span<const uint8_t> frame) {
  const uint8_t* bytes = frame.data();
  if (frame.size() != kConfirmFrameBytes || !is_reverse(blank, bytes)) return std::nullopt;
  if (value_at<uint32_t>(bytes + kHeaderCrcAt) != base::crc32c(bytes, kHeaderCrcAt) ||
      value_at<uint32_t>(bytes + kMessageCrcAt) != message_crc(bytes)) {
    return std::nullopt;
  }
  const auto type = static_cast<ConfirmType>(bytes[kTypeAt]);
  if (type != ConfirmType::question && type != ConfirmType::answer) return std::nullopt;
  const auto body = value_at<ConfirmBody>(bytes + kBodyAt);
  const uint64_t bits = body.term | body.boot | body.round | body.index | body.stamp | body.reads;
  if (bits >> kNumberBits != 0) return std::nullopt;
  return ConfirmMessage{type, body};
}

}  // namespace apex::reader
