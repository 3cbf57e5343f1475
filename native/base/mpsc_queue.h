// An unbounded, lock-free queue of intrusive nodes: any thread pushes, one thread takes all.
//
// It is a stack that is taken whole and reversed. `push` publishes a node with release ordering,
// and `take_all` acquires all nodes with one exchange. Nodes are never popped singly, so there is
// no ABA problem.
//
// `push` returns whether the queue was empty. Only that producer wakes the consumer, so a batch
// costs one wake-up however many producers there are.
#pragma once

#include <atomic>

#include "base/spsc_ring.h"

namespace apex::base {

// The base class of queue items.
struct MpscNode {
  MpscNode* next = nullptr;
};

class MpscQueue final {
 public:
  MpscQueue() = default;
  MpscQueue(const MpscQueue&) = delete;
  MpscQueue& operator=(const MpscQueue&) = delete;

  // True if the queue was empty.
  bool push(MpscNode* node) {
    MpscNode* first = first_.load(std::memory_order_relaxed);
    do {
      node->next = first;
    } while (!first_.compare_exchange_weak(first, node, std::memory_order_release,
                                           std::memory_order_relaxed));
    return first == nullptr;
  }

  // Everything pushed so far, linked by `next`, oldest first; null when there is nothing.
  MpscNode* take_all() {
    MpscNode* last = first_.exchange(nullptr, std::memory_order_acquire);
    MpscNode* oldest = nullptr;
    while (last != nullptr) {
      MpscNode* const before = last->next;
      last->next = oldest;
      oldest = last;
      last = before;
    }
    return oldest;
  }

 private:
  alignas(kCacheLineBytes) std::atomic<MpscNode*> first_{nullptr};
};

}  // namespace apex::base
