// The disk helper: a data directory served by threads, behind src/ports/disk.ts.
//
//   submit ─▶ lanes, one per file ─▶ ready: durable writes | the rest ─▶ workers ─▶ queue ─▶ take
//                                 └▶ a small durable write ─▶ Linux AIO ─────────────────┘
//
// 1. Operations on one file run one at a time, in submission order. Different files run in
//    parallel. A rename waits for, and blocks, both of its names.
// 2. Every operation runs and completes exactly once. `stop` drops those that have not started.
// 3. Durable writes of whole blocks go first and have one worker reserved, so that zero-filling and
//    snapshots never keep the log from a worker.
// 4. A worker calls `wake` when the completion queue becomes non-empty: once per batch.
// 5. An idle worker refreshes the free space at least once a second.
// 6. A direct write (performer.h) that may run at once goes to Linux AIO, which saves a wake-up.
//    A worker makes the write again if the kernel declines it, writes only a part, or fails.
//    After a failure the workers make all writes, so a disk that is really failing meets rule 3 of
//    performer.h.
// 7. io_submit can still wait for a file system's journal, and a slow disk makes that likely. So
//    after a slow flush the workers make the next ones, until they have all been quick. They also
//    make the first flush after a pause, in which the disk may have stalled or been frozen.
//
// Submissions use a mutex, not a ring, because several workers must agree on what may run. That
// happens a few times per turn, never per request. Completions are lock-free.
#pragma once

#include <atomic>
#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/mpsc_queue.h"
#include "base/thread.h"
#include "disk/aio.h"
#include "disk/operation.h"
#include "disk/performer.h"

namespace apex::disk {

class Disk final {
 public:
  Disk(std::string directory, std::string hidden_file, std::function<void()> wake);
  Disk(const Disk&) = delete;
  Disk& operator=(const Disk&) = delete;
  ~Disk() { stop(); }

  // Returns 0, or errno if statvfs fails or a thread does not start.
  int start();
  // Turns rule 6 on. Returns 0 or errno. This and all functions of AIO belong to the thread that
  // submits.
  int start_aio();
  // Call from one thread only. After `stop` it drops the operations.
  void submit(std::vector<std::unique_ptr<Operation>> operations);
  // Makes a write on the calling thread, which is the one that submits. False: nothing was done,
  // because the write would have to wait for other operations on its file.
  bool write_now(Operation& operation);
  // New completions, oldest first, linked by `next`; null if there are none. Call from one thread
  // only. The caller deletes them.
  Operation* take_completed();
  // Waits for what is running, and drops the rest.
  void stop();

  // When this descriptor is readable, call `finish_aio` and then `take_completed`.
  int aio_fd() const { return aio_.fd(); }
  // The kernel does not say when a write ended. The earlier of now and `ended_by` counts.
  void finish_aio(double ended_by);
  // Whether AIO has a write that `finish_aio` has not taken, and whether that write still runs.
  bool has_aio_write() const { return in_kernel_.operation != nullptr; }
  bool is_aio_running() const { return has_aio_write() && !aio_.has_result(); }
  // The errno for which AIO is not used, or 0. It is ECANCELED before `start_aio`, and EINVAL
  // once the file system has rejected O_DIRECT.
  int aio_error() const {
    return aio_error_ == 0 && !performer_.has_direct() ? EINVAL : aio_error_;
  }

  std::uint64_t free_bytes() const { return free_bytes_.load(std::memory_order_relaxed); }
  // Whether all workers run. From the thread that submits.
  bool is_up();
  std::uint64_t direct_writes() const { return performer_.direct_writes(); }

 private:
  static constexpr int kWorkers = 3;

  using Lane = std::deque<Operation*>;

  struct KernelWrite {
    Operation* operation = nullptr;
    Handle* handle = nullptr;
    double begun = 0;
  };

  bool may_use_aio(const Operation& operation) const;
  void submit_to_aio(Operation* operation);
  bool take_aio_result(double ended_by);
  void give_to_worker(Operation* operation);
  void note_flush(const Operation& operation);
  void work();
  Operation* next(std::unique_lock<std::mutex>& lock);
  bool finish(std::unique_ptr<Operation> owned);
  void make_ready(Operation* operation);
  bool is_first(Operation* operation);
  void leave(const std::string& name);
  bool refresh_free();

  const std::string directory_;
  const std::function<void()> wake_;
  Performer performer_;
  std::atomic<std::uint64_t> free_bytes_{0};

  // Only the thread that submits uses these. `aio_` must be destroyed before its buffer.
  AlignedBuffer aio_staging_;
  AlignedBuffer caller_staging_;
  Aio aio_;
  int aio_error_ = ECANCELED;
  KernelWrite in_kernel_;

  std::mutex mutex_;
  std::condition_variable has_work_;
  // Each file's pending operations, oldest first. The first may be running.
  std::unordered_map<std::string, Lane> lanes_;
  // May run now. Owned by `waiting_` until they do.
  std::deque<Operation*> durable_;
  std::deque<Operation*> others_;
  std::unordered_map<Operation*, std::unique_ptr<Operation>> waiting_;
  int others_running_ = 0;
  // The quick flushes that must still pass before AIO gets one again (rule 7).
  int quick_flushes_owed_ = 0;
  std::chrono::steady_clock::time_point flush_ended_at_;
  bool is_stopped_ = false;
  bool is_refreshing_ = false;
  std::chrono::steady_clock::time_point refresh_at_;

  base::MpscQueue completed_;
  base::Thread threads_[kWorkers];
};

}  // namespace apex::disk
