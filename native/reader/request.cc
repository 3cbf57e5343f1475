#include "reader/request.h"

#include <string.h>

#include <algorithm>
#include <bit>
#include <cstring>
#include <string_view>

#include "reader/shared.h"

namespace apex::reader {

namespace {

constexpr size_t kTermsBytes = 13;
constexpr size_t kGrantBytes = 6;
constexpr size_t kFrameHeadBytes = 16;
// A GET frame starts with these bytes: the magic and the command.
constexpr std::string_view kGetFrame = "\xa9\xec\xbd\x10\x01";
constexpr int kDatabaseShift = 4;
constexpr int kDigitsMax = 7;
constexpr size_t kNameBytesMax = 30;

struct Syntax {
  std::string_view name;
  // The minimum number of words, including the command's name.
  uint32_t words;
  bool takes_more;
};

// The syntax of each `Command`. In a command of at least three words, those after the key are
// fields.
constexpr std::array<Syntax, kCommands> kSyntax = {{
    {"get", 2, false},
    {"mget", 2, true},
    {"exists", 2, true},
    {"hget", 3, false},
    {"hmget", 3, true},
    {"hgetall", 2, false},
    {"hexists", 3, false},
    {"sismember", 3, false},
    {"smembers", 2, false},
}};

bool is_letter(uint8_t byte, char lower_case) { return (byte | 0x20) == lower_case; }

uint32_t u32le(const uint8_t* at) {
  return uint32_t{at[3]} << 24 | uint32_t{at[2]} << 16 | uint32_t{at[1]} << 8 | uint32_t{at[0]};
}

uint32_t u32be(const uint8_t* at) { return std::byteswap(u32le(at)); }

bool is_granted(const Terms& terms, uint8_t database, Bytes key) {
  for (const auto& [name, is_prefix, granted] : terms.grants) {
    if (granted != kEveryDatabase && granted != database) continue;
    if (is_prefix ? key.size() < name.size() : key.size() != name.size()) continue;
    if (name.empty() || std::memcmp(key.data(), name.data(), name.size()) == 0) return true;
  }
  return false;
}

bool is_read_name(const Terms& terms, Bytes name) {
  if (name.size() > kNameBytesMax) return false;
  char spaced[kNameBytesMax + 2];
  size_t size = 0;
  spaced[size++] = ' ';
  for (const uint8_t byte : name) {
    if (byte == ' ') return false;
    spaced[size++] = static_cast<char>(byte >= 'A' && byte <= 'Z' ? byte | 0x20 : byte);
  }
  spaced[size++] = ' ';
  return memmem(terms.read_names.data(), terms.read_names.size(), spaced, size) != nullptr;
}

// Takes the lines of RESP from some input. A step that returns false has set `stop_`.
class Scanner {
 public:
  explicit Scanner(Bytes input) : end_(input.data() + input.size()), at_(input.data()) {}

  Next stop() const { return stop_; }
  bool is_at_end() const { return at_ == end_; }

  // Skips a whole request, and gives its first word.
  bool skip_request(Bytes* name) {
    uint32_t count = 0;
    if (!expect("*") || !number(&count)) return false;
    for (uint32_t n = 0, bytes = 0; n < count; n++) {
      if (!expect("$") || !number(&bytes) || !has(bytes)) return false;
      if (n == 0) *name = {at_, bytes};
      at_ += bytes;
      if (!expect("\r\n")) return false;
    }
    return count > 0 || fail(Next::other);
  }

 protected:
  bool fail(Next next) {
    stop_ = next;
    return false;
  }

  bool has(size_t bytes) {
    return static_cast<size_t>(end_ - at_) >= bytes || fail(Next::incomplete);
  }

  bool expect(std::string_view text) {
    for (const char wanted : text) {
      if (!has(1)) return false;
      if (*at_++ != static_cast<uint8_t>(wanted)) return fail(Next::other);
    }
    return true;
  }

  // Parses the rest of a line such as `$12`. It accepts no sign and no leading zero.
  bool number(uint32_t* value) {
    const uint8_t* const first = at_;
    for (*value = 0; at_ < end_ && *at_ >= '0' && *at_ <= '9'; at_++) {
      if (at_ > first && (*value == 0 || at_ - first == kDigitsMax)) return fail(Next::other);
      *value = *value * 10 + static_cast<uint32_t>(*at_ - '0');
    }
    return has(1) && (at_ > first || fail(Next::other)) && expect("\r\n");
  }

  const uint8_t* const end_;
  const uint8_t* at_;
  Next stop_ = Next::other;
};

// Parses one request.
class Parser final : public Scanner {
 public:
  Parser(const Terms& terms, Bytes input, Reads& reads)
      : Scanner(input.subspan(reads.size)), terms_(terms), reads_(reads), start_(at_) {}

  // Adds the read to the batch, or returns false and leaves the reason in `stop_`.
  bool add() {
    Read& read = reads_.rows[reads_.count];
    if (!(terms_.wire == Wire::frames ? frame(read) : words(read))) return false;
    read.bytes = static_cast<uint32_t>(at_ - start_);
    reads_.count++;
    reads_.keys += read.keys;
    reads_.fields += read.fields;
    reads_.size += read.bytes;
    return true;
  }

 private:
  bool has_word(size_t bytes) {
    if (static_cast<size_t>(at_ - start_) + bytes > kRequestBytesMax) return fail(Next::large);
    return has(bytes);
  }

  bool allows(size_t command) const { return (terms_.commands >> command & 1) != 0; }

  // Finds the command whose name has `bytes` and that takes `count` words.
  bool name(uint32_t count, size_t bytes, Read& read) {
    const uint8_t* const seen = at_ + std::min(bytes, static_cast<size_t>(end_ - at_));
    for (size_t command = 0; command < kCommands; command++) {
      const auto& [text, least, takes_more] = kSyntax[command];
      if (text.size() != bytes || (takes_more ? count < least : count != least)) continue;
      if (!allows(command) || !std::equal(at_, seen, text.begin(), is_letter)) continue;
      if (!has(bytes)) return false;
      at_ += bytes;
      const uint32_t fields = least > 2 ? count - 2 : 0;
      read = {0, count - 1 - fields, fields, 0, static_cast<Command>(command), 0};
      return true;
    }
    return fail(Next::other);
  }

  bool field(uint32_t number, size_t bytes) {
    if (!has_word(bytes)) return false;
    reads_.field_names[reads_.fields + number] = {at_, bytes};
    at_ += bytes;
    return true;
  }

  bool key(uint32_t number, size_t bytes) {
    if (!has_word(bytes)) return false;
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
    if (!name(count, bytes, read) || !expect("\r\n")) return false;
    if (read.keys > kRequestKeysMax || read.fields > kRequestFieldsMax) return fail(Next::large);
    for (uint32_t n = 0; n < read.keys; n++) {
      if (!expect("$") || !number(&bytes) || !key(n, bytes) || !expect("\r\n")) return false;
    }
    for (uint32_t n = 0; n < read.fields; n++) {
      if (!expect("$") || !number(&bytes) || !field(n, bytes) || !expect("\r\n")) return false;
    }
    return true;
  }

  bool frame(Read& read) {
    if (!allows(static_cast<size_t>(Command::get))) return fail(Next::other);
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
    read = {0, 1, 0, u32be(start_ + 12), Command::get, flags};
    return key(0, payload - 4);
  }

  const Terms& terms_;
  Reads& reads_;
  const uint8_t* const start_;
};

}  // namespace

Terms decode_terms(Bytes bytes) {
  if (bytes.size() < kTermsBytes) return {};
  if (bytes[0] > static_cast<uint8_t>(Wire::frames) || bytes[1] >= kDatabases) return {};
  const auto node = static_cast<uint16_t>(bytes[3] | bytes[4] << 8);
  Terms terms = {static_cast<Wire>(bytes[0]), bytes[1], bytes[2], node, u32le(&bytes[5]), {}};
  terms.commands = static_cast<uint16_t>(bytes[9] | bytes[10] << 8);
  const auto names_bytes = static_cast<size_t>(bytes[11] | bytes[12] << 8);
  if (names_bytes > bytes.size() - kTermsBytes) return {};
  const Bytes names = bytes.subspan(kTermsBytes, names_bytes);
  terms.read_names.assign(names.begin(), names.end());
  for (Bytes rest = bytes.subspan(kTermsBytes + names_bytes); !rest.empty();) {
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
  reads->count = reads->keys = reads->fields = reads->size = 0;
  while (reads->size < input.size()) {
    if (reads->keys + reads->fields >= kBatchKeys) return Next::read;
    Parser parser(terms, input, *reads);
    if (!parser.add()) return parser.stop();
  }
  return Next::incomplete;
}

size_t count_named_reads(const Terms& terms, Bytes input) {
  if (terms.read_names.empty()) return 0;
  size_t count = 0;
  Bytes known;
  for (Scanner scanner(input); !scanner.is_at_end(); count++) {
    Bytes name;
    if (!scanner.skip_request(&name)) return 0;
    const bool is_repeated = count > 0 && std::ranges::equal(name, known);
    if (!is_repeated && !is_read_name(terms, name)) return 0;
    known = name;
  }
  return count;
}

}  // namespace apex::reader
