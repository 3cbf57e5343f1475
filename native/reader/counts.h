// What the reader has answered since the core last asked. A reply is counted before it is sent.
//
// The reader adds and the core takes, each on its own thread. Neither sleeps with the lock.
#pragma once

#include <array>
#include <mutex>
#include <vector>

#include "reader/replies.h"

namespace apex::reader {

// A connection's row in the counts. It is valid until the counts are taken.
struct CountsRow {
  uint64_t period = 0;
  size_t at = 0;
};

// What is known of a batch, apart from its replies.
struct Occasion {
  uint64_t connection;
  uint64_t consumed_bytes;
  // When the batch was answered, on the turns' clock.
  double at_ms;
  double took_ms;
  // The command of the batch's last read.
  Command command;
  uint8_t database;
  bool is_ticketed;
};

class Counts final {
 public:
  explicit Counts(Shared& shared) : shared_(shared) {}

  void add(CountsRow& row, const Occasion& occasion, const Answered& answered);

  // Returns the counts in this layout, and resets them:
  //   ticketed · hits · misses · bytes in · bytes out · the number of durations
  //   for each duration:   command · mean microseconds · reads
  //   for each connection: id · reads · bytes in · bytes out · consumed bytes · at · command ·
  //                        database
  std::vector<double> take();

 private:
  // The histogram has four buckets for each power of two of microseconds, up to 2^32.
  static constexpr size_t kBuckets = 128;

  struct Duration {
    size_t reads;
    double micros;
  };

  struct Connection {
    Occasion last;
    size_t reads, bytes_in, bytes_out;
  };

  Shared& shared_;
  std::mutex mutex_;
  uint64_t period_ = 1;
  size_t ticketed_ = 0;
  Answered sum_;
  // A histogram of durations for each command.
  std::array<std::array<Duration, kBuckets>, kCommands> durations_ = {};
  std::array<bool, kCommands> has_durations_ = {};
  std::vector<Connection> connections_;
};

}  // namespace apex::reader
