// A load's parameters (src/cli/bench/plan.ts) as numbers. The caller has resolved names and checked
// flags.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "load/keys.h"
#include "net/address.h"
#include "tls/context.h"

namespace apex::load {

enum class Wire : uint8_t { client, resp };

// Operations are numbered as in OPERATIONS of plan.ts.
inline constexpr size_t kGet = 0;
inline constexpr size_t kPut = 1;
inline constexpr size_t kDel = 2;
inline constexpr size_t kOperations = 3;

struct Plan {
  Wire wire;
  bool is_stale;
  bool is_zipfian;
  Zipf zipf;
  uint32_t keys;
  // Each key is this text and twelve digits.
  std::string key_prefix = "key:";
  // Requests in flight on a connection.
  uint32_t pipeline;
  uint32_t value_bytes;
  uint32_t timeout_ms;
  std::array<uint32_t, kOperations> weights;
  // Over all connections; a part of the seed.
  uint32_t operations;
  // Null: plain connections.
  std::shared_ptr<const tls::Context> tls;
  // The request that each connection starts with; empty: none.
  std::vector<uint8_t> login;
};

// One connection's part.
struct Share {
  uint32_t number;
  net::Address address;
  // What the server's certificate must name.
  std::string server_name;
  uint64_t operations;
  // Between two requests; 0: as fast as answers come.
  double interval_ns;
  // When the first request is due. `Load` sets it.
  double offset_ns;
  // Filling: the first of the keys that it writes, one after the other.
  bool is_filling;
  uint64_t fill_from;
};

}  // namespace apex::load
