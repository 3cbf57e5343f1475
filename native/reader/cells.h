// Reads a small hash or set, whose cells lie back to back in the value of its record.
// src/core/engine/collections/typed-value.ts and page.ts have the layout. It is little-endian.
//
//   value   u8 type · u8 trees and deadlines · u48 quota · u16 cells · u16 their bytes · the cells
//   cell    u16 size · u16 key bytes · key · value
//
// The code here never reads outside the value, whatever the bytes are.
#pragma once

#include <algorithm>
#include <optional>

#include "reader/request.h"

namespace apex::reader {

inline constexpr uint8_t kHashType = 1;
inline constexpr uint8_t kSetType = 3;

struct Cell {
  Bytes key;
  Bytes value;
};

// A cursor over the cells. A copy advances independently, and a default-constructed cursor stands
// for a missing key.
class Cells final {
 public:
  // Returns null if the collection is a tree, or its fields have deadlines.
  static std::optional<Cells> open(Bytes value) {
    if (value.size() < kHeadBytes || value[1] != 0) return std::nullopt;
    if (kHeadBytes + u16(&value[10]) != value.size()) return std::nullopt;
    Cells cells;
    cells.count_ = u16(&value[8]);
    cells.rest_ = value.subspan(kHeadBytes);
    return cells;
  }

  // The number of all cells, wherever the cursor is.
  uint32_t count() const { return count_; }

  std::optional<Cell> next() {
    if (rest_.size() < kCellHeadBytes) return std::nullopt;
    const size_t size = u16(rest_.data());
    const size_t key_bytes = u16(&rest_[2]);
    if (size > rest_.size() || kCellHeadBytes + key_bytes > size) return std::nullopt;
    const Bytes parts = rest_.subspan(kCellHeadBytes, size - kCellHeadBytes);
    rest_ = rest_.subspan(size);
    return Cell{parts.first(key_bytes), parts.subspan(key_bytes)};
  }

  // Returns the value of the cell with that key.
  std::optional<Bytes> find(Bytes key) const {
    Cells walk = *this;
    while (const auto cell = walk.next()) {
      if (cell->key.size() != key.size()) continue;
      // Fields often differ only at their end, so the last byte saves most comparisons.
      if (!key.empty() && cell->key.back() != key.back()) continue;
      if (std::equal(key.begin(), key.end(), cell->key.begin())) return cell->value;
    }
    return std::nullopt;
  }

 private:
  static constexpr size_t kHeadBytes = 12;
  static constexpr size_t kCellHeadBytes = 4;

  static uint32_t u16(const uint8_t* at) { return uint32_t{at[1]} << 8 | uint32_t{at[0]}; }

  uint32_t count_ = 0;
  Bytes rest_;
};

}  // namespace apex::reader
