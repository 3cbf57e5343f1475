// Request templates: each operation's bytes, and the offsets of the parts that vary.
//
// In either protocol a request costs one copy, twelve digits and a sequence number.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "load/plan.h"

namespace apex::load {

class Requests final {
 public:
  explicit Requests(const Plan& plan);

  // The size of the longest request.
  size_t bytes_max() const { return bytes_max_; }

  // Writes a request and returns its length. `into` must hold `bytes_max` bytes.
  size_t write(uint8_t* into, size_t operation, uint64_t key, uint32_t seq) const;

 private:
  struct Template {
    std::vector<uint8_t> bytes;
    size_t digits_at = 0;
    // 0: this wire has none.
    size_t seq_at = 0;
  };

  static Template frame(const Plan& plan, size_t operation);
  static Template resp(const Plan& plan, size_t operation);

  std::array<Template, kOperations> templates_;
  size_t bytes_max_ = 0;
};

}  // namespace apex::load
