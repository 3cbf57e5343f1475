#include "base/region.h"

#include <malloc.h>
#include <sys/mman.h>

#include <cstdint>

namespace apex::base {
namespace {

constexpr std::size_t kHugeBytes = std::size_t{2} << 20;

void* map(std::size_t bytes) {
  void* const start =
      ::mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  return start == MAP_FAILED ? nullptr : start;
}

}  // namespace

void* map_region(std::size_t bytes) {
  if (bytes < kHugeBytes) return map(bytes);
  // Huge pages must be aligned, so map extra and unmap the excess.
  const std::size_t mapped = bytes + kHugeBytes;
  auto* const outer = static_cast<std::uint8_t*>(map(mapped));
  if (outer == nullptr) return nullptr;
  const auto address = reinterpret_cast<std::uintptr_t>(outer);
  const std::size_t before = (kHugeBytes - address % kHugeBytes) % kHugeBytes;
  std::uint8_t* const start = outer + before;
  if (before > 0) ::munmap(outer, before);
  // Round up to whole pages.
  const std::size_t used = (bytes + 4095) / 4096 * 4096;
  if (mapped - before > used) ::munmap(start + used, mapped - before - used);
  ::madvise(start, used, MADV_HUGEPAGE);
  return start;
}

void unmap_region(void* start, std::size_t bytes) { ::munmap(start, bytes); }

void discard_pages(void* start, std::size_t bytes) {
  const auto address = reinterpret_cast<std::uintptr_t>(start);
  const std::uintptr_t from = (address + kHugeBytes - 1) / kHugeBytes * kHugeBytes;
  const std::uintptr_t to = (address + bytes) / kHugeBytes * kHugeBytes;
  if (from < to) ::madvise(reinterpret_cast<void*>(from), to - from, MADV_DONTNEED);
}

void trim_heap() {
#ifdef __GLIBC__
  ::malloc_trim(0);
#endif
}

void keep_freed_heap() {
#ifdef __GLIBC__
  // glibc raises both thresholds by itself, up to these values, but only as far as the largest
  // buffer that was freed. A collection frees many buffers at once.
  ::mallopt(M_MMAP_THRESHOLD, 32 << 20);
  ::mallopt(M_TRIM_THRESHOLD, 64 << 20);
#endif
}

}  // namespace apex::base
