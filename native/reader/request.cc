#include "reader/request.h"

#include <cstring>
#include <string_view>

#include "reader/shared.h"

namespace apex::reader {

namespace {

constexpr size_t kTermsBytes = 9;
constexpr size_t kGrantBytes = 6;
constexpr size_t kFrameHeadBytes = 16;
// The magic and the command.
constexpr std::string_view kGetFrame = "\xa9\xec\xbd\x10\x01";
constexpr int kDatabaseShift = 4;
constexpr int kDigitsMax = 7;

uint32_t u32le(const uint8_t* at) {
  return uint32_t{at[3]} << 24 | uint32_t{at[2]} << 16 | uint32_t{at[1]} << 8 | uint32_t{at[0]};
}

uint32_t u32be(const uint8_t* at) { return __builtin_bswap32(u32le(at)); }

bool is_granted(const Terms& terms, uint8_t database, Bytes key) {
  for (const auto& [name, is_prefix, granted] : terms.grants) {
    if (granted != kEveryDatabase && granted != database) continue;
    if (is_prefix ? key.size() < name.size() : key.size() != name.size()) continue;
    if (name.empty() || std::memcmp(key.data(), name.data(), name.size()) == 0) return true;
  }
  return false;
}

// Parses one request. A step that returns false has set `stop_`.
class Parser final {
 public:
  Parser(const Terms& terms, Bytes input, Reads& reads)
      : terms_(terms),
        reads_(reads),
        start_(input.data() + reads.size),
        end_(input.data() + input.size()),
        at_(start_) {}

  // Adds the read to the batch, or says why not.
  bool add() {
    Read& read = reads_.rows[reads_.count];
    if (!(terms_.wire == Wire::frames ? frame(read) : words(read))) return false;
    read.bytes = static_cast<uint32_t>(at_ - start_);
    reads_.count++;
    reads_.keys += read.keys;
    reads_.size += read.bytes;
    return true;
  }

  Next stop() const { return stop_; }

 private:
  bool fail(Next next) {
    stop_ = next;
    return false;
  }

  bool has(size_t bytes) {
    return static_cast<size_t>(end_ - at_) >= bytes || fail(Next::incomplete);
  }

  // `fold` is 0x20 for letters of either case.
  bool expect(std::string_view text, uint8_t fold = 0) {
    for (const char wanted : text) {
      if (!has(1)) return false;
      if ((*at_++ | fold) != static_cast<uint8_t>(wanted)) return fail(Next::other);
    }
    return true;
  }

  // The rest of a line such as `$12`: no sign and no leading zero.
  bool number(uint32_t* value) {
    const uint8_t* const first = at_;
    for (*value = 0; at_ < end_ && *at_ >= '0' && *at_ <= '9'; at_++) {
      if (at_ > first && (*value == 0 || at_ - first == kDigitsMax)) return fail(Next::other);
      *value = *value * 10 + static_cast<uint32_t>(*at_ - '0');
    }
    return has(1) && (at_ > first || fail(Next::other)) && expect("\r\n");
  }

  bool key(uint32_t number, size_t bytes) {
    if (static_cast<size_t>(at_ - start_) + bytes > kRequestBytesMax) return fail(Next::large);
    if (!has(bytes)) return false;
    if (!is_granted(terms_, reads_.database, {at_, bytes})) return fail(Next::unusual);
    reads_.from[reads_.keys + number] = static_cast<uint32_t>(at_ - reads_.bytes);
    at_ += bytes;
    reads_.to[reads_.keys + number] = static_cast<uint32_t>(at_ - reads_.bytes);
    return true;
  }

  bool words(Read& read) {
    uint32_t count = 0;
    uint32_t bytes = 0;
    if (!expect("*") || !number(&count)) return false;
    if (count < 2) return fail(Next::other);
    if (!expect("$") || !number(&bytes)) return false;
    const bool is_get = bytes == 3 && count == 2;
    if (!is_get && bytes != 4) return fail(Next::other);
    if (!expect(is_get ? "get" : "mget", 0x20) || !expect("\r\n")) return false;
    read = {0, count - 1, 0, is_get ? Command::get : Command::mget, 0};
    if (read.keys > kRequestKeysMax) return fail(Next::large);
    for (uint32_t n = 0; n < read.keys; n++) {
      if (!expect("$") || !number(&bytes) || !key(n, bytes) || !expect("\r\n")) return false;
    }
    return true;
  }

  bool frame(Read& read) {
    if (!expect(kGetFrame) || !has(kFrameHeadBytes - kGetFrame.size())) return false;
    const uint32_t payload = u32be(start_ + 8);
    if (payload < 4) return fail(Next::other);
    const auto flags = static_cast<uint8_t>((start_[5] | terms_.flags) % (1 << kDatabaseShift));
    if ((flags & ~(kRedirectFlag | kTypedFlag)) != 0) return fail(Next::unusual);
    const auto database = static_cast<uint8_t>(start_[5] >> kDatabaseShift);
    if (reads_.count > 0 && database != reads_.database) return fail(Next::read);
    reads_.database = database;
    at_ = start_ + kFrameHeadBytes;
    if (!has(4)) return false;
    if (u32be(at_) != payload - 4) return fail(Next::other);
    at_ += 4;
    read = {0, 1, u32be(start_ + 12), Command::get, flags};
    return key(0, payload - 4);
  }

  const Terms& terms_;
  Reads& reads_;
  const uint8_t* const start_;
  const uint8_t* const end_;
  const uint8_t* at_;
  Next stop_ = Next::other;
};

}  // namespace

Terms decode_terms(Bytes bytes) {
  if (bytes.size() < kTermsBytes) return {};
  if (bytes[0] > static_cast<uint8_t>(Wire::frames) || bytes[1] >= kDatabases) return {};
  const auto node = static_cast<uint16_t>(bytes[3] | bytes[4] << 8);
  Terms terms = {static_cast<Wire>(bytes[0]), bytes[1], bytes[2], node, u32le(&bytes[5]), {}};
  for (Bytes rest = bytes.subspan(kTermsBytes); !rest.empty();) {
    if (rest.size() < kGrantBytes || u32le(&rest[2]) > rest.size() - kGrantBytes) return {};
    const Bytes name = rest.subspan(kGrantBytes, u32le(&rest[2]));
    terms.grants.push_back({std::string(name.begin(), name.end()), rest[0] != 0, rest[1]});
    rest = rest.subspan(kGrantBytes + name.size());
  }
  return terms;
}

Next parse(const Terms& terms, Bytes input, Reads* reads) {
  reads->bytes = input.data();
  reads->database = terms.database;
  reads->count = reads->keys = reads->size = 0;
  while (reads->size < input.size()) {
    if (reads->keys >= kBatchKeys) return Next::read;
    Parser parser(terms, input, *reads);
    if (!parser.add()) return parser.stop();
  }
  return Next::incomplete;
}

}  // namespace apex::reader
