#include "disk/aio.h"

#include <linux/fs.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>

namespace apex::disk {
namespace {

// A context's id is the address of this header, which the results follow (the kernel's fs/aio.c).
struct Ring {
  std::uint32_t id;
  std::uint32_t capacity;
  // We advance `head`, and the kernel advances `tail` after it has stored a result.
  std::atomic<std::uint32_t> head;
  std::atomic<std::uint32_t> tail;
  std::uint32_t magic;
  std::uint32_t compatible_features;
  std::uint32_t incompatible_features;
  std::uint32_t header_bytes;
};

constexpr std::uint32_t kRingMagic = 0xa10a10a1;

Ring& ring_of(aio_context_t context) { return *reinterpret_cast<Ring*>(context); }  // NOLINT

}  // namespace

int Aio::open() {
  if (const int error = ended_.open(); error != 0) return error;
  if (::syscall(SYS_io_setup, 1L, &context_) != 0) return errno;
  const Ring& ring = ring_of(context_);
  const bool is_known = ring.magic == kRingMagic && ring.incompatible_features == 0 &&
                        ring.header_bytes == sizeof(Ring);
  if (is_known) return 0;
  close();
  return ENOSYS;
}

void Aio::close() {
  if (context_ != 0) ::syscall(SYS_io_destroy, context_);
  context_ = 0;
}

int Aio::submit(int file, std::uint64_t offset, Part bytes) {
  iocb request{};
  request.aio_lio_opcode = IOCB_CMD_PWRITE;
  request.aio_rw_flags = RWF_NOWAIT;
  request.aio_fildes = static_cast<std::uint32_t>(file);
  request.aio_buf = reinterpret_cast<std::uintptr_t>(bytes.data);
  request.aio_nbytes = bytes.size;
  request.aio_offset = static_cast<std::int64_t>(offset);
  request.aio_flags = IOCB_FLAG_RESFD;
  request.aio_resfd = static_cast<std::uint32_t>(ended_.fd());
  iocb* requests[] = {&request};
  const long count = ::syscall(SYS_io_submit, context_, 1L, requests);
  if (count == 1) return 0;
  return count == 0 ? EAGAIN : errno;
}

bool Aio::has_result() const {
  const Ring& ring = ring_of(context_);
  return ring.head.load(std::memory_order_relaxed) != ring.tail.load(std::memory_order_acquire);
}

bool Aio::take_result(std::int64_t& result) {
  ended_.clear();
  if (!has_result()) return false;
  Ring& ring = ring_of(context_);
  const std::uint32_t head = ring.head.load(std::memory_order_relaxed);
  result = reinterpret_cast<const io_event*>(&ring + 1)[head].res;
  ring.head.store((head + 1) % ring.capacity, std::memory_order_release);
  return true;
}

}  // namespace apex::disk
