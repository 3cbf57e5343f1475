// A threaded load generator. Connections are spread over the threads, and results are summed.
//
//   start → each thread connects → all begin together → the last to finish sums and reports
//
// 1. If any connection cannot be made, the whole load ends with that error.
// 2. `on_end` is called once, from a load thread. After that, `result` may be read.
// 3. The owner's `stop` ends each thread at its next wake-up and joins it. `on_end` has been called
//    by then.
// 4. With a rate, the connections take turns: their due times are spread evenly over the interval.
#pragma once

#include <atomic>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "base/thread.h"
#include "load/plan.h"
#include "load/tally.h"

namespace apex::load {

struct Result {
  Tally tally;
  // From the first request to the last reply.
  double seconds = 0;
  // CPU time of the threads while they ran.
  double cpu_seconds = 0;
  size_t threads = 0;
  // Empty: everything was done.
  std::string failure;
  // Whether every connection was established.
  bool has_begun = false;
};

class Load final {
 public:
  // `threads` is at least 1; there are no more of them than shares.
  Load(const Plan& plan, std::vector<Share> shares, size_t threads, std::function<void()> on_end);
  ~Load();
  Load(const Load&) = delete;
  Load& operator=(const Load&) = delete;

  // Returns 0 or a negative errno. After an error nothing runs and `on_end` is not called.
  int start();
  void stop();

  // Requests completed so far. Any thread may call this.
  uint64_t answered() const;
  // The latencies of all operations so far. Any thread may call this.
  Histogram latencies() const;

  const Result& result() const { return result_; }

 private:
  struct Member;

  void run(Member& member);
  bool wait_for_all(bool is_connected);
  void end_if_last();

  Plan plan_;
  std::function<void()> on_end_;
  std::vector<std::unique_ptr<Member>> members_;
  std::atomic<bool> is_stopping_{false};
  std::atomic<size_t> running_{0};
  // The start barrier, guarded by `gate_`.
  std::mutex gate_;
  std::condition_variable opened_;
  size_t arrived_ = 0;
  bool may_begin_ = true;
  Result result_;
};

}  // namespace apex::load
