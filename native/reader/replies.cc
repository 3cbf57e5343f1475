#include "reader/replies.h"

#include <algorithm>
#include <charconv>
#include <cstring>

namespace apex::reader {

namespace {

// src/core/protocol/writer.ts has the frames, and src/core/types.ts the statuses.
constexpr uint32_t kFrameMagic = 0xa9ec'bd10;
constexpr uint32_t kValueReply = 0x11;
constexpr uint32_t kNotFoundReply = 0x12;
constexpr uint32_t kResultReply = 0x31;
constexpr uint32_t kValueStatus = 1;
constexpr uint32_t kNotFoundStatus = 2;
constexpr size_t kResultBytes = 20;

// More than all that a key adds to its value, with the head of its reply.
constexpr size_t kFramingBytesMax = 64;
constexpr size_t kDigitsMax = 10;

const double* doubles_at(double place) {
  // NOLINTNEXTLINE(performance-no-int-to-ptr): JavaScript has numbers only.
  return reinterpret_cast<const double*>(static_cast<uintptr_t>(place));
}

Reason objection_to(const base::Record& record, double horizon) {
  if (record.is_typed) return Reason::unusual;
  if (record.deadline < horizon) return Reason::expiring;
  return record.value == nullptr ? Reason::large : Reason::none;
}

}  // namespace

Answered Replies::answer(Shared& shared, const Terms& terms, const Reads& reads) {
  const base::Regions regions = find(shared.tables[reads.database], reads);
  const uint32_t* address = addresses_.data();
  Answered done;
  for (; done.reads < reads.count; done.reads++) {
    const Read& read = reads.rows[done.reads];
    const size_t start = size_;
    size_t hits = 0;
    if ((read.flags & kRedirectFlag) != 0 && shared.is_leader == 0) done.stop = Reason::unusual;
    for (uint32_t n = 0; n < read.keys && done.stop == Reason::none; n++, address++) {
      const bool is_hit = *address != 0;
      const base::Record record = is_hit ? base::read_record(regions, *address) : base::Record{};
      if (is_hit) done.stop = objection_to(record, shared.horizon);
      const bool fits = size_ + record.value_bytes + kFramingBytesMax <= kReplyBytesMax;
      if (done.stop == Reason::none && !fits) done.stop = Reason::large;
      if (done.stop != Reason::none) break;
      hits += is_hit ? 1 : 0;
      if (n == 0 && read.command == Command::mget) put_line('*', read.keys);
      if (terms.wire == Wire::frames) {
        put_frame(terms.node, read, is_hit ? &record : nullptr);
      } else {
        put_word(terms.wire, is_hit ? &record : nullptr);
      }
    }
    if (done.stop != Reason::none) {
      size_ = start;
      break;
    }
    done.mgets += read.command == Command::mget ? 1 : 0;
    done.hits += hits;
    done.misses += read.keys - hits;
    done.bytes_in += read.bytes;
    done.bytes_out += size_ - start;
  }
  if (shared.found.is_wanted.load(std::memory_order_relaxed) != 0) {
    shared.found.add(reads.database, high_.data(), addresses_.data(), done.hits + done.misses);
  }
  return done;
}

// Fills `addresses_`.
base::Regions Replies::find(const Table& table, const Reads& reads) {
  const base::Regions regions = {doubles_at(table.region_places),
                                 static_cast<uint32_t>(table.unit_shift)};
  if (table.slot_places == 0) {
    std::fill_n(addresses_.begin(), reads.keys, 0);
    return regions;
  }
  const uint64_t seed =
      static_cast<uint64_t>(table.seed_high) << 32 | static_cast<uint64_t>(table.seed_low);
  base::find_keys(
      {reads.bytes, reads.keys, reads.from.data(), reads.to.data()}, seed,
      {doubles_at(table.slot_places), doubles_at(table.capacities), doubles_at(table.lengths)},
      regions, {high_.data(), low_.data(), slots_.data(), addresses_.data()});
  return regions;
}

void Replies::put_word(Wire wire, const base::Record* record) {
  if (record == nullptr) return put(wire == Wire::resp3 ? "_\r\n" : "$-1\r\n");
  put_line('$', record->value_bytes);
  put(record->value, record->value_bytes);
  put("\r\n");
}

void Replies::put_frame(uint16_t node, const Read& read, const base::Record* record) {
  const bool is_hit = record != nullptr;
  const size_t value_bytes = is_hit ? record->value_bytes : 0;
  put_u32(kFrameMagic);
  if ((read.flags & kTypedFlag) != 0) {
    const uint64_t revision = is_hit ? record->revision : 0;
    put_u32(kResultReply << 24 | uint32_t{kTypedFlag} << 16 | node);
    put_u32(kResultBytes + value_bytes);
    put_u32(read.seq);
    put_u32((is_hit ? kValueStatus : kNotFoundStatus) << 24);
    put_u32(0);  // not stale
    put_u32(revision >> 32);
    put_u32(revision);
    put_u32(value_bytes);
  } else {
    put_u32((is_hit ? kValueReply : kNotFoundReply) << 24 | node);
    put_u32(is_hit ? 4 + value_bytes : 0);
    put_u32(read.seq);
    if (is_hit) put_u32(value_bytes);
  }
  if (is_hit) put(record->value, value_bytes);
}

void Replies::put_line(char kind, uint32_t number) {
  char* const line = reinterpret_cast<char*>(bytes_.get() + size_);
  line[0] = kind;
  size_ += static_cast<size_t>(std::to_chars(line + 1, line + 1 + kDigitsMax, number).ptr - line);
  put("\r\n");
}

// The low 32 bits, big-endian.
void Replies::put_u32(size_t value) {
  const uint32_t swapped = __builtin_bswap32(static_cast<uint32_t>(value));
  put(&swapped, sizeof swapped);
}

void Replies::put(const void* bytes, size_t size) {
  std::memcpy(bytes_.get() + size_, bytes, size);
  size_ += size;
}

}  // namespace apex::reader
