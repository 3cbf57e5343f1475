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

void FoundKeys::add(uint32_t database, const uint32_t* high, const uint32_t* addresses,
                    size_t keys) {
  uint32_t next = count.load(std::memory_order_relaxed);
  for (size_t key = 0; key < keys; key++) {
    if (addresses[key] == 0) continue;
    const size_t at = 2 * size_t{next++ % kFoundKeys};
    ring[at].store(high[key], std::memory_order_relaxed);
    ring[at + 1].store(database, std::memory_order_relaxed);
  }
  count.store(next, std::memory_order_release);
}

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
