// Deadline queues behind one timerfd.
//
// All entries of a queue have the same delay, so they expire in insertion order. Entries are never
// cancelled: an obsolete one is ignored when it expires.
#pragma once

#include <cstdint>
#include <deque>

#include "base/unique_fd.h"

namespace apex::net {

uint64_t monotonic_ms();

class Deadlines final {
 public:
  struct Queue {
    uint32_t span_ms;
    std::deque<std::pair<uint64_t, uint64_t>> entries;  // due at, id
  };

  Deadlines(uint32_t silent_ms, uint32_t linger_ms, uint32_t pause_ms, uint32_t handshake_ms)
      : silent{silent_ms, {}},
        linger{linger_ms, {}},
        pause{pause_ms, {}},
        handshake{handshake_ms, {}} {}

  // 0, or a negative errno.
  int open();
  int fd() const { return fd_.get(); }

  void add(Queue& queue, uint64_t id);
  // The next entry that is due, or false.
  bool take_due(Queue& queue, uint64_t now, uint64_t* id);
  // Sets the timer to the next deadline.
  void arm();
  // Fires again in a millisecond, for work that did not fit the batch.
  void arm_now();
  // Fires as soon as the other events have had their turn.
  void arm_at_once();

  Queue silent;
  Queue linger;
  Queue pause;
  Queue handshake;
  // Reads that wait return to the driver at most this much too late.
  Queue retry = {10, {}};

 private:
  void set(uint64_t delay_ns);

  base::UniqueFd fd_;
  uint64_t armed_at_ = 0;
};

}  // namespace apex::net
