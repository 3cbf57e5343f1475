// Executes one operation on the directory, on the calling thread.
//
// A durable (synced) write takes one of two paths:
//
//   whole blocks up to 4 MiB, all else known synced      ─▶  one write, O_DIRECT | O_DSYNC
//   anything else                                        ─▶  write, then fdatasync
//
// 1. O_DSYNC covers only the bytes of its own write, so it needs a clean handle. An open, a create
//    or an unsynced write makes a handle dirty, and fdatasync makes it clean.
// 2. If the file system rejects O_DIRECT (EINVAL), all later writes take the second path.
// 3. A failed sync is never retried, on either path: the page cache may have dropped the data.
//    After it, every operation that promises durability fails at once with EIO, on any file.
// 4. An error of the caller's own direct write does not show that the disk has failed: Linux 4.13
//    to 5.4 answers RWF_NOWAIT with EIO on LVM and md. But it may be a failed sync, so no later
//    sync may vouch for that write. The second path writes all its bytes again, and decides. The
//    handle was clean, so nothing else in the file can be lost. That path has another descriptor,
//    to which the kernel reports a failed writeback even if the direct one has already seen it.
#pragma once

#include <atomic>
#include <mutex>
#include <string>

#include "disk/file_io.h"
#include "disk/files.h"
#include "disk/operation.h"

namespace apex::disk {

class Performer final {
 public:
  // `hidden_file` is the directory's own lock and is not listed.
  Performer(std::string directory, std::string hidden_file);
  Performer(const Performer&) = delete;
  Performer& operator=(const Performer&) = delete;

  // Fills in the operation's outcome and what it found. Several threads may call, each with a
  // staging buffer of its own, and never two with the same file.
  void perform(Operation& operation, AlignedBuffer& staging);

  // For a direct write that the caller makes itself: copies its bytes to `staging`, and takes its
  // handle. It never waits for the disk. Null: the write needs `perform`.
  Handle* begin_direct(const Operation& operation, AlignedBuffer& staging);
  // Gives the handle back. `result` is the written bytes, or minus the errno. False: the write
  // is not done, and needs `perform`.
  bool end_direct(Operation& operation, Handle* handle, std::int64_t result);

  // Durable writes that bypassed the page cache since the start.
  std::uint64_t direct_writes() const { return direct_writes_.load(std::memory_order_relaxed); }
  bool has_direct() const { return has_direct_.load(std::memory_order_relaxed); }
  std::size_t open_count() { return files_.open_count(); }

 private:
  Outcome dispatch(Operation& operation, AlignedBuffer& staging);
  Outcome create(const Operation& operation);
  Outcome write(Operation& operation, AlignedBuffer& staging);
  Outcome write_durably(Operation& operation, Handle& handle, AlignedBuffer& staging);
  // False: a direct write is not possible, and the caller must write all the bytes.
  bool write_directly(Operation& operation, Handle& handle, AlignedBuffer& staging,
                      Outcome& outcome);
  bool open_directly(Handle& handle);
  Outcome read(Operation& operation, AlignedBuffer& staging);
  // False: a direct read is not possible.
  bool read_past_cache(Operation& operation, AlignedBuffer& staging, Outcome& outcome);
  Outcome sync(Operation& operation);
  Outcome sync_handle(Operation& operation, Handle& handle);
  Outcome remove(const Operation& operation);
  Outcome sync_directory();
  Outcome list(Operation& operation);
  Outcome sync_failed(int error);

  const std::string hidden_file_;
  Files files_;
  // A large write that finds this buffer in use takes the second path.
  std::mutex large_mutex_;
  AlignedBuffer large_staging_;
  std::atomic<bool> has_direct_{true};
  std::atomic<bool> has_failed_sync_{false};
  std::atomic<std::uint64_t> direct_writes_{0};
};

}  // namespace apex::disk
