// Large zeroed memory regions for slabs, mapped directly from the kernel.
//
// They request huge pages (MADV_HUGEPAGE), because with 4 KiB pages nearly every random table
// lookup misses the TLB. The kernel may still use small pages.
#pragma once

#include <cstddef>

namespace apex::base {

// Null when there is no memory. The start is aligned to 2 MiB if `bytes` is at least that.
void* map_region(std::size_t bytes);
void unmap_region(void* start, std::size_t bytes);

// Returns the whole huge pages within the range to the kernel. They read as zeros afterwards.
// Smaller holes would not last: the kernel fills them again when it merges pages.
void discard_pages(void* start, std::size_t bytes);

// Returns the free pages of malloc's heap to the kernel. Only glibc needs to be asked.
void trim_heap();

// Makes glibc's malloc keep freed buffers for the next ones, which then cause no page faults. This
// changes the whole process. `trim_heap` still returns the memory.
void keep_freed_heap();

}  // namespace apex::base
