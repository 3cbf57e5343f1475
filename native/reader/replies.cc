#include "reader/replies.h"

#include <algorithm>
#include <bit>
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

// An upper bound on the bytes that a reply puts around one value, including the reply's header.
constexpr size_t kFramingBytesMax = 64;
constexpr size_t kUint32DigitsMax = 10;

// A lease's record has its deadline on a clock that only the core knows.
bool is_lease(const base::Record& record) {
  constexpr uint8_t kLeaseType = 6;
  return record.is_typed && record.value[0] == kLeaseType;
}

const double* doubles_at(double place) {
  // NOLINTNEXTLINE(performance-no-int-to-ptr): JavaScript has numbers only.
  return reinterpret_cast<const double*>(static_cast<uintptr_t>(place));
}

Reason objection_to(const base::Record& record, double horizon) {
  if (record.is_typed) return Reason::unusual;
  return record.deadline < horizon ? Reason::expiring : Reason::none;
}

// Accepts only the one way in which Redis writes a 64-bit integer.
std::optional<int64_t> integer_of(Bytes word) {
  const std::string_view text(reinterpret_cast<const char*>(word.data()), word.size());
  if (text.starts_with("-0") || (text.starts_with('0') && text.size() > 1)) return std::nullopt;
  int64_t integer = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), integer);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return integer;
}

}  // namespace

Answered Replies::answer(Shared& shared, const Terms& terms, const Reads& reads, double horizon) {
  const base::Regions regions = find(shared.tables[reads.database], reads);
  uint32_t* address = addresses_.data();
  const Bytes* field = reads.field_names.data();
  Answered done;
  for (; done.reads < reads.count; done.reads++) {
    const Read& read = reads.rows[done.reads];
    const size_t start = size_;
    size_max_ = start == 0 ? kFirstReplyBytesMax : kReplyBytesMax;
    const Lookup lookup = {
        read, terms, regions, horizon, {address, read.keys}, {field, read.fields}};
    const bool is_redirected = (read.flags & kRedirectFlag) != 0 && shared.is_leader == 0;
    done.stop = is_redirected ? Reason::unusual : put_reply(lookup);
    if (done.stop != Reason::none) {
      size_ = start;
      break;
    }
    const auto misses = static_cast<size_t>(std::count(address, address + read.keys, 0U));
    // EXISTS does not count as a use of its keys for eviction.
    if (read.command == Command::exists) std::fill_n(address, read.keys, 0);
    address += read.keys;
    field += read.fields;
    done.by_command[static_cast<size_t>(read.command)]++;
    done.hits += read.keys - misses;
    done.misses += misses;
    done.bytes_in += read.bytes;
    done.bytes_out += size_ - start;
  }
  if (shared.found.is_wanted.load(std::memory_order_relaxed) != 0) {
    shared.found.add(reads.database, high_.data(), addresses_.data(), done.hits + done.misses);
  }
  return done;
}

// Looks up all keys of the batch, and stores their records' addresses in `addresses_`.
base::Regions Replies::find(const Table& table, const Reads& reads) {
  const base::Regions regions = {doubles_at(table.region_places),
                                 static_cast<uint32_t>(table.unit_shift)};
  if (table.slot_places == 0) {
    std::fill_n(addresses_.begin(), reads.keys, 0);
    return regions;
  }
  const base::HashSeed seed(
      static_cast<uint64_t>(table.seed_high) << 32 | static_cast<uint64_t>(table.seed_low),
      table.has_own_secrets != 0);
  base::find_keys(
      {reads.bytes, reads.keys, reads.from.data(), reads.to.data()}, seed,
      {doubles_at(table.slot_places), doubles_at(table.capacities), doubles_at(table.lengths)},
      regions, {high_.data(), low_.data(), slots_.data(), addresses_.data()});
  return regions;
}

Reason Replies::put_reply(const Lookup& lookup) {
  // This leaves room for the first line of any reply.
  if (!fits(0)) return Reason::large;
  const Command command = lookup.read.command;
  if (command == Command::get || command == Command::mget) return put_strings(lookup);
  return command == Command::exists ? put_existing(lookup) : put_collection(lookup);
}

Reason Replies::put_strings(const Lookup& lookup) {
  const Terms& terms = lookup.terms;
  if (lookup.read.command == Command::mget) put_line('*', lookup.read.keys);
  for (const uint32_t address : lookup.addresses) {
    const bool is_hit = address != 0;
    const base::Record record =
        is_hit ? base::read_record(lookup.regions, address) : base::Record{};
    const Reason objection = is_hit ? objection_to(record, lookup.horizon) : Reason::none;
    if (objection != Reason::none) return objection;
    if (!fits(record.value_bytes)) return Reason::large;
    if (terms.wire == Wire::frames) {
      put_frame(terms.node, lookup.read, is_hit ? &record : nullptr);
    } else if (is_hit) {
      put_bulk({record.value, record.value_bytes});
    } else {
      put_word(terms.wire, std::nullopt);
    }
  }
  return Reason::none;
}

// A hash whose fields expire may outlive its record's deadline, but never ends before.
Reason Replies::put_existing(const Lookup& lookup) {
  uint32_t count = 0;
  for (const uint32_t address : lookup.addresses) {
    if (address == 0) continue;
    const base::Record record = base::read_record(lookup.regions, address);
    if (is_lease(record)) return Reason::collection;
    if (record.deadline < lookup.horizon) return Reason::expiring;
    count++;
  }
  put_line(':', count);
  return Reason::none;
}

Reason Replies::put_collection(const Lookup& lookup) {
  Cells cells;
  if (lookup.addresses[0] != 0) {
    const base::Record record = base::read_record(lookup.regions, lookup.addresses[0]);
    const Command command = lookup.read.command;
    const bool is_on_set = command == Command::sismember || command == Command::smembers;
    if (!record.is_typed) return Reason::unusual;
    if (record.value[0] != (is_on_set ? kSetType : kHashType)) return Reason::unusual;
    const auto small = Cells::open({record.value, record.value_bytes});
    if (!small) return Reason::collection;
    if (record.deadline < lookup.horizon) return Reason::expiring;
    cells = *small;
  }
  return put_cells(lookup, cells) ? Reason::none : Reason::large;
}

bool Replies::put_cells(const Lookup& lookup, Cells cells) {
  const Command command = lookup.read.command;
  const bool is_resp3 = lookup.terms.wire == Wire::resp3;
  if (command == Command::hexists || command == Command::sismember) {
    put_line(':', cells.find(lookup.fields[0]) ? 1 : 0);
    return true;
  }
  if (command == Command::smembers) {
    put_line(is_resp3 ? '~' : '*', cells.count());
    return put_members(cells);
  }
  if (command == Command::hgetall) {
    put_line(is_resp3 ? '%' : '*', is_resp3 ? cells.count() : 2 * cells.count());
    while (const auto cell = cells.next()) {
      if (!put_bulk(cell->key) || !put_bulk(cell->value)) return false;
    }
    return true;
  }
  if (command == Command::hmget) put_line('*', lookup.read.fields);
  for (const Bytes field : lookup.fields) {
    if (!put_word(lookup.terms.wire, cells.find(field))) return false;
  }
  return true;
}

// As in Redis, a set that has only integers comes in ascending order.
bool Replies::put_members(Cells cells) {
  size_t count = 0;
  for (Cells walk = cells; const auto cell = walk.next();) {
    const auto integer = integer_of(cell->key);
    if (!integer || count == integers_.size()) break;
    integers_[count++] = {*integer, cell->key};
  }
  if (count == cells.count()) {
    const auto members = std::span(integers_).first(count);
    std::sort(members.begin(), members.end(),
              [](const auto& left, const auto& right) { return left.first < right.first; });
    for (const auto& [integer, text] : members) {
      if (!put_bulk(text)) return false;
    }
    return true;
  }
  while (const auto cell = cells.next()) {
    if (!put_bulk(cell->key)) return false;
  }
  return true;
}

bool Replies::put_word(Wire wire, std::optional<Bytes> word) {
  if (word) return put_bulk(*word);
  if (!fits(0)) return false;
  put(wire == Wire::resp3 ? "_\r\n" : "$-1\r\n");
  return true;
}

bool Replies::put_bulk(Bytes word) {
  if (!fits(word.size())) return false;
  put_line('$', static_cast<uint32_t>(word.size()));
  put(word.data(), word.size());
  put("\r\n");
  return true;
}

bool Replies::fits(size_t value_bytes) const {
  return size_ + value_bytes + kFramingBytesMax <= size_max_;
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
  const char* const end = std::to_chars(line + 1, line + 1 + kUint32DigitsMax, number).ptr;
  size_ += static_cast<size_t>(end - line);
  put("\r\n");
}

// Appends the low 32 bits of `value`, big-endian.
void Replies::put_u32(size_t value) {
  const uint32_t swapped = std::byteswap(static_cast<uint32_t>(value));
  put(&swapped, sizeof swapped);
}

void Replies::put(const void* bytes, size_t size) {
  std::memcpy(bytes_.get() + size_, bytes, size);
  size_ += size;
}

}  // namespace apex::reader
