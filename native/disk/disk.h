// The disk helper: a data directory served by threads, behind src/ports/disk.ts.
//
//   submit ─▶ lanes, one per file ─▶ ready: durable writes | the rest ─▶ workers ─▶ queue ─▶ take
//
// 1. Operations on one file run one at a time, in submission order. Different files run in
//    parallel. A rename waits for, and blocks, both of its names.
// 2. Every operation runs and completes exactly once. `stop` drops those that have not started.
// 3. Durable writes of whole blocks go first and have one worker reserved, so that zero-filling and
//    snapshots never keep the log from a worker.
// 4. A worker calls `wake` when the completion queue becomes non-empty: once per batch.
// 5. An idle worker refreshes the free space at least once a second.
//
// Submissions use a mutex, not a ring, because several workers must agree on what may run. That
// happens a few times per turn, never per request. Completions are lock-free.
#pragma once

#include <atomic>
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
  // Call from one thread only. After `stop` it drops the operations.
  void submit(std::vector<std::unique_ptr<Operation>> operations);
  // New completions, oldest first, linked by `next`; null if there are none. Call from one thread
  // only. The caller deletes them.
  Operation* take_completed();
  // Waits for what is running, and drops the rest.
  void stop();

  std::uint64_t free_bytes() const { return free_bytes_.load(std::memory_order_relaxed); }
  // Whether all workers run. From the thread that submits.
  bool is_up();
  std::uint64_t direct_writes() const { return performer_.direct_writes(); }

 private:
  static constexpr int kWorkers = 3;

  using Lane = std::deque<Operation*>;

  void work();
  Operation* next(std::unique_lock<std::mutex>& lock);
  void finish(std::unique_ptr<Operation> owned);
  void make_ready(Operation* operation);
  bool is_first(Operation* operation);
  void leave(const std::string& name);
  bool refresh_free();

  const std::string directory_;
  const std::function<void()> wake_;
  Performer performer_;
  std::atomic<std::uint64_t> free_bytes_{0};

  std::mutex mutex_;
  std::condition_variable has_work_;
  // Each file's pending operations, oldest first. The first may be running.
  std::unordered_map<std::string, Lane> lanes_;
  // May run now. Owned by `waiting_` until they do.
  std::deque<Operation*> durable_;
  std::deque<Operation*> others_;
  std::unordered_map<Operation*, std::unique_ptr<Operation>> waiting_;
  int others_running_ = 0;
  bool is_stopped_ = false;
  bool is_refreshing_ = false;
  std::chrono::steady_clock::time_point refresh_at_;

  base::MpscQueue completed_;
  base::Thread threads_[kWorkers];
};

}  // namespace apex::disk
