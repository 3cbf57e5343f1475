// One connection of the load generator. It keeps a pipeline full or sends at a fixed rate, and
// times each request. It follows the rules of src/cli/bench/load.ts:
//
// 1. The requests of one turn share one send and one timestamp. A reply gets the time at which its
//    chunk was read. An operation allocates nothing.
// 2. With a rate, a request is timed from when it was due. This avoids coordinated omission.
// 3. Refused requests, and those in flight when a connection ends, are errors and are not timed.
//    The connection then reconnects, a limited number of times.
// 4. A connection is open once its handshake and its login are done. Neither is timed.
//
// One thread owns and drives it (worker.h). Nothing here blocks.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/unique_fd.h"
#include "load/frame_replies.h"
#include "load/plan.h"
#include "load/prng.h"
#include "load/requests.h"
#include "load/resp_replies.h"
#include "load/tally.h"
#include "tls/session.h"

namespace apex::load {

// What the connections of a thread have in common.
struct Shared {
  const Plan& plan;
  const Requests& requests;
  Tally& tally;
  // One shared read buffer is enough, because input is parsed at once.
  std::vector<uint8_t>& input;
  // With TLS: what `input` decrypts to.
  std::vector<uint8_t>& decrypted;
  int epoll;
  // Completed requests, for progress reports.
  uint64_t answered = 0;
};

class Connection final {
 public:
  Connection(Shared& shared, const Share& share);
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  // Starts to connect. Returns 0 or a negative errno; the result arrives in `on_event`.
  int connect(uint64_t now);
  bool is_open() const { return phase_ == Phase::open; }

  // Starts sending requests.
  void begin(uint64_t now);
  void on_event(uint32_t events);
  // Sends due requests, and handles timeouts and reconnects.
  void tick(uint64_t now);

  // Why the connection failed; null: no failure.
  const char* failure() const { return failure_.empty() ? nullptr : failure_.c_str(); }
  bool is_done() const { return phase_ == Phase::done; }
  uint64_t started_at() const { return started_at_; }
  uint64_t ended_at() const { return ended_at_; }
  // When the next request or reconnect is due; `kNoneDue`: wait for an event.
  static constexpr uint64_t kNoneDue = UINT64_MAX;
  uint64_t next_due() const;

 private:
  enum class Phase : uint8_t { idle, connecting, handshaking, logging_in, open, pausing, done };

  bool has_begun() const { return started_at_ != 0; }
  uint64_t due_at(uint64_t request) const;
  void fill(uint64_t now);
  void append(uint64_t due_at);
  size_t draw_operation();
  void send();
  void send_encrypted();
  void receive();
  bool read(std::span<const uint8_t>* plain);
  template <typename Take>
  bool parse(std::span<const uint8_t> bytes, Take&& take);
  bool count(const Reply& reply, uint64_t now);
  void connected(uint64_t now);
  void prepare();
  void log_in(uint64_t now);
  void take_verdict(std::span<const uint8_t> bytes, uint64_t now);
  void open(uint64_t now);
  void give_up(const std::string& reason, uint64_t now);
  void lose(uint64_t now);
  void pause(uint64_t now);
  void finish();
  bool may_try_again();
  void watch(bool wants_writable);

  Shared& shared_;
  Share share_;
  Prng prng_;
  KeyDraw keys_;
  FrameReplies frames_;
  RespReplies resp_;
  base::UniqueFd fd_;
  std::unique_ptr<tls::Session> session_;
  Phase phase_ = Phase::idle;
  bool is_watching_writable_ = false;
  uint64_t sent_ = 0;
  uint64_t answered_ = 0;
  // Of `sent_` and `answered_`, modulo the pipeline.
  size_t sent_slot_ = 0;
  size_t answered_slot_ = 0;
  // By slot: when a request was sent or due, and its operation.
  std::vector<uint64_t> sent_at_;
  std::vector<uint8_t> operation_of_;
  // The unsent bytes are [out_from_, out_to_).
  std::vector<uint8_t> out_;
  size_t out_from_ = 0;
  size_t out_to_ = 0;
  uint32_t reconnects_ = 0;
  // When a connection that pauses is tried again.
  uint64_t retry_at_ = 0;
  // When the last reply came, or the connection began.
  uint64_t heard_at_ = 0;
  uint64_t started_at_ = 0;
  uint64_t ended_at_ = 0;
  std::string failure_;
};

}  // namespace apex::load
