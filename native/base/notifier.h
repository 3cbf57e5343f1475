// Wakes one thread that sleeps on a descriptor. All notifications before the sleeper acknowledges
// cost one eventfd write.
//
// A producer publishes its work before it notifies. The sleeper acknowledges before it looks for
// work. Both exchange the same flag, so they are ordered. If the notification is first, the sleeper
// sees the work. Otherwise the notification writes. So no wake-up is lost.
#pragma once

#include <atomic>

#include "base/wakeup.h"

namespace apex::base {

class Notifier final {
 public:
  // 0, or errno.
  int open() { return wakeup_.open(); }
  // Readable after a notification.
  int fd() const { return wakeup_.fd(); }

  // From any thread.
  void notify() {
    if (!is_pending_.exchange(true, std::memory_order_acq_rel)) wakeup_.call();
  }

  // Only the sleeper calls this.
  void acknowledge() {
    wakeup_.clear();
    is_pending_.exchange(false, std::memory_order_acq_rel);
  }

 private:
  Wakeup wakeup_;
  std::atomic<bool> is_pending_{false};
};

}  // namespace apex::base
