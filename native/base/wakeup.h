// Wakes a thread that sleeps in poll or epoll: an eventfd, one write per batch.
#pragma once

#include "base/unique_fd.h"

namespace apex::base {

class Wakeup final {
 public:
  // 0, or errno. Until it succeeded the other functions do nothing.
  int open();
  // Readable from `call` until `clear`.
  int fd() const { return fd_.get(); }
  // From any thread, any number of times.
  void call();
  // The sleeper calls this before it looks for work, so that later work wakes it again.
  void clear();

 private:
  UniqueFd fd_;
};

}  // namespace apex::base
