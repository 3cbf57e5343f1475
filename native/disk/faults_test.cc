// Tests rare kernel results by wrapping pwrite, pwritev, pread, fdatasync and fstatvfs (the
// linker's --wrap). scripts/native-faults.sh makes the real calls fail.
#include <pthread.h>
#include <sys/statvfs.h>
#include <sys/uio.h>

#include <atomic>
#include <cerrno>
#include <chrono>
#include <fstream>
#include <thread>

#include "test/check.h"
#include "test/scratch.h"

namespace {

using apex::disk::Call;
using apex::disk::Kind;
using apex::test::create;
using apex::test::DiskUser;
using apex::test::on_file;
using apex::test::read;
using apex::test::Scratch;
using apex::test::write;
using Bytes = std::vector<std::uint8_t>;

// What the next calls do. Counted down: 0 means that the fault is over.
struct Faults {
  std::atomic<int> interruptions{0};
  std::atomic<bool> is_short{false};
  std::atomic<int> write_error{0};
  std::atomic<int> direct_error{0};
  std::atomic<int> sync_error{0};
  std::atomic<int> read_error{0};
  std::atomic<int> sync_calls{0};
  std::atomic<bool> ends_thread{false};
  // The free space to report; -1: the real value.
  std::atomic<long> free_bytes{-1};
};

Faults faults;  // NOLINT: the wrappers need a global

void clear() {
  faults.interruptions = 0;
  faults.is_short = false;
  faults.write_error = 0;
  faults.direct_error = 0;
  faults.sync_error = 0;
  faults.read_error = 0;
  faults.sync_calls = 0;
  faults.ends_thread = false;
  faults.free_bytes = -1;
}

bool interrupts() {
  if (faults.interruptions.load() <= 0) return false;
  faults.interruptions--;
  errno = EINTR;
  return true;
}

bool fails(const std::atomic<int>& error) {
  if (error.load() == 0) return false;
  errno = error.load();
  return true;
}

std::size_t shortened(std::size_t size) {
  return faults.is_short.load() && size > 4096 ? size / 2 / 4096 * 4096 + 4096 : size;
}

}  // namespace

// The linker gives these names.
// NOLINTBEGIN(bugprone-reserved-identifier, readability-identifier-naming)
extern "C" {
ssize_t __real_pwrite(int, const void*, size_t, off_t);
ssize_t __real_pwritev(int, const iovec*, int, off_t);
ssize_t __real_pread(int, void*, size_t, off_t);
int __real_fdatasync(int);
int __real_fstatvfs(int, struct statvfs*);

ssize_t __wrap_pwrite(int fd, const void* data, size_t size, off_t offset) {
  if (interrupts()) return -1;
  if (fails(faults.direct_error) || fails(faults.write_error)) return -1;
  return __real_pwrite(fd, data, shortened(size), offset);
}

ssize_t __wrap_pwritev(int fd, const iovec* parts, int count, off_t offset) {
  if (interrupts() || fails(faults.write_error)) return -1;
  if (!faults.is_short.load()) return __real_pwritev(fd, parts, count, offset);
  // Three bytes at a time, across part boundaries.
  const size_t size = parts[0].iov_len < 3 ? parts[0].iov_len : 3;
  return __real_pwrite(fd, parts[0].iov_base, size, offset);
}

ssize_t __wrap_pread(int fd, void* data, size_t size, off_t offset) {
  if (interrupts() || fails(faults.read_error)) return -1;
  return __real_pread(fd, data, shortened(size), offset);
}

int __wrap_fdatasync(int fd) {
  if (interrupts()) return -1;
  faults.sync_calls++;
  if (faults.ends_thread.exchange(false)) ::pthread_exit(nullptr);
  if (fails(faults.sync_error)) return -1;
  return __real_fdatasync(fd);
}

int __wrap_fstatvfs(int fd, struct statvfs* status) {
  const int result = __real_fstatvfs(fd, status);
  const long free_bytes = faults.free_bytes.load();
  if (free_bytes < 0) return result;
  status->f_frsize = 1;
  status->f_bavail = static_cast<fsblkcnt_t>(free_bytes);
  return 0;
}
}
// NOLINTEND(bugprone-reserved-identifier, readability-identifier-naming)

namespace {

// A disk with a file of 64 KiB whose bytes are known to be synced.
struct Ground {
  Ground() : user(scratch.path()) {
    CHECK_EQUAL(run(create("a", 65536)), 0);
    CHECK_EQUAL(run(on_file(Kind::kSync, "a")), 0);
    clear();
  }
  ~Ground() { clear(); }
  Ground(const Ground&) = delete;
  Ground& operator=(const Ground&) = delete;

  int run(apex::disk::Operation operation) {
    const auto done = user.run(std::move(operation));
    call = done->outcome.call;
    return done->outcome.error;
  }
  Bytes content(std::size_t offset, std::size_t size) {
    Bytes bytes(size);
    CHECK_EQUAL(run(read("a", offset, bytes, false)), 0);
    return bytes;
  }

  Scratch scratch;
  DiskUser user;
  Call call = Call::kNone;
};

}  // namespace

TEST("every interrupted call is retried") {
  Ground ground;
  const Bytes block(4096, 7);
  faults.interruptions = 3;
  CHECK_EQUAL(ground.run(write("a", 4096, block, true)), 0);
  faults.interruptions = 3;
  CHECK_EQUAL(ground.run(write("a", 10, Bytes(5, 8), true)), 0);
  faults.interruptions = 3;
  CHECK_EQUAL(ground.run(on_file(Kind::kSync, "a")), 0);
  faults.interruptions = 3;
  CHECK(ground.content(4096, 4096) == block);
}

TEST("short writes continue on both write paths, and so do short reads") {
  Ground ground;
  faults.is_short = true;
  const Bytes blocks(16384, 7);
  CHECK_EQUAL(ground.run(write("a", 4096, blocks, true)), 0);
  const Bytes odd(100, 9);
  CHECK_EQUAL(ground.run(write("a", 5, odd, true)), 0);
  CHECK(ground.content(4096, 16384) == blocks);
  CHECK(ground.content(5, 100) == odd);
}

TEST("a file system without O_DIRECT gets buffered writes") {
  Ground ground;
  const Bytes block(4096, 7);
  faults.direct_error = EINVAL;
  CHECK_EQUAL(ground.run(write("a", 4096, block, true)), 0);
  CHECK_EQUAL(faults.sync_calls.load(), 1);
  CHECK_EQUAL(ground.run(write("a", 8192, block, true)), 0);
  CHECK_EQUAL(ground.user.disk().direct_writes(), 0U);
  CHECK(ground.content(8192, 4096) == block);
}

TEST("a failed sync is reported and not retried, and no later sync is attempted") {
  Ground ground;
  faults.sync_error = EIO;
  CHECK_EQUAL(ground.run(write("a", 10, Bytes(5, 8), true)), EIO);
  CHECK(ground.call == Call::kSync);
  CHECK_EQUAL(faults.sync_calls.load(), 1);
  faults.sync_error = 0;
  CHECK_EQUAL(ground.run(on_file(Kind::kSync, "a")), EIO);
  CHECK(ground.call == Call::kSyncBefore);
  CHECK_EQUAL(ground.run(write("a", 4096, Bytes(4096, 8), true)), EIO);
  CHECK_EQUAL(ground.run(on_file(Kind::kSyncDirectory, "")), EIO);
  CHECK_EQUAL(faults.sync_calls.load(), 1);
  CHECK_EQUAL(ground.user.disk().direct_writes(), 0U);
  // Operations that promise no durability still work.
  CHECK_EQUAL(ground.run(write("a", 10, Bytes(5, 8), false)), 0);
  CHECK(ground.content(10, 5) == Bytes(5, 8));
}

TEST("an error of a direct write is a failed sync") {
  Ground ground;
  faults.direct_error = EIO;
  CHECK_EQUAL(ground.run(write("a", 4096, Bytes(4096, 8), true)), EIO);
  faults.direct_error = 0;
  CHECK_EQUAL(ground.run(on_file(Kind::kSync, "a")), EIO);
  CHECK_EQUAL(faults.sync_calls.load(), 0);
}

TEST("a full disk is reported, and writes work again once there is space") {
  Ground ground;
  for (const int error : {ENOSPC, EDQUOT}) {
    faults.write_error = error;
    CHECK_EQUAL(ground.run(write("a", 4096, Bytes(4096, 8), true)), error);
    CHECK_EQUAL(ground.run(write("a", 1, Bytes(5, 8), false)), error);
    CHECK_EQUAL(ground.run(create("b", 100)), error);
    faults.write_error = 0;
    CHECK_EQUAL(ground.run(write("a", 4096, Bytes(4096, 8), true)), 0);
    CHECK_EQUAL(ground.run(create("b", 100)), 0);
    CHECK_EQUAL(ground.run(on_file(Kind::kRemove, "b")), 0);
  }
}

TEST("a file that does not fit takes no space; its existing bytes count") {
  Ground ground;
  faults.free_bytes = 65535;
  CHECK_EQUAL(ground.run(create("b", 65536)), ENOSPC);
  CHECK_EQUAL(std::filesystem::file_size(ground.scratch.path() + "/b"), 0U);
  CHECK_EQUAL(ground.run(create("a", 131072)), ENOSPC);
  CHECK_EQUAL(ground.run(create("a", 131071)), 0);
  faults.free_bytes = 65536;
  CHECK_EQUAL(ground.run(create("b", 65536)), 0);
}

TEST("a large file is freed in steps, unless a backup has it open or linked") {
  constexpr std::uint64_t kBytes = std::uint64_t{8} << 20;
  Ground ground;
  const std::string path = ground.scratch.path() + "/large";
  const auto syncs_of_removal = [&] {
    faults.sync_calls = 0;
    CHECK_EQUAL(ground.run(on_file(Kind::kRemove, "large")), 0);
    CHECK(!std::filesystem::exists(path));
    return faults.sync_calls.load();
  };
  CHECK_EQUAL(ground.run(create("large", kBytes)), 0);
  CHECK_EQUAL(syncs_of_removal(), 3);

  CHECK_EQUAL(ground.run(create("large", kBytes)), 0);
  std::filesystem::create_hard_link(path, path + ".backup");
  CHECK_EQUAL(syncs_of_removal(), 0);
  CHECK_EQUAL(std::filesystem::file_size(path + ".backup"), kBytes);

  CHECK_EQUAL(ground.run(create("large", kBytes)), 0);
  std::ifstream reader(path);
  CHECK_EQUAL(syncs_of_removal(), 0);
  CHECK_EQUAL(static_cast<std::uint64_t>(reader.seekg(0, std::ios::end).tellg()), kBytes);

  // The removed bytes do not matter, so an error only ends the steps.
  CHECK_EQUAL(ground.run(create("large", kBytes)), 0);
  faults.sync_error = ENOSPC;
  CHECK_EQUAL(syncs_of_removal(), 1);
  faults.sync_error = 0;
  CHECK_EQUAL(ground.run(write("a", 4096, Bytes(4096, 8), true)), 0);
}

TEST("a read error is reported and affects no other operation") {
  Ground ground;
  faults.read_error = EIO;
  Bytes into(100);
  CHECK_EQUAL(ground.run(read("a", 0, into, false)), EIO);
  CHECK_EQUAL(ground.run(read("a", 0, into, true)), EIO);
  faults.read_error = 0;
  CHECK_EQUAL(ground.run(write("a", 4096, Bytes(4096, 8), true)), 0);
}

// The thread's operation never completes; the port fails it with EIO (src/runtime/native/disk.ts).
// Skipped under ASan, which rightly reports that operation as a leak.
#if !defined(__SANITIZE_ADDRESS__)
TEST("a thread that dies during a sync is detected, and the others continue") {
  Ground ground;
  CHECK_EQUAL(ground.run(write("a", 0, Bytes(100, 1), false)), 0);
  CHECK(ground.user.disk().is_up());
  faults.ends_thread = true;
  ground.user.submit(on_file(Kind::kSync, "a"));
  while (ground.user.disk().is_up()) std::this_thread::sleep_for(std::chrono::milliseconds(1));
  CHECK_EQUAL(ground.run(create("b", 4096)), 0);
}
#endif

int main() { return apex::test::run(); }
