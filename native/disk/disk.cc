#include "disk/disk.h"

#include <sys/statvfs.h>

#include <algorithm>
#include <cerrno>
#include <utility>

namespace apex::disk {
namespace {

using Clock = std::chrono::steady_clock;

constexpr std::chrono::milliseconds kRefresh{900};
// Rule 7: a flush that takes longer is slow, and this many quick ones must follow it.
constexpr double kSlowFlushSeconds = 0.01;
constexpr int kQuickFlushesMin = 64;
// Rule 7: a longer time without a flush is a pause.
constexpr std::chrono::milliseconds kPause{20};

// The log writes whole blocks. The synced pieces of a snapshot start and end anywhere.
bool is_log_flush(const Operation& operation) {
  return operation.kind == Kind::kWrite && operation.sync && operation.offset % kBlockBytes == 0 &&
         operation.part_bytes() % kBlockBytes == 0;
}

// Whether a write that AIO has ended with this error is the last one that it gets (rule 6).
bool ends_aio(int error) {
  return error == EOPNOTSUPP || (!is_declined(error) && !is_lack_of_space(error));
}

// The files on which an operation must wait for earlier ones.
std::vector<const std::string*> names_of(const Operation& operation) {
  switch (operation.kind) {
    case Kind::kRename:
      if (operation.source_is_target()) return {&operation.file};
      return {&operation.file, &operation.target};
    case Kind::kSyncDirectory:
    case Kind::kList:
      return {};
    default:
      return {&operation.file};
  }
}

}  // namespace

Disk::Disk(std::string directory, std::string hidden_file, std::function<void()> wake)
    : directory_(directory),
      wake_(std::move(wake)),
      performer_(std::move(directory), std::move(hidden_file)) {}

int Disk::start() {
  if (!refresh_free()) return errno;
  refresh_at_ = Clock::now() + kRefresh;
  for (base::Thread& thread : threads_) {
    const int error = thread.start("apex-disk", [this] { work(); });
    if (error != 0) {
      stop();
      return error;
    }
  }
  return 0;
}

int Disk::start_aio() {
  aio_error_ = aio_.open();
  return aio_error_;
}

void Disk::submit(std::vector<std::unique_ptr<Operation>> operations) {
  std::size_t ready = 0;
  Operation* for_aio = nullptr;
  {
    const std::lock_guard lock(mutex_);
    if (is_stopped_) return;
    for (std::unique_ptr<Operation>& owned : operations) {
      Operation* const operation = owned.get();
      waiting_[operation] = std::move(owned);
      for (const std::string* name : names_of(*operation)) lanes_[*name].push_back(operation);
      if (!is_first(operation)) continue;
      if (for_aio == nullptr && may_use_aio(*operation)) {
        for_aio = operation;
        continue;
      }
      make_ready(operation);
      ready++;
    }
  }
  // Notify outside the lock, or the woken worker would block on it.
  for (; ready > 0; ready--) has_work_.notify_one();
  if (for_aio != nullptr) submit_to_aio(for_aio);
}

// The write needs no place in a lane, because nothing can be submitted before it ends.
bool Disk::write_now(Operation& operation) {
  std::unique_lock lock(mutex_);
  if (is_stopped_ || lanes_.contains(operation.file)) return false;
  lock.unlock();
  operation.way = Way::kCaller;
  performer_.perform(operation, caller_staging_);
  lock.lock();
  note_flush(operation);
  return true;
}

// Needs the lock.
bool Disk::may_use_aio(const Operation& operation) const {
  if (aio_error_ != 0 || has_aio_write() || quick_flushes_owed_ > 0) return false;
  return is_log_flush(operation) && Clock::now() - flush_ended_at_ <= kPause;
}

void Disk::submit_to_aio(Operation* operation) {
  Handle* const handle = performer_.begin_direct(*operation, aio_staging_);
  if (handle == nullptr) return give_to_worker(operation);
  const double begun = now_seconds();
  const Part bytes{aio_staging_.data(), operation->part_bytes()};
  if (const int error = aio_.submit(handle->direct.get(), operation->offset, bytes); error != 0) {
    if (error != EAGAIN && error != EINTR) aio_error_ = error;
    performer_.end_direct(*operation, handle, 0);
    return give_to_worker(operation);
  }
  in_kernel_ = {operation, handle, begun};
  // A declined write has its result at once, and need not wait until the caller polls.
  if (aio_.has_result() && take_aio_result(now_seconds())) wake_();
}

void Disk::finish_aio(double ended_by) { take_aio_result(ended_by); }

// Returns whether the completion queue has become non-empty.
bool Disk::take_aio_result(double ended_by) {
  std::int64_t result = 0;
  if (!aio_.take_result(result)) return false;
  const auto [operation, handle, begun] = std::exchange(in_kernel_, {});
  if (result < 0 && ends_aio(static_cast<int>(-result))) aio_error_ = static_cast<int>(-result);
  if (!performer_.end_direct(*operation, handle, result)) {
    give_to_worker(operation);
    return false;
  }
  operation->way = Way::kAio;
  operation->sync_seconds = std::max(0.0, std::min(ended_by, now_seconds()) - begun);
  const std::lock_guard lock(mutex_);
  return finish(std::move(waiting_.extract(operation).mapped()));
}

void Disk::give_to_worker(Operation* operation) {
  {
    const std::lock_guard lock(mutex_);
    make_ready(operation);
  }
  has_work_.notify_one();
}

// Needs the lock.
void Disk::note_flush(const Operation& operation) {
  flush_ended_at_ = Clock::now();
  if (operation.sync_seconds > kSlowFlushSeconds) {
    quick_flushes_owed_ = kQuickFlushesMin;
  } else if (quick_flushes_owed_ > 0) {
    quick_flushes_owed_--;
  }
}

Operation* Disk::take_completed() { return static_cast<Operation*>(completed_.take_all()); }

void Disk::stop() {
  {
    const std::lock_guard lock(mutex_);
    is_stopped_ = true;
  }
  has_work_.notify_all();
  for (base::Thread& thread : threads_) thread.join();
  aio_.close();
  in_kernel_ = {};
  for (Operation* done = take_completed(); done != nullptr;) {
    const std::unique_ptr<Operation> owned(done);
    done = static_cast<Operation*>(done->next);
  }
}

bool Disk::is_up() {
  for (base::Thread& thread : threads_) {
    if (thread.has_ended()) return false;
  }
  return true;
}

void Disk::work() {
  AlignedBuffer staging;
  std::unique_lock lock(mutex_);
  while (Operation* const operation = next(lock)) {
    std::unique_ptr<Operation> owned = std::move(waiting_.extract(operation).mapped());
    lock.unlock();
    performer_.perform(*owned, staging);
    lock.lock();
    if (finish(std::move(owned))) wake_();
  }
}

// Waits for an operation that may run; null when the disk is stopped.
Operation* Disk::next(std::unique_lock<std::mutex>& lock) {
  while (!is_stopped_) {
    if (!is_refreshing_ && Clock::now() >= refresh_at_) {
      is_refreshing_ = true;
      lock.unlock();
      // On failure keep the last value: it is only advisory, and writes report their own errors.
      refresh_free();
      lock.lock();
      is_refreshing_ = false;
      refresh_at_ = Clock::now() + kRefresh;
      continue;
    }
    if (!durable_.empty()) {
      Operation* const operation = durable_.front();
      durable_.pop_front();
      return operation;
    }
    if (!others_.empty() && others_running_ < kWorkers - 1) {
      Operation* const operation = others_.front();
      others_.pop_front();
      others_running_++;
      return operation;
    }
    has_work_.wait_until(lock, is_refreshing_ ? Clock::now() + kRefresh : refresh_at_);
  }
  return nullptr;
}

// Unblocks the operations that waited for this one, and queues its completion. Needs the lock.
// Returns whether the queue has become non-empty.
bool Disk::finish(std::unique_ptr<Operation> owned) {
  Operation* const operation = owned.release();
  if (is_log_flush(*operation)) {
    note_flush(*operation);
  } else {
    others_running_--;
    if (!others_.empty()) has_work_.notify_one();
  }
  for (const std::string* name : names_of(*operation)) leave(*name);
  return completed_.push(operation);
}

void Disk::leave(const std::string& name) {
  const auto lane = lanes_.find(name);
  lane->second.pop_front();
  if (lane->second.empty()) {
    lanes_.erase(lane);
    return;
  }
  Operation* const first = lane->second.front();
  if (!is_first(first)) return;
  make_ready(first);
  has_work_.notify_one();
}

bool Disk::is_first(Operation* operation) {
  for (const std::string* name : names_of(*operation)) {
    if (lanes_[*name].front() != operation) return false;
  }
  return true;
}

void Disk::make_ready(Operation* operation) {
  (is_log_flush(*operation) ? durable_ : others_).push_back(operation);
}

bool Disk::refresh_free() {
  struct statvfs status {};
  if (::statvfs(directory_.c_str(), &status) != 0) return false;
  free_bytes_.store(static_cast<std::uint64_t>(status.f_bavail) * status.f_frsize,
                    std::memory_order_relaxed);
  return true;
}

}  // namespace apex::disk
