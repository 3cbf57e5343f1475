// wyhash, final version 4.2 (Wang Yi), as src/base/hash.ts: the secret 2d358dcc…, the wide loop
// from 48 bytes on. It decides where keys live and can never change.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace apex::base {

// What selects one hash function.
struct HashSeed {
  // With `has_own_secrets`, secret n is the published hash of the one byte n under the seed.
  explicit HashSeed(std::uint64_t value, bool has_own_secrets = false);

  std::uint64_t seed;
  std::array<std::uint64_t, 4> secrets;
};

std::uint64_t wyhash(const void* data, std::size_t size, const HashSeed& hash_seed);

// With the published secrets.
inline std::uint64_t wyhash(const void* data, std::size_t size, std::uint64_t seed) {
  return wyhash(data, size, HashSeed(seed));
}

}  // namespace apex::base
