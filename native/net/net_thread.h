// The poller on its own thread, behind the same tables.
//
//             net thread                                     caller
//   sockets ─▶ Poller ─▶ batch ─▶ [ready ring] ─▶ copied ─▶ records, in bytes
//                  ▲       └───◀ [free ring] ◀─────┘
//                  └─ batch ◀─ [orders ring] ◀─ copied ◀─ orders, out bytes
//                       └─▶ [spent ring] ─▶ filled again
//
// 1. The reader runs on this thread too, so permitted reads are answered beside the caller's turns.
// 2. A batch belongs to one side at a time, and to neither while in a ring. Batches are reused.
// 3. There is at most one wake-up per batch, and none for a side that is already awake.
// 4. If the caller does not read its records, free batches run out. The thread then reads no socket
//    and executes no order, and the kernel stops the senders.
// 5. Orders that do not fit their ring wait on the caller's side, in order.
// 6. For calls that need a result (listeners, targets), the caller waits for the thread. The thread
//    never blocks, so that takes one step.
// 7. A thread that dies is not restarted. `is_up` is false, and calls return EIO or do nothing.
#pragma once

#include <atomic>
#include <condition_variable>
#include <deque>
#include <expected>
#include <functional>
#include <memory>
#include <mutex>
#include <vector>

#include "base/notifier.h"
#include "base/spsc_ring.h"
#include "base/thread.h"
#include "net/net.h"
#include "net/poller.h"

namespace apex::net {

class NetThread final : public Net {
 public:
  // The error is a negative errno: no descriptors, or no thread.
  static std::expected<std::unique_ptr<Net>, int> open(const PollerConfig& config,
                                                       const Tables& tables);
  ~NetThread() override;

  int fd() const override { return caller_notifier_.fd(); }
  bool is_up() override;
  int open_listener(ListenerName name, const Address& address, bool may_be_peer) override;
  void close_listener(ListenerName name) override;
  bool is_listener_open(ListenerName name) const override;
  int open_gossip(const Address& address) override;
  void close_gossip() override;
  bool is_gossip_open() const override;
  void set_target(uint32_t number, const Address& address) override;
  void set_tls(std::shared_ptr<const tls::Context> context) override;
  void set_reader(std::shared_ptr<reader::Reader> reader) override;
  void start() override;
  size_t poll() override;
  size_t exchange(size_t orders) override;
  size_t release() override;
  void shut_down(bool flush) override;
  NetStats stats() const override;

 private:
  static constexpr size_t kInBatches = 4;
  static constexpr size_t kOutBatches = 8;

  struct InBatch {
    explicit InBatch(const Tables& tables)
        : records(new double[tables.records_max * kRecordDoubles]),
          bytes(new uint8_t[tables.in_bytes_max]) {}
    std::unique_ptr<double[]> records;
    std::unique_ptr<uint8_t[]> bytes;
    size_t count = 0;
    size_t used_bytes = 0;
  };

  struct OutBatch {
    std::vector<double> rows;
    std::vector<uint8_t> bytes;
  };

  NetThread(const Tables& tables);
  // The caller's side.
  int call(const std::function<int()>& body);
  void take_ready();
  void show(const InBatch& batch);
  std::unique_ptr<OutBatch> copy_of(size_t orders);
  void submit_waiting();
  // The thread's side.
  void run();
  bool sleep();
  void step();
  void answer_call();
  bool acquire_batch();
  void carry_out_orders();
  void carry_out(const OutBatch& batch);
  void deliver_batch();
  void publish();

  const Tables tables_;
  base::Notifier caller_notifier_;
  base::Notifier thread_notifier_;
  base::SpscRing<std::unique_ptr<InBatch>> ready_{kInBatches};
  base::SpscRing<std::unique_ptr<InBatch>> free_{kInBatches};
  base::SpscRing<std::unique_ptr<OutBatch>> orders_{kOutBatches};
  base::SpscRing<std::unique_ptr<OutBatch>> spent_{kOutBatches};
  // The thread has no batch to fill; the caller has orders that did not fit the ring.
  std::atomic<bool> is_starving_{false};
  std::atomic<bool> has_waiting_{false};
  std::atomic<bool> is_stopping_{false};

  // Owned by the caller.
  size_t count_ = 0;
  size_t used_bytes_ = 0;
  bool is_gone_ = false;
  // Taken from its ring, but does not fit the tables yet.
  std::unique_ptr<InBatch> next_;
  std::deque<std::unique_ptr<OutBatch>> waiting_;

  // Owned by the thread while it runs, otherwise by the caller.
  std::unique_ptr<Poller> poller_;
  std::unique_ptr<InBatch> filling_;
  bool is_notified_ = false;
  bool has_more_orders_ = false;
  bool is_shut_down_ = false;

  // The synchronous call in progress (rule 6).
  std::mutex call_mutex_;
  std::condition_variable call_answered_;
  const std::function<int()>* call_ = nullptr;
  int call_result_ = 0;

  // Written by the thread after each of its steps.
  struct Published {
    std::atomic<bool> are_listeners_open[2] = {};
    std::atomic<bool> is_gossip_open{false};
    std::atomic<uint64_t> connections{0}, accepted{0}, refused{0}, accept_pauses{0};
    std::atomic<uint64_t> queues_overflowed{0}, datagrams_sent{0}, datagrams_dropped{0};
  };
  Published published_;

  base::Thread thread_;
};

}  // namespace apex::net
