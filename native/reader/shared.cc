#include "reader/shared.h"

#include <chrono>
#include <thread>

namespace apex::reader {

namespace {

// A batch takes microseconds. If it takes longer, the reader's thread has lost its processor.
constexpr int kSpins = 4096;
constexpr int kYields = 64;
constexpr auto kNap = std::chrono::microseconds(50);

}  // namespace

uint32_t Shared::enter() {
  uint32_t bits = gate.load();
  while (!gate.compare_exchange_weak(bits, bits | ((bits & kClosed) != 0 ? kWaiting : kReading))) {
  }
  return bits;
}

void Shared::leave(bool is_waiting) {
  if (is_waiting) gate.fetch_or(kWaiting);
  gate.fetch_and(~kReading);
}

void Shared::await_reader() const {
  for (int64_t tries = 0; (gate.load() & kReading) != 0; tries++) {
    if (tries >= kSpins + kYields) {
      std::this_thread::sleep_for(kNap);
    } else if (tries >= kSpins) {
      std::this_thread::yield();
    }
  }
}

}  // namespace apex::reader
