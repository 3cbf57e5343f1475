// File operations that continue after EINTR and after short reads and writes. An int result is 0 or
// errno.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "disk/operation.h"

namespace apex::disk {

// O_DIRECT wants offset, length and memory in multiples of this; so does the log (wal/flush.ts).
inline constexpr std::size_t kBlockBytes = 4096;

// Memory for O_DIRECT: aligned, and zero-filled at first.
class AlignedBuffer final {
 public:
  AlignedBuffer() = default;
  AlignedBuffer(const AlignedBuffer&) = delete;
  AlignedBuffer& operator=(const AlignedBuffer&) = delete;
  ~AlignedBuffer() { release(); }

  // Grows to at least `size` bytes, which discards the contents. False: out of memory.
  bool reserve(std::size_t size);
  std::uint8_t* data() const { return data_; }
  std::size_t size() const { return size_; }

 private:
  void release();
  std::uint8_t* data_ = nullptr;
  std::size_t size_ = 0;
};

// Whether an error says that the kernel has not begun a direct write with RWF_NOWAIT.
bool is_declined(int error);

bool is_lack_of_space(int error);

// The monotonic clock.
double now_seconds();

// Writes the parts back to back from `offset` on.
int write_parts(int fd, std::uint64_t offset, const std::vector<Part>& parts);

// Writes one range. `done` says how much was written when it fails.
int write_range(int fd, std::uint64_t offset, Part part, std::size_t& done);

// Fills `into` from `offset` on; `found` is less than `length` only at the end of the file.
int read_range(int fd, std::uint64_t offset, std::uint8_t* into, std::size_t length,
               std::size_t& found);

// Makes the file at least `end` bytes long, the new ones written as zeros. `extended` says whether
// anything was written.
int extend_with_zeros(int fd, std::uint64_t end, bool& extended);

// Whether the file can grow to `end` bytes. True if unknown: the writes then report the error.
bool has_space(int fd, std::uint64_t end);

// Syncs the file's data and the metadata needed to read it. Never retry it after a failure.
int sync_data(int fd);

// The size of a removed file that only `fd` keeps alive. 0 if it has another name, another
// descriptor may be open, or that is unknown.
std::uint64_t orphan_bytes(int fd);

// Frees a removed file's blocks in steps, with pauses for other writes. After an error the close
// frees the rest. On a file system that discards freed blocks, freeing a large file at once stalls
// the log's flushes for hundreds of milliseconds.
void shrink_gradually(int fd, std::uint64_t bytes, std::uint64_t step_bytes);

}  // namespace apex::disk
