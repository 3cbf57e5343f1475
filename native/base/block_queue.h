// A FIFO of one connection's unsent bytes.
//
// A slow reader's queue can reach hundreds of megabytes. It is a list of blocks, so that an append
// never moves the queued bytes. An empty queue holds no memory.
#pragma once

#include <sys/uio.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <list>
#include <span>
#include <vector>

namespace apex::base {

class BlockQueue final {
 public:
  static constexpr size_t kBlockBytes = 256 * 1024;

  size_t size() const { return size_; }
  bool is_empty() const { return size_ == 0; }

  // The first bytes that are contiguous. The queue must not be empty.
  std::span<const uint8_t> front() const { return std::span(blocks_.front()).subspan(head_); }

  // Points `pieces` at the first blocks, and returns how many of them it has filled.
  size_t peek(std::span<iovec> pieces) {
    size_t count = 0;
    for (auto block = blocks_.begin(); block != blocks_.end() && count < pieces.size(); ++block) {
      const size_t from = count == 0 ? head_ : 0;
      pieces[count++] = {block->data() + from, block->size() - from};
    }
    return count;
  }

  void append(const uint8_t* bytes, size_t size) {
    while (size > 0) {
      // A new block's size follows that of the queue, so a short queue stays small.
      if (blocks_.empty() || blocks_.back().size() == blocks_.back().capacity()) {
        blocks_.emplace_back().reserve(std::min(size_ + size, kBlockBytes));
      }
      std::vector<uint8_t>& last = blocks_.back();
      const size_t part = std::min(size, last.capacity() - last.size());
      last.insert(last.end(), bytes, bytes + part);
      size_ += part;
      bytes += part;
      size -= part;
    }
  }

  // Removes the first `size` bytes, which the queue must have.
  void take(size_t size) {
    size_ -= size;
    head_ += size;
    while (!blocks_.empty() && head_ >= blocks_.front().size()) {
      head_ -= blocks_.front().size();
      blocks_.pop_front();
    }
  }

 private:
  std::list<std::vector<uint8_t>> blocks_;
  // The bytes of the first block that have been taken.
  size_t head_ = 0;
  size_t size_ = 0;
};

}  // namespace apex::base
