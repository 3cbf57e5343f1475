// Recognises the reads that the reader answers, in their canonical form only.
//
//   *2\r\n $3\r\nGET\r\n $1\r\nk\r\n     and the others of `Command`, in any letter case
//   u32 magic · 0x01 · flags · u16 · u32 payload bytes · u32 seq · u32 key bytes · key
//
// The parser reports no errors. It leaves all other input to the core, and stops at the first byte
// that differs.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace apex::reader {

using Bytes = std::span<const uint8_t>;

inline constexpr size_t kRequestBytesMax = 32 * 1024;
inline constexpr size_t kRequestKeysMax = 1024;
// Each field of an HMGET costs a walk through the hash, during which the core cannot write.
inline constexpr size_t kRequestFieldsMax = 128;
// A batch takes no further read once it has this many keys and fields.
inline constexpr size_t kBatchKeys = 128;

// src/core/protocol/wire.ts has the same numbers.
inline constexpr uint8_t kRedirectFlag = 4;
inline constexpr uint8_t kTypedFlag = 8;

// src/runtime/native/reader.ts lists `Wire`, `Command` and `Reason` in the same order.
enum class Wire : uint8_t { resp2, resp3, frames };

enum class Command : uint8_t {
  get,
  mget,
  exists,
  hget,
  hmget,
  hgetall,
  hexists,
  sismember,
  smembers
};
inline constexpr size_t kCommands = static_cast<size_t>(Command::smembers) + 1;

// Why reads go to the core. `none` means only that a request of another kind has arrived.
enum class Reason : uint8_t { none, unusual, expiring, large, unread, late, revoked, collection };

inline constexpr uint8_t kEveryDatabase = 0xff;

struct Grant {
  std::string name;
  bool is_prefix = false;
  uint8_t database = kEveryDatabase;
};

struct Terms {
  Wire wire = Wire::resp2;
  uint8_t database = 0;
  uint8_t flags = 0;
  uint16_t node = 0;
  uint32_t wait_ms = 0;
  std::vector<Grant> grants;
  // A bit for each `Command` that the reader may answer.
  uint16_t commands = (1 << kCommands) - 1;
  // The commands that wait for a confirmation although the core runs them, each between spaces.
  std::string read_names = {};
};

// The terms are little-endian: u8 wire · u8 database · u8 flags · u16 node · u32 wait · u16
// commands · u16 bytes · read names, and for each grant u8 is prefix · u8 database · u32 bytes ·
// name. Invalid bytes give terms that grant nothing.
Terms decode_terms(Bytes bytes);

struct Read {
  // The size of the whole request.
  uint32_t bytes;
  uint32_t keys;
  // The number of fields or members that follow the key.
  uint32_t fields;
  uint32_t seq;
  Command command;
  uint8_t flags;
};

// Consecutive reads of one database, and their keys as offsets in `bytes`.
struct Reads {
  const uint8_t* bytes = nullptr;
  uint8_t database = 0;
  size_t count = 0;
  size_t keys = 0;
  size_t fields = 0;
  // The total bytes of the batch's requests.
  size_t size = 0;
  std::array<Read, kBatchKeys> rows;
  std::array<uint32_t, kBatchKeys + kRequestKeysMax> from;
  std::array<uint32_t, kBatchKeys + kRequestKeysMax> to;
  std::array<Bytes, kBatchKeys + kRequestFieldsMax> field_names;
};

// What follows the reads of a batch.
enum class Next : uint8_t {
  // More input follows, which needs another batch.
  read,
  // The input has ended, or its rest may still become a read.
  incomplete,
  other,
  // A read with a key that the terms do not grant, or with a flag for the core.
  unusual,
  large,
};

// Fills `reads` with the batch at the start of `input`. The batch may be empty.
Next parse(const Terms& terms, Bytes input, Reads* reads);

// Returns the number of requests in `input` if all are whole and have read names, and otherwise 0.
size_t count_named_reads(const Terms& terms, Bytes input);

}  // namespace apex::reader
