// Fuzzes the reader's parser against a naive model, and the reader around it.
//
// 1. The parser accepts exactly the canonical reads whose commands and keys are granted.
// 2. However the stream is cut, and whatever the core permits between the pieces, the reader gives
//    the model's replies in order. It returns or holds every byte that it has not answered.
// 3. The cursor over cells stays inside a value of any bytes.
//
// Input: one option byte (protocol, rights, flags), four bytes that choose the cuts and the core's
// steps, then the stream.
#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <cstring>
#include <map>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include "reader/reader.h"
#include "reader/testing.h"

namespace apex::reader {
namespace {

constexpr size_t kOptionBytes = 5;
constexpr uint16_t kNode = 0x0102;

void must(bool condition) {
  if (!condition) std::abort();
}

// Database 0. The others are empty.
const std::map<std::string, std::string>& values() {
  static const std::map<std::string, std::string> all = {
      {"", "no name"}, {"a", ""}, {"a:1", "one\r\n"}, {"b", std::string(16'000, 'b')}};
  return all;
}

struct Collection {
  uint8_t type;
  std::vector<std::pair<std::string, std::string>> cells;
  bool has_only_integers = false;
  bool is_tree = false;
};

const std::map<std::string, Collection>& collections() {
  static const std::map<std::string, Collection> all = {
      {"h", {kHashType, {{"f", "1"}, {"", "no name"}, {"gf", ""}, {"ff", "\r\n"}}}},
      {"a:h", {kHashType, {{"f", std::string(12'000, 'h')}}}},
      {"s", {kSetType, {{"2", ""}, {"1", ""}, {"-0", ""}}}},
      {"i", {kSetType, {{"10", ""}, {"-9223372036854775808", ""}, {"9", ""}, {"0", ""}}, true}},
      {"t", {kHashType, {}, false, true}}};
  return all;
}

std::string value_of(const Collection& collection) {
  const auto u16 = [](size_t number) {
    return std::string{static_cast<char>(number), static_cast<char>(number >> 8)};
  };
  std::string cells;
  for (const auto& [key, value] : collection.cells) {
    cells.append(u16(4 + key.size() + value.size())).append(u16(key.size()));
    cells.append(key).append(value);
  }
  const std::string head = u16(collection.type + (collection.is_tree ? 256U : 0U));
  return head + std::string(6, '\0') + u16(collection.cells.size()) + u16(cells.size()) + cells;
}

Terms terms_of(uint8_t options) {
  Terms terms = {static_cast<Wire>((options & 3) % 3), 0, 0, kNode, 1'000'000, {}};
  if (terms.wire == Wire::frames) terms.flags = options & (kRedirectFlag | kTypedFlag);
  if ((options & 16) == 0) terms.grants.push_back({"", true, kEveryDatabase});
  terms.grants.push_back({"a:", true, 0});
  terms.grants.push_back({"b", false, kEveryDatabase});
  terms.grants.push_back({"", true, 3});
  if ((options & 64) != 0) terms.commands = (options & 128) != 0 ? 0x155 : 0xaa;
  return terms;
}

struct Request {
  std::string bytes;
  Command command = Command::get;
  uint8_t database = 0;
  std::vector<std::string> keys;
  std::vector<std::string> fields = {};
};

std::string bulk(const std::string& text) {
  return "$" + std::to_string(text.size()) + "\r\n" + text + "\r\n";
}

std::string u32(size_t number) {
  return {static_cast<char>(number >> 24), static_cast<char>(number >> 16),
          static_cast<char>(number >> 8), static_cast<char>(number)};
}

// The model reads carelessly, and then demands that encoding the request gives the same bytes.
std::optional<Request> model_words(const std::string& rest) {
  size_t at = 0;
  const auto number = [&] {
    const size_t value = std::strtoul(rest.c_str() + std::min(at + 1, rest.size()), nullptr, 10);
    at = std::min(rest.find('\n', at), rest.size()) + 1;
    return std::min(value, rest.size());
  };
  const size_t count = number();
  Request request = {"*" + std::to_string(count) + "\r\n", Command::get, 0, {}};
  while (request.keys.size() < count && at < rest.size()) {
    const size_t bytes = number();
    request.keys.push_back(rest.substr(std::min(at, rest.size()), bytes));
    request.bytes += bulk(request.keys.back());
    at += bytes + 2;
  }
  if (count < 2 || request.keys.size() < count) return std::nullopt;
  std::string name = request.keys.front();
  request.keys.erase(request.keys.begin());
  for (char& letter : name) letter = static_cast<char>(std::toupper(static_cast<uint8_t>(letter)));
  static const std::vector<std::string> names = {
      "GET", "MGET", "EXISTS", "HGET", "HMGET", "HGETALL", "HEXISTS", "SISMEMBER", "SMEMBERS"};
  const auto known = std::find(names.begin(), names.end(), name);
  if (known == names.end()) return std::nullopt;
  request.command = static_cast<Command>(known - names.begin());
  if (name == "MGET" || name == "EXISTS") return request;
  request.fields.assign(request.keys.begin() + 1, request.keys.end());
  request.keys.resize(1);
  const bool has_no_field = name == "GET" || name == "HGETALL" || name == "SMEMBERS";
  const bool is_read = name == "HMGET" ? count >= 3 : count == (has_no_field ? 2 : 3);
  return is_read ? std::optional(request) : std::nullopt;
}

std::optional<Request> model_frame(const std::string& rest) {
  if (rest.size() < 20 || (rest[5] & 3) != 0) return std::nullopt;
  const size_t key_bytes = static_cast<uint8_t>(rest[18]) * 256U + static_cast<uint8_t>(rest[19]);
  const std::string key = rest.substr(20, key_bytes);
  const std::string head = "\xa9\xec\xbd\x10\x01" + rest.substr(5, 3) + u32(4 + key.size());
  const auto database = static_cast<uint8_t>(static_cast<uint8_t>(rest[5]) >> 4);
  return Request{head + rest.substr(12, 4) + u32(key.size()) + key, Command::get, database, {key}};
}

bool is_granted(const Terms& terms, const Request& request) {
  if ((terms.commands >> static_cast<int>(request.command) & 1) == 0) return false;
  return std::all_of(request.keys.begin(), request.keys.end(), [&](const std::string& key) {
    return std::any_of(terms.grants.begin(), terms.grants.end(), [&](const Grant& grant) {
      const bool is_here = grant.database == kEveryDatabase || grant.database == request.database;
      return is_here && (grant.is_prefix ? key.starts_with(grant.name) : key == grant.name);
    });
  });
}

// The reads at the start of `rest`.
std::vector<Request> model_reads(const Terms& terms, std::string rest) {
  std::vector<Request> reads;
  for (;;) {
    const auto read = terms.wire == Wire::frames ? model_frame(rest) : model_words(rest);
    if (!read || !rest.starts_with(read->bytes) || !is_granted(terms, *read)) return reads;
    if (read->keys.size() > kRequestKeysMax || read->fields.size() > kRequestFieldsMax)
      return reads;
    rest.erase(0, read->bytes.size());
    reads.push_back(*read);
  }
}

std::string line(char kind, size_t number) { return kind + std::to_string(number) + "\r\n"; }

// Whether the read meets a key of another type, or a tree.
bool is_for_core(const Request& read) {
  if (read.database != 0 || read.command == Command::exists) return false;
  const uint8_t type = read.command >= Command::sismember ? kSetType
                       : read.command >= Command::hget    ? kHashType
                                                          : 0;
  return std::any_of(read.keys.begin(), read.keys.end(), [&](const std::string& key) {
    if (!collections().contains(key)) return type != 0 && values().contains(key);
    return collections().at(key).type != type || collections().at(key).is_tree;
  });
}

std::string model_cells(bool is_resp3, const Request& read) {
  const std::string& key = read.keys[0];
  Collection found = collections().contains(key) ? collections().at(key) : Collection{};
  auto& cells = found.cells;
  if (found.has_only_integers) {
    std::sort(cells.begin(), cells.end(), [](const auto& left, const auto& right) {
      return std::stoll(left.first) < std::stoll(right.first);
    });
  }
  const std::map<std::string, std::string> by_key(cells.begin(), cells.end());
  std::string reply;
  if (read.command == Command::hgetall) {
    reply = is_resp3 ? line('%', cells.size()) : line('*', 2 * cells.size());
    for (const auto& [field, value] : cells) reply += bulk(field) + bulk(value);
  } else if (read.command == Command::smembers) {
    reply = line(is_resp3 ? '~' : '*', cells.size());
    for (const auto& cell : cells) reply += bulk(cell.first);
  } else if (read.command == Command::hexists || read.command == Command::sismember) {
    reply = line(':', by_key.count(read.fields[0]));
  } else {
    if (read.command == Command::hmget) reply = line('*', read.fields.size());
    for (const std::string& field : read.fields) {
      reply += by_key.contains(field) ? bulk(by_key.at(field)) : is_resp3 ? "_\r\n" : "$-1\r\n";
    }
  }
  return reply;
}

std::string model_reply(const Terms& terms, const Request& read) {
  must(!is_for_core(read));
  if (read.command >= Command::hget) return model_cells(terms.wire == Wire::resp3, read);
  if (read.command == Command::exists) {
    size_t count = 0;
    for (const std::string& key : read.keys)
      count += values().count(key) + collections().count(key);
    return line(':', count);
  }
  std::string reply;
  if (read.command == Command::mget) reply = line('*', read.keys.size());
  for (const std::string& key : read.keys) {
    const bool is_hit = read.database == 0 && values().contains(key);
    const std::string value = is_hit ? values().at(key) : "";
    if (terms.wire != Wire::frames) {
      reply += is_hit ? bulk(value) : terms.wire == Wire::resp3 ? "_\r\n" : "$-1\r\n";
      continue;
    }
    const bool is_typed = ((read.bytes[5] | terms.flags) & kTypedFlag) != 0;
    std::string payload = is_hit || is_typed ? u32(value.size()) + value : "";
    if (is_typed) payload = u32((is_hit ? 1 : 2) << 24) + std::string(12, '\0') + payload;
    const uint32_t type = is_typed ? 0x3108 : is_hit ? 0x1100 : 0x1200;
    reply += read.bytes.substr(0, 4) + u32(type << 16 | kNode) + u32(payload.size());
    reply += read.bytes.substr(12, 4) + payload;
  }
  return reply;
}

std::string text_of(Bytes bytes) { return {bytes.begin(), bytes.end()}; }

void check_parser(const Terms& terms, Bytes stream, const std::vector<Request>& expected) {
  static Reads reads;
  size_t count = 0;
  for (Next next = Next::read; next == Next::read; stream = stream.subspan(reads.size)) {
    next = parse(terms, stream, &reads);
    must(next != Next::read || reads.count > 0);
    size_t key = 0;
    size_t field = 0;
    for (size_t row = 0; row < reads.count; row++) {
      must(count < expected.size());
      const Request& read = expected[count++];
      must(reads.rows[row].bytes == read.bytes.size() && reads.rows[row].keys == read.keys.size());
      must(reads.rows[row].command == read.command && reads.database == read.database);
      for (const std::string& name : read.keys) {
        must(text_of({reads.bytes + reads.from[key], reads.bytes + reads.to[key]}) == name);
        key++;
      }
      must(reads.rows[row].fields == read.fields.size());
      for (const std::string& name : read.fields) must(text_of(reads.field_names[field++]) == name);
    }
    must(key == reads.keys && field == reads.fields);
  }
  must(count == expected.size());
}

// All runs share one, because a reader's buffers are large.
struct Node {
  Node() {
    for (const auto& [key, value] : values()) core.put(key, value);
    for (const auto& [key, collection] : collections()) core.put_typed(key, value_of(collection));
    core.shared.is_leader = 1;
  }

  testing::Core core;
  Reader reader{core.shared};
};

// One loan, and a core that takes random steps.
class Run final {
 public:
  Run(Node& node, const Terms& terms, uint32_t seed)
      : random_(seed), core_(node.core), reader_(node.reader) {
    loan_.terms = terms;
  }

  void check(Bytes stream, const std::vector<Request>& expected) {
    size_t fed = 0;
    while (fed < stream.size() && !outcome_.is_over) {
      const size_t size =
          std::min<size_t>(stream.size() - fed, 1 + random_() % (1 + random_() % stream.size()));
      step_core();
      serve(stream.subspan(fed, size));
      fed += size;
    }
    while (!loan_.waits.empty()) {
      core_.publish(true);
      serve({});
    }
    reader_.forget(loan_);
    reader_.counts().take();
    size_t answered = 0;
    size_t bytes = 0;
    for (std::string_view rest = replies_; !rest.empty(); answered++) {
      must(answered < expected.size());
      const std::string reply = model_reply(loan_.terms, expected[answered]);
      must(rest.starts_with(reply));
      rest.remove_prefix(reply.size());
      bytes += expected[answered].bytes.size();
    }
    must(bytes <= fed && text_of(held_) + returned_ == text_of(stream.subspan(bytes, fed - bytes)));
    // Reads that wait return to the core with any other input.
    must(answered == expected.size() || outcome_.is_over);
  }

 private:
  void step_core() {
    if (const auto question = reader_.take_question()) asked_ = question->number;
    const auto step = random_() % 8;
    if (step == 0) core_.ticket = static_cast<double>(asked_);
    core_.publish(step >= 3);
    if (step == 1) core_.close();
  }

  void serve(Bytes piece) {
    // An exact-size copy, so that ASan detects an overread.
    const std::vector<uint8_t> fresh(piece.begin(), piece.end());
    reader_.begin_wake();
    outcome_ = reader_.serve(loan_, held_, fresh);
    replies_ += text_of(reader_.replies());
    returned_ = text_of(outcome_.rest);
  }

  std::minstd_rand random_;
  testing::Core& core_;
  Reader& reader_;
  Loan loan_;
  std::vector<uint8_t> held_;
  Outcome outcome_;
  uint64_t asked_ = 0;
  std::string replies_;
  std::string returned_;
};

void check_cells(Bytes value) {
  auto cells = Cells::open(value);
  if (!cells) return;
  const Cells all = *cells;
  while (const auto cell = cells->next()) {
    must(cell->value.data() + cell->value.size() <= value.data() + value.size());
    must(all.find(cell->key).has_value());
  }
}

void check(Bytes input) {
  const Terms terms = terms_of(input[0]);
  // The model knows no limit on the bytes of a request.
  const Bytes stream =
      input.subspan(kOptionBytes, std::min(input.size() - kOptionBytes, kRequestBytesMax));
  const std::vector<Request> expected = model_reads(terms, text_of(stream));
  check_parser(terms, stream, expected);
  uint32_t seed = 0;
  std::memcpy(&seed, &input[1], sizeof seed);
  static Node node;
  Run(node, terms, seed).check(stream, expected);
  check_cells(stream);
  (void)decode_terms(stream);
  Terms naming = terms;
  naming.read_names = " get hget ";
  must(count_named_reads(naming, stream) <= stream.size());
}

}  // namespace
}  // namespace apex::reader

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer gives the name.
extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size >= apex::reader::kOptionBytes) apex::reader::check({data, size});
  return 0;
}
