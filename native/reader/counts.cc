#include "reader/counts.h"

#include <algorithm>
#include <bit>

namespace apex::reader {

namespace {

size_t bucket_of(double micros) {
  const auto whole = static_cast<uint32_t>(std::clamp(micros, 0.0, 4e9));
  const auto shift = static_cast<size_t>(std::bit_width(whole >> 3));
  return 4 * shift + (whole >> shift);
}

template <typename... Numbers>
void append(std::vector<double>& to, Numbers... numbers) {
  (to.push_back(static_cast<double>(numbers)), ...);
}

}  // namespace

void Counts::add(CountsRow& row, const Occasion& occasion, const Answered& answered) {
  const double micros = occasion.took_ms * 1000;
  const auto& reads = answered.by_command;
  const std::lock_guard<std::mutex> lock(mutex_);
  for (size_t command = 0; command < kCommands; command++) {
    if (reads[command] == 0) continue;
    has_durations_[command] = true;
    Duration& duration = durations_[command][bucket_of(micros)];
    duration.reads += reads[command];
    duration.micros += micros * static_cast<double>(reads[command]);
  }
  if (occasion.is_ticketed) ticketed_ += answered.reads;
  sum_.hits += answered.hits;
  sum_.misses += answered.misses;
  sum_.bytes_in += answered.bytes_in;
  sum_.bytes_out += answered.bytes_out;
  if (row.period != period_) {
    row = {period_, connections_.size()};
    connections_.push_back({});
    shared_.has_counts = 1;
  }
  Connection& connection = connections_[row.at];
  connection.last = occasion;
  connection.reads += answered.reads;
  connection.bytes_in += answered.bytes_in;
  connection.bytes_out += answered.bytes_out;
}

std::vector<double> Counts::take() {
  std::vector<double> numbers;
  const std::lock_guard<std::mutex> lock(mutex_);
  append(numbers, ticketed_, sum_.hits, sum_.misses, sum_.bytes_in, sum_.bytes_out, 0);
  const size_t count_at = numbers.size() - 1;
  for (size_t command = 0; command < kCommands; command++) {
    if (!has_durations_[command]) continue;
    for (const auto& [reads, micros] : durations_[command]) {
      if (reads == 0) continue;
      append(numbers, command, micros / static_cast<double>(reads), reads);
      numbers[count_at]++;
    }
    durations_[command] = {};
  }
  for (const auto& [last, reads, bytes_in, bytes_out] : connections_) {
    append(numbers, last.connection, reads, bytes_in, bytes_out, last.consumed_bytes, last.at_ms,
           last.command, last.database);
  }
  period_++;
  ticketed_ = 0;
  sum_ = {};
  has_durations_ = {};
  connections_.clear();
  shared_.has_counts = 0;
  return numbers;
}

}  // namespace apex::reader
