#include "disk/performer.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <memory>

namespace apex::disk {
namespace {

constexpr std::size_t kHandlesMax = 64;
// A direct write up to this size uses its thread's own staging buffer, and may go through AIO.
constexpr std::size_t kSmallBytesMax = std::size_t{64} << 10;
// Larger ones share one buffer of this size. They save the CPU that the page cache would take.
constexpr std::size_t kDirectBytesMax = std::size_t{4} << 20;
// Zeros written to a new segment between two syncs. One sync for the whole segment would delay
// other durable writes.
constexpr std::uint64_t kUnsyncedZeroBytes = std::uint64_t{1} << 20;
// AIO declines a write over cached pages. This many bytes of them are then dropped ahead of it.
constexpr off_t kUncachedBytes = off_t{2} << 20;
// The chunk size of a direct read.
constexpr std::size_t kReadBytes = std::size_t{1} << 20;
// A removed file is freed in steps of this size, or of this fraction if it is very large.
constexpr std::uint64_t kShrinkBytes = std::uint64_t{2} << 20;
constexpr std::uint64_t kShrinkStepsMax = 256;

// Gives a handle back when its user is done.
class Use final {
 public:
  explicit Use(Files& files) : files_(files) {}
  Use(const Use&) = delete;
  Use& operator=(const Use&) = delete;
  ~Use() {
    if (handle != nullptr) files_.give_back(handle);
  }
  Handle* handle = nullptr;

 private:
  Files& files_;
};

bool is_aligned(std::uint64_t number) { return number % kBlockBytes == 0; }

bool is_small(const Operation& operation) { return operation.part_bytes() <= kSmallBytesMax; }

bool may_write_directly(const Operation& operation, const Handle& handle) {
  const std::size_t size = operation.part_bytes();
  if (!handle.is_clean || size == 0 || size > kDirectBytesMax) return false;
  return is_aligned(size) && is_aligned(operation.offset);
}

// False: out of memory.
bool stage(const Operation& operation, AlignedBuffer& staging) {
  if (!staging.reserve(is_small(operation) ? kSmallBytesMax : kDirectBytesMax)) return false;
  std::uint8_t* at = staging.data();
  for (const Part& part : operation.parts) {
    if (part.size > 0) std::memcpy(at, part.data, part.size);
    at += part.size;
  }
  return true;
}

bool promises_durability(const Operation& operation) {
  switch (operation.kind) {
    case Kind::kWrite:
      return operation.sync;
    case Kind::kSync:
    case Kind::kSyncDirectory:
      return true;
    default:
      return false;
  }
}

}  // namespace

Performer::Performer(std::string directory, std::string hidden_file)
    : hidden_file_(std::move(hidden_file)), files_(std::move(directory), kHandlesMax) {}

void Performer::perform(Operation& operation, AlignedBuffer& staging) {
  if (promises_durability(operation) && has_failed_sync_.load(std::memory_order_acquire)) {
    operation.outcome = {EIO, Call::kSyncBefore};
    return;
  }
  operation.outcome = dispatch(operation, staging);
}

Outcome Performer::dispatch(Operation& operation, AlignedBuffer& staging) {
  switch (operation.kind) {
    case Kind::kCreate:
      return create(operation);
    case Kind::kWrite:
      return write(operation, staging);
    case Kind::kRead:
      return read(operation, staging);
    case Kind::kSync:
      return sync(operation);
    case Kind::kRename:
      return files_.rename(operation.file, operation.target);
    case Kind::kRemove:
      return remove(operation);
    case Kind::kSyncDirectory:
      return sync_directory();
    case Kind::kList:
      return list(operation);
  }
  return {EINVAL, Call::kNone};
}

Outcome Performer::create(const Operation& operation) {
  Use use(files_);
  if (const Outcome opened = files_.take(operation.file, true, use.handle); opened.failed()) {
    return opened;
  }
  // All or nothing: filling the disk with zeros would leave no space for other writers.
  if (!has_space(use.handle->fd.get(), operation.bytes)) return {ENOSPC, Call::kWrite};
  for (std::uint64_t end = 0; end < operation.bytes;) {
    end = std::min(end + kUnsyncedZeroBytes, operation.bytes);
    bool extended = false;
    const int error = extend_with_zeros(use.handle->fd.get(), end, extended);
    if (extended) use.handle->is_clean = false;
    if (error != 0) return {error, Call::kWrite};
    if (!extended) continue;
    if (const int unsynced = sync_data(use.handle->fd.get()); unsynced != 0) {
      return sync_failed(unsynced);
    }
  }
  return {};
}

Outcome Performer::write(Operation& operation, AlignedBuffer& staging) {
  Use use(files_);
  if (const Outcome opened = files_.take(operation.file, false, use.handle); opened.failed()) {
    return opened;
  }
  if (operation.sync) return write_durably(operation, *use.handle, staging);
  use.handle->is_clean = false;
  const int error = write_parts(use.handle->fd.get(), operation.offset, operation.parts);
  return {error, error == 0 ? Call::kNone : Call::kWrite};
}

Outcome Performer::write_durably(Operation& operation, Handle& handle, AlignedBuffer& staging) {
  Outcome outcome;
  if (is_small(operation)) {
    if (write_directly(operation, handle, staging, outcome)) return outcome;
  } else if (const std::unique_lock lock(large_mutex_, std::try_to_lock); lock.owns_lock()) {
    if (write_directly(operation, handle, large_staging_, outcome)) return outcome;
  }
  handle.is_clean = false;
  const int error = write_parts(handle.fd.get(), operation.offset, operation.parts);
  if (error != 0) return {error, Call::kWrite};
  return sync_handle(operation, handle);
}

bool Performer::write_directly(Operation& operation, Handle& handle, AlignedBuffer& staging,
                               Outcome& outcome) {
  if (!may_write_directly(operation, handle)) return false;
  if (!open_directly(handle) || !stage(operation, staging)) return false;
  if (operation.would_have_waited) {
    const auto offset = static_cast<off_t>(operation.offset);
    ::posix_fadvise(handle.fd.get(), offset, kUncachedBytes, POSIX_FADV_DONTNEED);
  }
  const std::size_t size = operation.part_bytes();
  const double begun = now_seconds();
  std::size_t done = 0;
  const int error =
      write_range(handle.direct.get(), operation.offset, {staging.data(), size}, done);
  if (error == 0) {
    operation.sync_seconds = now_seconds() - begun;
    direct_writes_.fetch_add(1, std::memory_order_relaxed);
    return true;
  }
  // A direct write cannot resume within a block, so the buffered path writes everything again.
  if (error == EINVAL) {
    if (done == 0) has_direct_.store(false, std::memory_order_relaxed);
    return false;
  }
  // Lack of space is detected before anything is written, so it is not a failed sync.
  outcome = is_lack_of_space(error) ? Outcome{error, Call::kWrite} : sync_failed(error);
  return true;
}

Handle* Performer::begin_direct(const Operation& operation, AlignedBuffer& staging) {
  if (has_failed_sync_.load(std::memory_order_acquire)) return nullptr;
  if (!has_direct() || !is_small(operation)) return nullptr;
  Handle* const handle = files_.take_open(operation.file);
  if (handle == nullptr) return nullptr;
  const bool is_possible = handle->direct.is_open() && may_write_directly(operation, *handle);
  if (is_possible && stage(operation, staging)) return handle;
  files_.give_back(handle);
  return nullptr;
}

bool Performer::end_direct(Operation& operation, Handle* handle, std::int64_t result) {
  // Rule 4: a dirty handle sends the next durable write down the buffered path.
  if (result < 0 && !is_declined(static_cast<int>(-result))) handle->is_clean = false;
  files_.give_back(handle);
  operation.would_have_waited = result == -EAGAIN;
  if (result != static_cast<std::int64_t>(operation.part_bytes())) return false;
  direct_writes_.fetch_add(1, std::memory_order_relaxed);
  return true;
}

bool Performer::open_directly(Handle& handle) {
  if (!has_direct()) return false;
  if (handle.direct.is_open()) return true;
  const std::string path = files_.path_of(handle.name);
  handle.direct = base::UniqueFd(::open(path.c_str(), O_RDWR | O_CLOEXEC | O_DIRECT | O_DSYNC));
  if (handle.direct.is_open()) return true;
  if (errno == EINVAL) has_direct_.store(false, std::memory_order_relaxed);
  return false;
}

Outcome Performer::read(Operation& operation, AlignedBuffer& staging) {
  Outcome outcome;
  if (operation.fresh && read_past_cache(operation, staging, outcome)) return outcome;
  Use use(files_);
  if (const Outcome opened = files_.take(operation.file, false, use.handle); opened.failed()) {
    return opened;
  }
  const int error = read_range(use.handle->fd.get(), operation.offset, operation.into,
                               operation.length, operation.found_bytes);
  return {error, error == 0 ? Call::kNone : Call::kRead};
}

// Rounds offset and length out to blocks. On EINVAL the caller falls back to a buffered read, whose
// data may be newer than the disk's, but never older.
bool Performer::read_past_cache(Operation& operation, AlignedBuffer& staging, Outcome& outcome) {
  const std::string path = files_.path_of(operation.file);
  const base::UniqueFd fd(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_DIRECT));
  if (!fd.is_open()) {
    outcome = {errno, Call::kOpen};
    return outcome.error != EINVAL;
  }
  std::uint64_t at = operation.offset / kBlockBytes * kBlockBytes;
  std::size_t skip = operation.offset - at;
  operation.found_bytes = 0;
  if (!staging.reserve(kReadBytes)) {
    outcome = {ENOMEM, Call::kRead};
    return true;
  }
  // Some files are read through the cache despite O_DIRECT: ext4 with data=journal, compressed ones
  // on btrfs. A failed sync leaves clean pages, and this drops them.
  ::posix_fadvise(fd.get(), 0, 0, POSIX_FADV_DONTNEED);
  while (operation.found_bytes < operation.length) {
    const std::size_t left = skip + operation.length - operation.found_bytes;
    const std::size_t rounded = (left + kBlockBytes - 1) / kBlockBytes * kBlockBytes;
    const std::size_t size = rounded < kReadBytes ? rounded : kReadBytes;
    // btrfs reads through the cache, without an error, into memory that is not paged in.
    std::memset(staging.data(), 0, size);
    std::size_t found = 0;
    const int error = read_range(fd.get(), at, staging.data(), size, found);
    // After the file's last, partial block there is nothing aligned left to read.
    if (error == EINVAL && found == 0) return false;
    if (error != 0 && error != EINVAL) {
      outcome = {error, Call::kRead};
      return true;
    }
    if (found <= skip) return true;
    const std::size_t useful = (found < left ? found : left) - skip;
    std::memcpy(operation.into + operation.found_bytes, staging.data() + skip, useful);
    operation.found_bytes += useful;
    if (found < size) return true;
    at += size;
    skip = 0;
  }
  return true;
}

Outcome Performer::sync(Operation& operation) {
  Use use(files_);
  if (const Outcome opened = files_.take(operation.file, false, use.handle); opened.failed()) {
    return opened;
  }
  return sync_handle(operation, *use.handle);
}

Outcome Performer::sync_handle(Operation& operation, Handle& handle) {
  const double begun = now_seconds();
  const int error = sync_data(handle.fd.get());
  if (error != 0) return sync_failed(error);
  operation.sync_seconds = now_seconds() - begun;
  handle.is_clean = true;
  return {};
}

// Freeing a large file at once can stall the log's flushes for 100 ms, above all where the file
// system discards freed blocks. A backup that has the file open or linked keeps all its bytes.
Outcome Performer::remove(const Operation& operation) {
  const base::UniqueFd fd(::open(files_.path_of(operation.file).c_str(), O_RDWR | O_CLOEXEC));
  const Outcome removed = files_.remove(operation.file);
  if (removed.failed() || !fd.is_open() || has_failed_sync_.load(std::memory_order_acquire)) {
    return removed;
  }
  const std::uint64_t bytes = orphan_bytes(fd.get());
  // Without the sync, a crash could bring back the name with a shortened file.
  if (bytes > 2 * kShrinkBytes && !sync_directory().failed()) {
    shrink_gradually(fd.get(), bytes, std::max(kShrinkBytes, bytes / kShrinkStepsMax));
  }
  return removed;
}

Outcome Performer::sync_directory() {
  const base::UniqueFd fd(::open(files_.directory().c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!fd.is_open()) return {errno, Call::kOpen};
  if (::fsync(fd.get()) != 0) return sync_failed(errno);
  return {};
}

Outcome Performer::sync_failed(int error) {
  has_failed_sync_.store(true, std::memory_order_release);
  return {error, Call::kSync};
}

Outcome Performer::list(Operation& operation) {
  const std::unique_ptr<DIR, int (*)(DIR*)> directory(::opendir(files_.directory().c_str()),
                                                      ::closedir);
  if (directory == nullptr) return {errno, Call::kList};
  while (true) {
    errno = 0;
    const dirent* const entry = ::readdir(directory.get());
    if (entry == nullptr) return {errno, errno == 0 ? Call::kNone : Call::kList};
    const std::string name = entry->d_name;
    if (name == hidden_file_) continue;
    struct stat status {};
    if (::fstatat(::dirfd(directory.get()), entry->d_name, &status, 0) != 0) {
      // A file may be removed between readdir and stat.
      if (errno == ENOENT) continue;
      return {errno, Call::kStat};
    }
    if (!S_ISREG(status.st_mode)) continue;
    operation.found_files.push_back({name, static_cast<std::uint64_t>(status.st_size)});
  }
}

}  // namespace apex::disk
