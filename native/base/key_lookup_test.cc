#include "base/key_lookup.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "base/crc32c.h"
#include "base/wyhash.h"
#include "test/check.h"

using apex::base::checksum;
using apex::base::find_keys;
using apex::base::kNoSlot;
using apex::base::Ranges;

TEST("every range gets its checksum, an empty one too") {
  const std::vector<std::uint8_t> bytes{1, 2, 3, 4, 5, 6, 7, 8, 9};
  const std::vector<std::uint32_t> from{0, 4, 2};
  const std::vector<std::uint32_t> to{9, 4, 5};
  std::vector<std::uint32_t> crcs(4, 77);
  checksum(Ranges{bytes.data(), from.size(), from.data(), to.data()}, crcs.data());
  CHECK_EQUAL(crcs[0], apex::base::crc32c(bytes.data(), 9));
  CHECK_EQUAL(crcs[1], 0U);
  CHECK_EQUAL(crcs[2], apex::base::crc32c(bytes.data() + 2, 3));
  CHECK_EQUAL(crcs[3], 77U);
}

TEST("the pool gives the same checksums for large inputs") {
  std::vector<std::uint8_t> bytes(4 << 20);
  for (std::size_t at = 0; at < bytes.size(); at++)
    bytes[at] = static_cast<std::uint8_t>(at * 7 >> 3);
  std::vector<std::uint32_t> from;
  std::vector<std::uint32_t> to;
  for (std::uint32_t at = 0; at + 300'000 <= bytes.size(); at += 300'000) {
    from.push_back(at);
    to.push_back(at + 299'993);
  }
  std::vector<std::uint32_t> crcs(from.size(), 77);
  for (int round = 0; round < 20; round++) {
    checksum(Ranges{bytes.data(), from.size(), from.data(), to.data()}, crcs.data());
    for (std::size_t at = 0; at < from.size(); at++) {
      CHECK_EQUAL(crcs[at], apex::base::crc32c(bytes.data() + from[at], to[at] - from[at]));
    }
  }
}

// A table of two regions, of which shard 0 has slots; its keys' hashes are made up.
namespace {

const apex::base::HashSeed kSeed(0x0123'4567'89ab'cdef);

std::uint64_t hash_of(const std::string& key) {
  return apex::base::wyhash(key.data(), key.size(), kSeed);
}

std::uint32_t high_of(const std::string& key) {
  return static_cast<std::uint32_t>(hash_of(key) >> 32);
}

struct Place {
  std::uint32_t slot;
  std::uint32_t address;

  bool operator==(const Place& other) const = default;
};

struct Table {
  std::vector<std::uint8_t> first = std::vector<std::uint8_t>(4096);
  std::vector<std::uint8_t> second = std::vector<std::uint8_t>(4096);
  std::vector<std::uint32_t> slots;
  std::vector<double> places = std::vector<double>(64, 0);
  std::vector<double> capacities = std::vector<double>(64, 0);
  std::vector<double> lengths = std::vector<double>(64, 0);
  std::vector<double> regions;
  static constexpr std::uint32_t kUnitShift = 8;

  static double place_of(const void* memory) {
    return static_cast<double>(reinterpret_cast<std::uintptr_t>(memory));
  }

  // Writes a record for `key` at this unit of a region. Returns its address.
  std::uint32_t put(std::uint32_t region, std::uint32_t unit, const std::string& key,
                    bool has_deadline) {
    std::uint8_t* record = (region == 1 ? first : second).data() + std::size_t{unit} * 16;
    record[3] = static_cast<std::uint8_t>(0x80 | (has_deadline ? 0x40 : 0) |
                                          (key.size() > 0xffff ? 0x20 : 0));
    record[4] = static_cast<std::uint8_t>(key.size());
    record[5] = static_cast<std::uint8_t>(key.size() >> 8);
    std::copy(key.begin(), key.end(), record + (has_deadline ? 28 : 16));
    return region << kUnitShift | unit;
  }

  // Lays out the slots for this many home slots: each key's address, by its hash.
  void place(std::size_t shard, std::size_t homes, std::vector<std::uint32_t> words) {
    slots = std::move(words);
    const std::size_t count = slots.size() / 2;
    places[shard] = place_of(slots.data());
    capacities[shard] = static_cast<double>(homes);
    lengths[shard] = static_cast<double>(count);
  }

  // Looks up the same key several times in one batch.
  std::vector<Place> find(const std::string& key, std::size_t count = 1) {
    regions = {0, place_of(first.data()), place_of(second.data())};
    const std::vector<std::uint32_t> from(count, 0);
    const std::vector<std::uint32_t> to(count, static_cast<std::uint32_t>(key.size()));
    std::vector<std::uint32_t> high(count + 1, 77);
    std::vector<std::uint32_t> low(high);
    std::vector<std::uint32_t> found_slots(high);
    std::vector<std::uint32_t> addresses(high);
    find_keys({reinterpret_cast<const std::uint8_t*>(key.data()), count, from.data(), to.data()},
              kSeed, {places.data(), capacities.data(), lengths.data()},
              {regions.data(), kUnitShift},
              {high.data(), low.data(), found_slots.data(), addresses.data()});
    CHECK(low[count] == 77 && found_slots[count] == 77 && addresses[count] == 77);
    std::vector<Place> result;
    for (std::size_t at = 0; at < count; at++) {
      CHECK((std::uint64_t{high[at]} << 32 | low[at]) == hash_of(key));
      result.push_back({found_slots[at], addresses[at]});
    }
    return result;
  }
};

}  // namespace

TEST("a key is found after others with the same home slot or upper half of the hash") {
  std::vector<std::string> keys{"the key", "another", "the key and more"};
  std::ranges::sort(keys, {}, [](const auto& key) { return hash_of(key) & 0xffff'ffff; });
  for (const bool has_deadline : {false, true}) {
    Table table;
    const std::vector<std::uint32_t> at{table.put(1, 3, keys[0], false),
                                        table.put(1, 7, keys[1], has_deadline),
                                        table.put(2, 9, keys[2], has_deadline)};
    for (std::uint32_t rank = 0; rank < 3; rank++) {
      const std::uint32_t high = high_of(keys[rank]);
      table.place(high >> 26, 1, {high - 1, at[0], high, at[0], high, at[1], high, at[2], 0, 0});
      CHECK((table.find(keys[rank])[0] == Place{rank + 1, at[rank]}));
    }
  }
}

TEST("among keys that share their whole hash, each is found, and no other") {
  // The first word equals a published secret, so the hash ignores the second.
  const auto key_of = [](int number) {
    return "\xc9\xac\x2e\x96\x93\x4b\xb8\x8b" + std::to_string(10'000'000 + number) +
           "the same ending.";
  };
  const std::uint32_t high = high_of(key_of(0));
  Table table;
  std::vector<std::uint32_t> slots;
  for (std::uint32_t rank = 0; rank < 50; rank++) {
    const std::string key = key_of(static_cast<int>(2 * rank + 1));
    CHECK_EQUAL(hash_of(key), hash_of(key_of(0)));
    slots.insert(slots.end(), {high, table.put(1, 4 * rank, key, false)});
  }
  table.place(high >> 26, 1, slots);
  for (std::uint32_t number = 0; number <= 100; number++) {
    const Place wanted = number % 2 == 1 ? Place{number / 2, slots[number]} : Place{kNoSlot, 0};
    CHECK((table.find(key_of(static_cast<int>(number)))[0] == wanted));
  }
}

TEST("a missing key gets the slot after the smaller hashes") {
  const std::string key = "the key";
  const std::uint32_t high = high_of(key);
  Table table;
  const std::uint32_t mine = table.put(1, 3, key, false);
  table.place(high >> 26, 1, {high - 2, mine, high - 1, mine, high + 1, mine, 0, 0});
  CHECK((table.find(key)[0] == Place{2, 0}));
  table.place(high >> 26, 1, {high - 1, mine, 0, 0, high, mine});
  CHECK((table.find(key)[0] == Place{1, 0}));
}

TEST("a search stops at the last slot") {
  const std::string key = "the key";
  const std::uint32_t high = high_of(key);
  Table table;
  const std::uint32_t other = table.put(1, 3, "another", false);
  table.place(high >> 26, 1, {high, other, high, other});
  CHECK((table.find(key)[0] == Place{kNoSlot, 0}));
  table.place(high >> 26, 1, {high - 2, other, high - 1, other});
  CHECK((table.find(key)[0] == Place{2, 0}));
}

TEST("the home slot scales with the capacity") {
  const std::string key = "the key";
  const std::uint32_t high = high_of(key);
  Table table;
  const std::uint32_t mine = table.put(1, 3, key, false);
  constexpr std::size_t kHomes = 1000;
  const auto home = static_cast<std::size_t>((std::uint64_t{high << 6} * kHomes) >> 32);
  std::vector<std::uint32_t> slots(2 * kHomes);
  slots[2 * home] = high;
  slots[2 * home + 1] = mine;
  table.place(high >> 26, kHomes, slots);
  CHECK((table.find(key)[0] == Place{static_cast<std::uint32_t>(home), mine}));
}

TEST("a lookup may have more keys than one batch") {
  const std::string key = "the key";
  const std::uint32_t high = high_of(key);
  Table table;
  const std::uint32_t mine = table.put(1, 3, key, false);
  table.place(high >> 26, 1, {high, mine, 0, 0});
  for (const Place& place : table.find(key, 200)) CHECK((place == Place{0, mine}));
}

int main() { return apex::test::run(); }
