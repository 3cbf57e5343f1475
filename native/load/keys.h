// Draws the same keys as src/cli/bench/keys.ts for the same seed.
//
// TypeScript computes the zipfian constants. A draw only adds and multiplies doubles in a fixed
// order, which IEEE 754 defines exactly. This library is built without fused operations, which
// would round differently.
#pragma once

#include <cstddef>
#include <cstdint>

#include "load/prng.h"

namespace apex::load {

struct Zipf {
  double zeta;
  double zeta_of_two;
  double eta;
  double stride;
};

class KeyDraw final {
 public:
  // `zipf` null: uniform.
  KeyDraw(uint32_t keys, uint32_t seed, const Zipf* zipf);

  // A key's number, 0 to keys - 1.
  uint32_t next();

 private:
  Prng prng_;
  uint32_t keys_;
  bool is_zipfian_;
  Zipf zipf_;
};

inline constexpr size_t kKeyDigits = 12;

// Writes the digits that follow `key:`.
void write_key_digits(uint8_t* digits, uint64_t number);

}  // namespace apex::load
