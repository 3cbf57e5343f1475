#include "disk/file_io.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <climits>
#include <csignal>
#include <thread>

namespace apex::disk {
namespace {

// Zeros are written, not just reserved: an unwritten extent costs a journal entry per flush.
constexpr std::size_t kZeroBytes = std::size_t{1} << 20;
alignas(kBlockBytes) const std::uint8_t kZeros[kZeroBytes] = {};

// A write that returns 0 without an error would otherwise be retried forever.
constexpr int kNoProgress = EIO;

constexpr std::chrono::milliseconds kShrinkPause{2};

}  // namespace

bool AlignedBuffer::reserve(std::size_t size) {
  if (size <= size_) return true;
  release();
  const std::size_t rounded = (size + kBlockBytes - 1) / kBlockBytes * kBlockBytes;
  void* const memory =
      ::mmap(nullptr, rounded, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (memory == MAP_FAILED) return false;
  data_ = static_cast<std::uint8_t*>(memory);
  size_ = rounded;
  return true;
}

void AlignedBuffer::release() {
  if (data_ != nullptr) ::munmap(data_, size_);
  data_ = nullptr;
  size_ = 0;
}

bool is_declined(int error) {
  return error == EAGAIN || error == EINTR || error == EINVAL || error == EOPNOTSUPP;
}

bool is_lack_of_space(int error) { return error == ENOSPC || error == EDQUOT; }

double now_seconds() {
  const auto now = std::chrono::steady_clock::now().time_since_epoch();
  return std::chrono::duration<double>(now).count();
}

int write_parts(int fd, std::uint64_t offset, const std::vector<Part>& parts) {
  std::vector<iovec> rest;
  rest.reserve(parts.size());
  for (const Part& part : parts) {
    // writev only reads through the pointer, but iovec is not const.
    auto* const data = const_cast<std::uint8_t*>(part.data);  // NOLINT
    if (part.size > 0) rest.push_back({data, part.size});
  }
  std::size_t first = 0;
  while (first < rest.size()) {
    const int count = static_cast<int>(std::min<std::size_t>(rest.size() - first, IOV_MAX));
    const ssize_t written = ::pwritev(fd, rest.data() + first, count, static_cast<off_t>(offset));
    if (written < 0 && errno == EINTR) continue;
    if (written < 0) return errno;
    if (written == 0) return kNoProgress;
    offset += static_cast<std::uint64_t>(written);
    auto left = static_cast<std::size_t>(written);
    while (first < rest.size() && rest[first].iov_len <= left) left -= rest[first++].iov_len;
    if (left > 0) {
      rest[first].iov_base = static_cast<std::uint8_t*>(rest[first].iov_base) + left;
      rest[first].iov_len -= left;
    }
  }
  return 0;
}

int write_range(int fd, std::uint64_t offset, Part part, std::size_t& done) {
  done = 0;
  while (done < part.size) {
    const ssize_t written =
        ::pwrite(fd, part.data + done, part.size - done, static_cast<off_t>(offset + done));
    if (written < 0 && errno == EINTR) continue;
    if (written < 0) return errno;
    if (written == 0) return kNoProgress;
    done += static_cast<std::size_t>(written);
  }
  return 0;
}

int read_range(int fd, std::uint64_t offset, std::uint8_t* into, std::size_t length,
               std::size_t& found) {
  found = 0;
  while (found < length) {
    const ssize_t count =
        ::pread(fd, into + found, length - found, static_cast<off_t>(offset + found));
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return errno;
    if (count == 0) break;
    found += static_cast<std::size_t>(count);
  }
  return 0;
}

int extend_with_zeros(int fd, std::uint64_t end, bool& extended) {
  extended = false;
  struct stat status {};
  if (::fstat(fd, &status) != 0) return errno;
  auto size = static_cast<std::uint64_t>(status.st_size);
  while (size < end) {
    extended = true;
    const Part zeros{kZeros,
                     static_cast<std::size_t>(std::min<std::uint64_t>(kZeroBytes, end - size))};
    std::size_t done = 0;
    const int error = write_range(fd, size, zeros, done);
    if (error != 0) return error;
    size += zeros.size;
  }
  return 0;
}

bool has_space(int fd, std::uint64_t end) {
  struct stat status {};
  struct statvfs disk {};
  if (::fstat(fd, &status) != 0 || ::fstatvfs(fd, &disk) != 0) return true;
  const auto size = static_cast<std::uint64_t>(status.st_size);
  return end <= size || end - size <= static_cast<std::uint64_t>(disk.f_bavail) * disk.f_frsize;
}

int sync_data(int fd) {
  int result = 0;
  // EINTR says that nothing was tried, not that something failed.
  while ((result = ::fdatasync(fd)) != 0 && errno == EINTR) {
  }
  return result == 0 ? 0 : errno;
}

std::uint64_t orphan_bytes(int fd) {
  struct stat status {};
  if (::fstat(fd, &status) != 0 || status.st_nlink != 0) return 0;
  // The kernel grants a write lease only to a file's single descriptor. It reports a broken lease
  // with a signal, so choose one that is ignored by default.
  if (::fcntl(fd, F_SETSIG, SIGURG) != 0 || ::fcntl(fd, F_SETLEASE, F_WRLCK) != 0) return 0;
  (void)::fcntl(fd, F_SETLEASE, F_UNLCK);
  return static_cast<std::uint64_t>(status.st_size);
}

void shrink_gradually(int fd, std::uint64_t bytes, std::uint64_t step_bytes) {
  while (bytes > step_bytes) {
    bytes -= step_bytes;
    // A file system with a journal frees the blocks at its commit, which the sync forces.
    if (::ftruncate(fd, static_cast<off_t>(bytes)) != 0 || sync_data(fd) != 0) return;
    std::this_thread::sleep_for(kShrinkPause);
  }
}

}  // namespace apex::disk
