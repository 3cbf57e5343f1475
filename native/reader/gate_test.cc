// The reader on its own thread, beside a writer that changes, grows and frees the table. It is
// meant for ThreadSanitizer and AddressSanitizer.
//
// The test's own counters are relaxed, so only the gate orders the two threads.
#include <atomic>
#include <string>
#include <thread>
#include <vector>

#include "reader/reader.h"
#include "reader/testing.h"
#include "test/check.h"

namespace apex::reader {
namespace {

constexpr size_t kVersions = 2048;
// The table grows for this many versions, and is then freed.
constexpr size_t kCycle = 16;
constexpr size_t kKeysPerVersion = 8;
constexpr size_t kAskedKeys[] = {0, 5, 20, 60, 100, 119, 500};
constexpr size_t kPipeline = 40;
constexpr auto kRelaxed = std::memory_order_relaxed;

size_t keys_of(size_t version) { return version % kCycle * kKeysPerVersion; }
std::string key_of(size_t number) { return "key:" + std::to_string(number); }
std::string bulk(const std::string& text) {
  return "$" + std::to_string(text.size()) + "\r\n" + text + "\r\n";
}

// All values have one length, so that they can change in place.
std::string value_of(size_t number, size_t version) {
  std::string value = std::to_string(number) + "@" + std::to_string(version);
  value.resize(100, static_cast<char>('a' + version % 26));
  return value;
}

std::string request() {
  std::string text = "*" + std::to_string(std::size(kAskedKeys) + 1) + "\r\n" + bulk("MGET");
  for (const size_t number : kAskedKeys) text += bulk(key_of(number));
  return text;
}

std::string reply_at(size_t version) {
  std::string text = "*" + std::to_string(std::size(kAskedKeys)) + "\r\n";
  for (const size_t number : kAskedKeys) {
    text += number < keys_of(version) ? bulk(value_of(number, version)) : "$-1\r\n";
  }
  return text;
}

class Race final {
 public:
  explicit Race(bool has_permits) : has_permits_(has_permits) {}

  void run() {
    std::thread reading([this] { read(); });
    write();
    is_over_.store(true, kRelaxed);
    reading.join();
    take_counts();
    CHECK(answered_ >= kVersions / 4);
    CHECK_EQUAL(counted_keys_, answered_ * std::size(kAskedKeys));
    CHECK(has_permits_ || ticketed_ == answered_);
    CHECK(revoked_loans_ > 0);
  }

 private:
  void write() {
    for (size_t version = 1; version <= kVersions; version++) {
      begun_.store(version, kRelaxed);
      if (version % 100 == 0) core_.revoke();
      core_.close();
      change(version);
      publish();
      published_.store(version, kRelaxed);
      if (version % 50 == 0) take_counts();
      if (version % 7 == 0) core_.shared.gate &= ~kPermit;
      // Otherwise one thread could do all its work while the other has no processor.
      if (version % 4 == 1) await_reply();
    }
  }

  void change(size_t version) {
    if (keys_of(version) == 0) return core_.clear();
    for (size_t number = 0; number < keys_of(version); number++) {
      if (number < keys_of(version - 1)) {
        core_.rewrite(key_of(number), value_of(number, version));
      } else {
        core_.put(key_of(number), value_of(number, version));
      }
    }
  }

  void publish() {
    core_.ticket = static_cast<double>(asked_.load(kRelaxed));
    core_.publish(has_permits_);
  }

  void await_reply() {
    for (const size_t before = answered_.load(kRelaxed); answered_.load(kRelaxed) == before;) {
      std::this_thread::yield();
      if (static_cast<double>(asked_.load(kRelaxed)) > core_.ticket) publish();
    }
  }

  void take_counts() {
    const std::vector<double> counts = reader_.counts().take();
    ticketed_ += static_cast<size_t>(counts[0]);
    counted_keys_ += static_cast<size_t>(counts[1] + counts[2]);
  }

  void read() {
    std::string pipeline;
    for (size_t n = 0; n < kPipeline; n++) pipeline += request();
    const Bytes input = {reinterpret_cast<const uint8_t*>(pipeline.data()), pipeline.size()};
    Loan loan;
    loan.terms = {.wait_ms = 1'000'000, .grants = {{"", true, kEveryDatabase}}};
    std::vector<uint8_t> held;
    while (!is_over_.load(kRelaxed)) {
      if (held.empty()) seen_ = std::max(seen_, published_.load(kRelaxed));
      reader_.begin_wake();
      const Outcome outcome = reader_.serve(loan, held, held.empty() ? input : Bytes());
      check_replies();
      if (const auto question = reader_.take_question()) asked_.store(question->number, kRelaxed);
      if (outcome.is_over) {
        CHECK(outcome.reason == Reason::revoked);
        revoked_loans_++;
        loan.epoch = core_.shared.epoch;
        held.clear();
      }
      if (!held.empty()) std::this_thread::yield();
    }
  }

  // Each reply shows one whole version: none before the read was sent, and none before the last.
  void check_replies() {
    const Bytes bytes = reader_.replies();
    std::string_view rest(reinterpret_cast<const char*>(bytes.data()), bytes.size());
    for (std::string expected = reply_at(seen_); !rest.empty();) {
      if (rest.starts_with(expected)) {
        rest.remove_prefix(expected.size());
        answered_.fetch_add(1, kRelaxed);
      } else {
        CHECK(++seen_ <= begun_.load(kRelaxed));
        expected = reply_at(seen_);
      }
    }
  }

  const bool has_permits_;
  testing::Core core_;
  Reader reader_{core_.shared};
  std::atomic<size_t> begun_ = 0;
  std::atomic<size_t> published_ = 0;
  std::atomic<uint64_t> asked_ = 0;
  std::atomic<size_t> answered_ = 0;
  std::atomic<bool> is_over_ = false;
  // The writer's.
  size_t ticketed_ = 0;
  size_t counted_keys_ = 0;
  // The reader's.
  size_t seen_ = 0;
  size_t revoked_loans_ = 0;
};

TEST("under permits, the reader sees only whole versions of a changing table") { Race(true).run(); }

TEST("under tickets, it does too") { Race(false).run(); }

}  // namespace
}  // namespace apex::reader

int main() { return apex::test::run(); }
