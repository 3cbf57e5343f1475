// A work-stealing pool for read-only work, such as checksums of many ranges. Its threads decide
// nothing and read nothing that changes. The caller works too, and waits until all is done.
//
// Rows 0 … count-1 are split into equal ranges. Each thread takes pieces from the front of its
// range, then steals the back half of another. A range is one atomic word, so no row is taken
// twice. See Blumofe and Leiserson, "Scheduling Multithreaded Computations by Work Stealing"
// (1999), with ranges in place of a deque of tasks.
//
// If a thread does not run, the others steal its whole range.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

#include "base/spsc_ring.h"
#include "base/thread.h"

namespace apex::base {

class Pool final {
 public:
  static constexpr std::size_t kThreadsMax = 7;

  // Starts `threads` threads, or as many as the system allows.
  explicit Pool(std::size_t threads);
  Pool(const Pool&) = delete;
  Pool& operator=(const Pool&) = delete;
  ~Pool();

  // Calls `work(from, to)` for pieces of at most `piece` rows that cover [0, count), on this thread
  // and the pool's. Returns when all are done. If the pool is busy, the caller does all the work.
  template <typename Work>
  void share(std::uint32_t count, std::uint32_t piece, const Work& work) {
    const auto call = [](const void* context, std::uint32_t from, std::uint32_t to) {
      (*static_cast<const Work*>(context))(from, to);
    };
    share_rows(count, piece, {.call = call, .context = &work});
  }

  std::size_t threads() const { return started_; }

 private:
  struct Task {
    void (*call)(const void* context, std::uint32_t from, std::uint32_t to);
    const void* context;
  };

  // [from, to), with `from` in the upper 32 bits. Empty when both are equal.
  struct alignas(kCacheLineBytes) Range {
    std::atomic<std::uint64_t> rows{0};
  };

  void share_rows(std::uint32_t count, std::uint32_t piece, Task task);
  void serve(std::size_t self);
  void take_part(std::size_t self);
  bool take(std::size_t self, std::uint32_t* from, std::uint32_t* to);
  bool steal(std::size_t self);

  std::array<Range, kThreadsMax + 1> ranges_;
  std::array<Thread, kThreadsMax> threads_;
  std::size_t started_ = 0;
  Task task_{};
  std::uint32_t piece_ = 1;
  // Incremented when a task starts and when it ends, so it is odd while one runs.
  alignas(kCacheLineBytes) std::atomic<std::uint32_t> turn_{0};
  alignas(kCacheLineBytes) std::atomic<std::uint32_t> rows_left_{0};
  alignas(kCacheLineBytes) std::atomic<std::uint32_t> inside_{0};
  std::atomic<bool> is_shared_{false};
  std::atomic<bool> is_over_{false};
};

// The process-wide pool: a thread for every processor but one, started on first use.
Pool& shared_pool();

}  // namespace apex::base
