#include "base/block_queue.h"

#include <random>

#include "test/check.h"

using apex::base::BlockQueue;

namespace {

uint8_t byte_at(size_t position) { return static_cast<uint8_t>(position % 251); }

}  // namespace

TEST("bytes leave in their order, whatever the sizes of the appends and takes") {
  std::mt19937 random(1);
  const auto any_size = [&]() -> size_t {
    const size_t bound = size_t{1} << (random() % 21);
    return random() % bound;
  };
  BlockQueue queue;
  size_t appended = 0;
  size_t taken = 0;
  for (int round = 0; round < 300; round++) {
    std::vector<uint8_t> bytes(any_size());
    for (uint8_t& byte : bytes) byte = byte_at(appended++);
    queue.append(bytes.data(), bytes.size());
    iovec pieces[3];
    const size_t count = queue.peek(pieces);
    size_t position = taken;
    size_t wrong = 0;
    for (const iovec& piece : std::span(pieces, count)) {
      for (const uint8_t byte : std::span(static_cast<uint8_t*>(piece.iov_base), piece.iov_len)) {
        if (byte != byte_at(position++)) wrong++;
      }
    }
    CHECK_EQUAL(wrong, size_t{0});
    CHECK(count == std::size(pieces) || position == appended);
    const size_t size = std::min(2 * any_size(), queue.size());
    queue.take(size);
    taken += size;
    CHECK_EQUAL(queue.size(), appended - taken);
    CHECK(queue.is_empty() || queue.front()[0] == byte_at(taken));
  }
}

TEST("an append does not move the queued bytes") {
  const std::vector<uint8_t> bytes(3 * BlockQueue::kBlockBytes);
  BlockQueue queue;
  queue.append(bytes.data(), bytes.size());
  queue.take(bytes.size() - 10);
  const uint8_t* const first = queue.front().data();
  for (int round = 0; round < 10; round++) queue.append(bytes.data(), bytes.size());
  CHECK(queue.front().data() == first);
}

int main() { return apex::test::run(); }
