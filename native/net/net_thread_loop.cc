// The thread's own side of net_thread.h.
#include <poll.h>

#include <cerrno>

#include "net/net_thread.h"

namespace apex::net {

// A failed poll ends the thread, which the caller detects.
void NetThread::run() {
  while (!is_stopping_.load(std::memory_order_acquire) && sleep()) step();
}

// Without a free batch it waits only for the notifier: ready sockets would make it spin.
bool NetThread::sleep() {
  const bool has_space = acquire_batch();
  const bool is_busy = has_space && (has_more_orders_ || poller_->batch().count() > 0);
  pollfd waiting[2] = {{thread_notifier_.fd(), POLLIN, 0},
                       {has_space ? poller_->fd() : -1, POLLIN, 0}};
  const int ready = ::poll(waiting, 2, is_busy ? 0 : -1);
  is_notified_ = waiting[0].revents != 0;
  return ready >= 0 || errno == EINTR;
}

void NetThread::step() {
  // A notification that comes later ends the next sleep.
  if (is_notified_) thread_notifier_.acknowledge();
  answer_call();
  if (!acquire_batch()) return;
  carry_out_orders();
  poller_->poll();
  // Publish first, so that the caller never counts a connection that it saw close.
  publish();
  deliver_batch();
  // During shutdown the last connection may close without a record.
  if (is_shut_down_) caller_notifier_.notify();
}

void NetThread::answer_call() {
  const std::lock_guard<std::mutex> lock(call_mutex_);
  if (call_ == nullptr) return;
  call_result_ = (*call_)();
  call_ = nullptr;
  publish();
  call_answered_.notify_one();
}

// Sets the flag before the last attempt, so the caller sees it if it frees a batch later.
bool NetThread::acquire_batch() {
  if (filling_ != nullptr) return true;
  if (!free_.pop(filling_)) {
    is_starving_.exchange(true, std::memory_order_acq_rel);
    if (!free_.pop(filling_)) return false;
  }
  poller_->fill(
      {filling_->records.get(), tables_.records_max, filling_->bytes.get(), tables_.in_bytes_max});
  return true;
}

// Stops when the batch has no space for more records.
void NetThread::carry_out_orders() {
  std::unique_ptr<OutBatch> batch;
  has_more_orders_ = false;
  while (orders_.pop(batch)) {
    carry_out(*batch);
    // If the ring is full, the batch is freed.
    spent_.push(std::move(batch));
    if (has_waiting_.exchange(false, std::memory_order_acq_rel)) caller_notifier_.notify();
    has_more_orders_ = !poller_->batch().has_record_space();
    if (has_more_orders_) return;
  }
}

void NetThread::carry_out(const OutBatch& batch) {
  poller_->carry_out({batch.rows.data(), batch.rows.size() / kRecordDoubles, batch.bytes.data(),
                      batch.bytes.size()});
}

void NetThread::deliver_batch() {
  const Batch& batch = poller_->batch();
  if (batch.count() == 0) return;
  filling_->count = batch.count();
  filling_->used_bytes = batch.used_bytes();
  // Never full: the ring has a slot for every batch.
  ready_.push(std::move(filling_));
  filling_ = nullptr;
  poller_->fill({nullptr, 0, nullptr, 0});
  caller_notifier_.notify();
}

void NetThread::publish() {
  const NetStats counted = poller_->stats();
  for (size_t at = 0; at < 2; at++) {
    published_.are_listeners_open[at] = poller_->is_listener_open(static_cast<ListenerName>(at));
  }
  published_.is_gossip_open = poller_->is_gossip_open();
  published_.connections = counted.connections;
  published_.accepted = counted.accepted;
  published_.refused = counted.refused;
  published_.accept_pauses = counted.accept_pauses;
  published_.queues_overflowed = counted.queues_overflowed;
  published_.datagrams_sent = counted.datagrams_sent;
  published_.datagrams_dropped = counted.datagrams_dropped;
}

}  // namespace apex::net
