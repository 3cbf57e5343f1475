// One write at a time through Linux AIO, for a thread that must not wait for the disk.
//
// 1. A write has RWF_NOWAIT. It ends with EAGAIN where the kernel would first have to wait for a
//    lock, allocate blocks or drop cached pages.
// 2. Results are read from the kernel's ring, which is mapped into the process. So a write costs
//    two system calls: io_submit, and reading the eventfd that announces its result.
// 3. Only one thread uses an instance.
#pragma once

#include <linux/aio_abi.h>

#include <cstdint>

#include "base/wakeup.h"
#include "disk/operation.h"

namespace apex::disk {

class Aio final {
 public:
  Aio() = default;
  Aio(const Aio&) = delete;
  Aio& operator=(const Aio&) = delete;
  ~Aio() { close(); }

  // 0, or errno. The other functions need an open instance.
  int open();
  // Waits for the write in flight, and drops its result.
  void close();
  // Readable when a write has ended.
  int fd() const { return ended_.fd(); }

  // Starts a write to a file that has O_DIRECT. An errno means that nothing was written.
  int submit(int file, std::uint64_t offset, Part bytes);
  // Whether the write has ended. It makes no system call.
  bool has_result() const;
  // Makes `fd` unreadable. If the write has ended, `result` is its bytes or minus its errno.
  bool take_result(std::int64_t& result);

 private:
  aio_context_t context_ = 0;
  base::Wakeup ended_;
};

}  // namespace apex::disk
