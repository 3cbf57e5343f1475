// Tests the ways around the workers: Linux AIO, and a write on the caller's thread. The linker
// wraps `syscall`, so that a test can refuse a request, or spoil it and get the kernel's result.
#include <linux/aio_abi.h>
#include <sys/syscall.h>
#include <sys/uio.h>

#include <atomic>
#include <cerrno>
#include <chrono>
#include <thread>

#include "test/check.h"
#include "test/scratch.h"

namespace {

using apex::disk::Call;
using apex::disk::Kind;
using apex::disk::Operation;
using apex::disk::Way;
using apex::test::create;
using apex::test::DiskUser;
using apex::test::on_file;
using apex::test::read;
using apex::test::Scratch;
using apex::test::write;
using Bytes = std::vector<std::uint8_t>;

constexpr std::size_t kBlock = 4096;

struct Faults {
  int setup_error = 0;
  int submit_error = 0;
  void (*spoil)(iocb&) = nullptr;
  int submissions = 0;
};

// The buffered path, which the workers take.
struct Plain {
  std::atomic<int> write_error{0};
  std::atomic<int> sync_error{0};
  std::atomic<int> syncs{0};
};

int fail_with(int error) {
  errno = error;
  return -1;
}

Plain plain;                              // NOLINT
Faults faults;                            // NOLINT: the wrappers need a global
std::atomic<bool> is_pwrite_slow{false};  // NOLINT

}  // namespace

// The linker gives these names.
// NOLINTBEGIN(bugprone-reserved-identifier, readability-identifier-naming)
extern "C" {
long __real_syscall(long, ...);
ssize_t __real_pwrite(int, const void*, size_t, off_t);
ssize_t __real_pwritev(int, const iovec*, int, off_t);
int __real_fdatasync(int);

long __wrap_syscall(long number, long a, long b, long c, long d, long e, long f) {
  if (number == SYS_io_submit) faults.submissions++;
  const int error = number == SYS_io_setup    ? faults.setup_error
                    : number == SYS_io_submit ? faults.submit_error
                                              : 0;
  if (error != 0) return fail_with(error);
  if (number == SYS_io_submit && faults.spoil != nullptr) {
    faults.spoil(**reinterpret_cast<iocb**>(c));
  }
  return __real_syscall(number, a, b, c, d, e, f);
}

ssize_t __wrap_pwrite(int fd, const void* data, size_t size, off_t offset) {
  if (is_pwrite_slow.load()) std::this_thread::sleep_for(std::chrono::milliseconds(11));
  return __real_pwrite(fd, data, size, offset);
}

ssize_t __wrap_pwritev(int fd, const iovec* parts, int count, off_t offset) {
  if (plain.write_error != 0) return fail_with(plain.write_error);
  return __real_pwritev(fd, parts, count, offset);
}

int __wrap_fdatasync(int fd) {
  plain.syncs++;
  return plain.sync_error != 0 ? fail_with(plain.sync_error) : __real_fdatasync(fd);
}
}
// NOLINTEND(bugprone-reserved-identifier, readability-identifier-naming)

namespace {

// A disk with AIO, and a file of 16 blocks whose bytes are known to be synced.
struct Ground {
  explicit Ground(Faults initial = {}) : user(scratch.path()) {
    faults = initial;
    plain.write_error = plain.sync_error = 0;
    user.disk().start_aio();
    CHECK_EQUAL(user.run(create("a", 16 * kBlock))->outcome.error, 0);
    CHECK_EQUAL(user.run(on_file(Kind::kSync, "a"))->outcome.error, 0);
  }

  // Writes two blocks with new bytes. If that succeeds, the disk must have them.
  std::unique_ptr<Operation> flush() {
    bytes.assign(2 * kBlock, ++fill);
    auto done = user.run(write("a", kBlock, bytes, true));
    if (!done->outcome.failed()) CHECK(content() == bytes);
    return done;
  }

  // A busy machine makes some flushes slow, and some file systems decline some. So this repeats
  // flushes until one is as wanted.
  template <typename Wanted>
  bool flush_until(Wanted is_wanted) {
    for (int tries = 0; tries < 2000; tries++) {
      last = flush();
      if (is_wanted()) return true;
    }
    return false;
  }
  bool reach_aio() {
    return flush_until([&] { return last->way == Way::kAio; });
  }
  bool reach_submission() {
    const int before = faults.submissions;
    return flush_until([&] { return faults.submissions > before; });
  }
  // The kernel ends a write from an unmapped buffer with EFAULT.
  bool reach_error() {
    faults.spoil = [](iocb& request) { request.aio_buf = kBlock; };
    return flush_until([&] { return user.disk().aio_error() != 0; });
  }

  Bytes content() {
    Bytes found(2 * kBlock);
    CHECK_EQUAL(user.run(read("a", kBlock, found, true))->outcome.error, 0);
    return found;
  }

  Scratch scratch;
  Bytes bytes;
  DiskUser user;
  std::uint8_t fill = 0;
  std::unique_ptr<Operation> last;
};

}  // namespace

TEST("flushes go to AIO and are timed, also after its ring has wrapped around") {
  Ground ground;
  CHECK(ground.flush()->way == Way::kWorker);
  for (int count = 0; count < 300; count++) {
    CHECK(ground.reach_aio());
    CHECK(ground.last->sync_seconds > 0);
  }
}

TEST("a write over cached pages is declined once, and a worker drops them") {
  Ground ground;
  CHECK(ground.reach_aio());
  Bytes all(16 * kBlock);
  CHECK_EQUAL(ground.user.run(read("a", 0, all, false))->outcome.error, 0);
  const Bytes block(kBlock, 9);
  const auto done = ground.user.run(write("a", 4 * kBlock, block, true));
  CHECK_EQUAL(done->outcome.error, 0);
  CHECK(done->way == Way::kWorker);
  CHECK_EQUAL(ground.user.disk().aio_error(), 0);
  CHECK(ground.reach_aio());
}

TEST("a file with unsynced bytes gets no write through AIO") {
  Ground ground;
  CHECK(ground.reach_aio());
  CHECK_EQUAL(ground.user.run(write("a", 0, Bytes(5, 1), false))->outcome.error, 0);
  CHECK(ground.flush()->way == Way::kWorker);
}

TEST("later operations on the file wait for a write that AIO has") {
  Ground ground;
  CHECK(ground.reach_aio());
  const Bytes first(2 * kBlock, 201);
  const Bytes second(2 * kBlock, 202);
  Bytes between(2 * kBlock);
  ground.user.submit(write("a", kBlock, first, true));
  ground.user.submit(read("a", kBlock, between, false));
  ground.user.await(ground.user.submit(write("a", kBlock, second, true)));
  CHECK(between == first);
  CHECK(ground.content() == second);
}

TEST("the workers make all flushes if the kernel forbids AIO") {
  Ground ground({.setup_error = EPERM});
  for (int count = 0; count < 3; count++) CHECK_EQUAL(ground.flush()->outcome.error, 0);
  CHECK_EQUAL(ground.user.disk().aio_error(), EPERM);
  CHECK_EQUAL(faults.submissions, 0);
}

TEST("a refused submission goes to a worker, and a lasting refusal ends the use of AIO") {
  for (const int error : {EAGAIN, EINTR, EPERM, EOPNOTSUPP}) {
    Ground ground({.submit_error = error});
    CHECK(ground.reach_submission());
    CHECK_EQUAL(ground.last->outcome.error, 0);
    CHECK(ground.last->way == Way::kWorker);
    CHECK_EQUAL(ground.user.disk().aio_error(), error == EAGAIN || error == EINTR ? 0 : error);
  }
}

TEST("a worker repeats a write that was short or invalid") {
  using Spoil = void (*)(iocb&);
  const Spoil shorten = [](iocb& request) { request.aio_nbytes = kBlock; };
  const Spoil misalign = [](iocb& request) { request.aio_offset++; };
  for (const Spoil spoil : {shorten, misalign}) {
    Ground ground;
    CHECK(ground.reach_aio());
    faults.spoil = spoil;
    CHECK(ground.reach_submission());
    CHECK_EQUAL(ground.last->outcome.error, 0);
    CHECK(ground.last->way == Way::kWorker);
  }
}

TEST("after an error of AIO, a worker writes and syncs all bytes again, and AIO gets no more") {
  Ground ground;
  const int syncs = plain.syncs;
  CHECK(ground.reach_error());
  CHECK_EQUAL(ground.last->outcome.error, 0);
  CHECK(ground.last->way == Way::kWorker);
  CHECK_EQUAL(plain.syncs - syncs, 1);
  CHECK_EQUAL(ground.user.disk().aio_error(), EFAULT);
  const int submissions = faults.submissions;
  for (int count = 0; count < 100; count++) CHECK_EQUAL(ground.flush()->outcome.error, 0);
  CHECK_EQUAL(faults.submissions, submissions);
}

TEST("no sync follows an error of AIO if the plain write fails too") {
  Ground ground;
  const int syncs = plain.syncs;
  plain.write_error = EIO;
  CHECK(ground.reach_error());
  CHECK_EQUAL(ground.last->outcome.error, EIO);
  CHECK_EQUAL(plain.syncs - syncs, 0);
}

TEST("if the sync after an error of AIO fails, no way tries another") {
  Ground ground;
  const int syncs = plain.syncs;
  plain.sync_error = EIO;
  CHECK(ground.reach_error());
  CHECK_EQUAL(ground.last->outcome.error, EIO);
  CHECK(ground.last->outcome.call == Call::kSync);
  CHECK(ground.last->sync_seconds < 0);
  plain.sync_error = 0;
  faults = {};
  CHECK(ground.flush()->outcome.call == Call::kSyncBefore);
  Operation own = write("a", kBlock, ground.bytes, true);
  CHECK(ground.user.disk().write_now(own));
  CHECK(own.outcome.call == Call::kSyncBefore);
  CHECK_EQUAL(faults.submissions, 0);
  CHECK_EQUAL(plain.syncs - syncs, 1);
}

TEST("after a slow flush, AIO gets none until the workers have made quick ones") {
  Ground ground;
  CHECK(ground.reach_aio());
  Operation own = write("a", kBlock, ground.bytes, true);
  is_pwrite_slow = true;
  CHECK(ground.user.disk().write_now(own));
  is_pwrite_slow = false;
  for (int count = 0; count < 64; count++) CHECK(ground.flush()->way == Way::kWorker);
  CHECK(ground.reach_aio());
}

TEST("a worker makes the first flush after a pause") {
  Ground ground;
  CHECK(ground.reach_aio());
  std::this_thread::sleep_for(std::chrono::milliseconds(21));
  CHECK(ground.flush()->way == Way::kWorker);
  CHECK(ground.reach_aio());
}

TEST("the caller writes only if no other operation has the file") {
  Ground ground;
  const Bytes bytes(2 * kBlock, 203);
  Operation own = write("a", kBlock, bytes, true);
  bool was_held = false;
  while (!was_held) {
    CHECK(ground.reach_aio());
    const double ticket = ground.user.submit(write("a", kBlock, ground.bytes, true));
    was_held = ground.user.disk().has_aio_write();
    if (was_held) CHECK(!ground.user.disk().write_now(own));
    ground.user.await(ticket);
  }
  CHECK(ground.user.disk().write_now(own));
  CHECK(own.way == Way::kCaller && own.sync_seconds > 0);
  CHECK(ground.content() == bytes);
}

TEST("a disk stops while AIO has a write") {
  Ground ground;
  CHECK(ground.reach_aio());
  ground.user.submit(write("a", kBlock, ground.bytes, true));
  ground.user.disk().stop();
  CHECK(!ground.user.disk().has_aio_write());
}

int main() {
  {
    Ground ground;
    const auto is_refused = [&] { return ground.user.disk().aio_error() != 0; };
    ground.flush_until([&] { return is_refused() || ground.last->way == Way::kAio; });
    // This kernel or file system has no AIO, or no O_DIRECT.
    if (is_refused() || ground.user.disk().direct_writes() == 0) return 77;
  }
  return apex::test::run();
}
