// The binding of native/disk: a data directory served by threads (src/runtime/native/disk.ts).
//
//   diskOpen(directory, hiddenFile, results, deliver)   → a handle, or an errno
//   diskStartAio(handle)                                lets small flushes use Linux AIO
//   diskSubmit(handle, operations)                      submits a batch
//   diskWriteNow(handle, operation, row)                → 1 if it has written and filled `row`
//   diskFreeBytes(handle), diskIsUp(handle), diskAioError(handle)
//   diskClose(handle)                  waits for running operations; delivers nothing more
//
// 1. `operations` is flat: kind, ticket, then the kind's arguments (see `read_operation`).
// 2. `results` is a Float64Array with rows of kColumns: ticket, error, call, bytes read, sync
//    seconds, way. `deliver(count, files)` passes the number of filled rows. `files` is flat: for
//    each list operation its ticket, the file count, and each file's name and size.
// 3. Threads use a submission's memory until its completion is delivered or the disk is closed.
//    JavaScript must keep it alive, and must not change a write's bytes.
// 4. A disk that is still open is closed when its environment ends.
// 5. The loop sees the end of an AIO write only when it polls, and a long turn must not look like a
//    slow disk. So the write counts as ended soon after it was last known to be running.
#include "disk/disk.h"

#include <uv.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "addon/bindings.h"
#include "addon/napi.h"

namespace apex::addon {
namespace {

using disk::Disk;
using disk::Kind;
using disk::Operation;

constexpr std::size_t kColumns = 6;
// Rule 5: how soon after.
constexpr double kUnobservedSecondsMax = 0.0005;

std::string string_of(napi_env env, napi_value value) {
  std::size_t size = 0;
  must(napi_get_value_string_utf8(env, value, nullptr, 0, &size), "string_of");
  std::string text(size, '\0');
  must(napi_get_value_string_utf8(env, value, text.data(), size + 1, &size), "string_of");
  return text;
}

// One open disk: its threads, the handle that wakes the loop, and where completions go.
struct DiskBinding {
  napi_env env = nullptr;
  napi_ref results = nullptr;
  napi_ref deliver = nullptr;
  napi_async_context context = nullptr;
  napi_async_cleanup_hook_handle cleanup = nullptr;
  uv_async_t wake{};
  // These two are open only with AIO.
  uv_poll_t aio_ended{};
  uv_prepare_t before_poll{};
  int open_handles = 1;
  // When the AIO write was last seen running, and the loop's idle time before its last poll.
  double running_at = 0;
  std::uint64_t idle_nanos = 0;
  std::unique_ptr<Disk> disk;
  // Operations submitted but not yet delivered. They keep the event loop alive.
  std::size_t in_flight = 0;
  bool is_closed = false;
};

// Walks a flat array.
class Cursor final {
 public:
  Cursor(napi_env env, napi_value array) : env_(env), array_(array) {
    must(napi_get_array_length(env, array, &length_), "Cursor");
  }
  bool has_more() const { return at_ < length_; }
  napi_value value() {
    napi_value element = nullptr;
    must(napi_get_element(env_, array_, at_++, &element), "Cursor");
    return element;
  }
  double number() { return number_of(env_, value()); }
  std::string text() { return string_of(env_, value()); }
  Span bytes() { return bytes_of(env_, value()); }

 private:
  napi_env env_;
  napi_value array_;
  std::uint32_t at_ = 0;
  std::uint32_t length_ = 0;
};

// | kind | what follows kind and ticket |
// |---|---|
// | create | file, bytes |
// | write | file, offset, sync, count of parts, the parts |
// | read | file, offset, fresh, a Uint8Array to fill |
// | sync, remove | file |
// | rename | source, target |
// | sync-directory, list | |
std::unique_ptr<Operation> read_operation(Cursor& cursor) {
  auto operation = std::make_unique<Operation>();
  operation->kind = static_cast<Kind>(cursor.number());
  operation->ticket = cursor.number();
  switch (operation->kind) {
    case Kind::kCreate:
      operation->file = cursor.text();
      operation->bytes = static_cast<std::uint64_t>(cursor.number());
      break;
    case Kind::kWrite: {
      operation->file = cursor.text();
      operation->offset = static_cast<std::uint64_t>(cursor.number());
      operation->sync = cursor.number() != 0;
      const auto count = static_cast<std::size_t>(cursor.number());
      operation->parts.reserve(count);
      for (std::size_t at = 0; at < count; at++) {
        const Span part = cursor.bytes();
        operation->parts.push_back({part.data, part.size});
      }
      break;
    }
    case Kind::kRead: {
      operation->file = cursor.text();
      operation->offset = static_cast<std::uint64_t>(cursor.number());
      operation->fresh = cursor.number() != 0;
      const Span into = cursor.bytes();
      operation->into = into.data;
      operation->length = into.size;
      break;
    }
    case Kind::kSync:
    case Kind::kRemove:
      operation->file = cursor.text();
      break;
    case Kind::kRename:
      operation->file = cursor.text();
      operation->target = cursor.text();
      break;
    case Kind::kSyncDirectory:
    case Kind::kList:
      break;
  }
  return operation;
}

// Appends what a list found to the flat array.
void add_files(napi_env env, napi_value files, const Operation& operation) {
  std::uint32_t at = 0;
  must(napi_get_array_length(env, files, &at), "add_files");
  const auto add = [&](napi_value value) {
    must(napi_set_element(env, files, at++, value), "add_files");
  };
  add(number(env, operation.ticket));
  add(number(env, static_cast<double>(operation.found_files.size())));
  for (const disk::Found& found : operation.found_files) {
    napi_value name = nullptr;
    must(napi_create_string_utf8(env, found.name.data(), found.name.size(), &name), "add_files");
    add(name);
    add(number(env, static_cast<double>(found.bytes)));
  }
}

napi_value value_of(napi_env env, napi_ref reference) {
  napi_value value = nullptr;
  must(napi_get_reference_value(env, reference, &value), "value_of");
  return value;
}

void fill_row(double* row, const Operation& operation) {
  row[0] = operation.ticket;
  row[1] = operation.outcome.error;
  row[2] = static_cast<double>(operation.outcome.call);
  row[3] = static_cast<double>(operation.found_bytes);
  row[4] = operation.sync_seconds;
  row[5] = static_cast<double>(operation.way);
}

// Fills as many rows as fit and returns their count. The rest stays in `completed`.
std::size_t fill_rows(napi_env env, std::unique_ptr<Operation>& completed, Span rows,
                      napi_value files) {
  auto* const table = reinterpret_cast<double*>(rows.data);
  const std::size_t rows_max = rows.size / sizeof(double) / kColumns;
  std::size_t count = 0;
  while (completed != nullptr && count < rows_max) {
    fill_row(table + count++ * kColumns, *completed);
    if (completed->kind == Kind::kList) add_files(env, files, *completed);
    completed.reset(static_cast<Operation*>(completed->next));
  }
  return count;
}

void deliver_rows(DiskBinding& binding, std::size_t count, napi_value files) {
  const napi_env env = binding.env;
  binding.in_flight -= count;
  if (binding.in_flight == 0) uv_unref(reinterpret_cast<uv_handle_t*>(&binding.wake));
  napi_value global = nullptr;
  must(napi_get_global(env, &global), "deliver");
  const napi_value arguments[] = {number(env, static_cast<double>(count)), files};
  const napi_status status = napi_make_callback(
      env, binding.context, global, value_of(env, binding.deliver), 2, arguments, nullptr);
  if (status == napi_ok) return;
  // An exception from the callback is a bug, and is reported as uncaught.
  napi_value error = nullptr;
  bool is_thrown = false;
  if (napi_is_exception_pending(env, &is_thrown) == napi_ok && is_thrown &&
      napi_get_and_clear_last_exception(env, &error) == napi_ok) {
    napi_fatal_exception(env, error);
  }
}

void on_disk_wake(uv_async_t* handle) {
  auto& binding = *static_cast<DiskBinding*>(handle->data);
  if (binding.is_closed) return;
  const napi_env env = binding.env;
  std::unique_ptr<Operation> completed(binding.disk->take_completed());
  while (completed != nullptr) {
    napi_handle_scope scope = nullptr;
    if (napi_open_handle_scope(env, &scope) != napi_ok) return;
    napi_value files = nullptr;
    must(napi_create_array(env, &files), "on_disk_wake");
    Span rows;
    std::size_t length = 0;
    void* data = nullptr;
    must(napi_get_typedarray_info(env, value_of(env, binding.results), nullptr, &length, &data,
                                  nullptr, nullptr),
         "on_disk_wake");
    rows.data = static_cast<std::uint8_t*>(data);
    rows.size = length * sizeof(double);
    const std::size_t count = fill_rows(env, completed, rows, files);
    deliver_rows(binding, count, files);
    must(napi_close_handle_scope(env, scope), "on_disk_wake");
    if (binding.is_closed) break;
  }
  while (completed != nullptr) completed.reset(static_cast<Operation*>(completed->next));
}

void on_before_poll(uv_prepare_t* handle) {
  auto& binding = *static_cast<DiskBinding*>(handle->data);
  if (!binding.disk->has_aio_write()) return;
  binding.idle_nanos = uv_metrics_idle_time(handle->loop);
  if (binding.disk->is_aio_running()) binding.running_at = disk::now_seconds();
}

// The write has also run for as long as the last poll has slept, because its end wakes the loop.
void on_aio_ended(uv_poll_t* handle, int, int) {
  auto& binding = *static_cast<DiskBinding*>(handle->data);
  const std::uint64_t slept_nanos = uv_metrics_idle_time(handle->loop) - binding.idle_nanos;
  const double known_until = binding.running_at + static_cast<double>(slept_nanos) / 1e9;
  binding.disk->finish_aio(known_until + kUnobservedSecondsMax);
  on_disk_wake(&binding.wake);
}

void on_disk_handle_closed(uv_handle_t* handle) {
  auto* const binding = static_cast<DiskBinding*>(handle->data);
  if (--binding->open_handles > 0) return;
  napi_remove_async_cleanup_hook(binding->cleanup);
  delete binding;
}

// Stops threads and wake-ups. The binding is deleted once libuv has closed the handles.
void close_disk_binding(DiskBinding& binding) {
  if (binding.is_closed) return;
  binding.is_closed = true;
  binding.disk->stop();
  uv_close(reinterpret_cast<uv_handle_t*>(&binding.wake), on_disk_handle_closed);
  if (binding.open_handles == 1) return;
  uv_close(reinterpret_cast<uv_handle_t*>(&binding.aio_ended), on_disk_handle_closed);
  uv_close(reinterpret_cast<uv_handle_t*>(&binding.before_poll), on_disk_handle_closed);
}

DiskBinding& disk_binding_of(napi_env env, napi_value handle) {
  void* data = nullptr;
  must(napi_get_value_external(env, handle, &data), "disk_binding_of");
  return *static_cast<DiskBinding*>(data);
}

napi_value disk_open(napi_env env, napi_callback_info info) {
  const Arguments<4> arguments(env, info, "diskOpen");
  auto binding = std::make_unique<DiskBinding>();
  DiskBinding* const opened = binding.get();
  binding->env = env;
  binding->disk = std::make_unique<Disk>(string_of(env, arguments[0]), string_of(env, arguments[1]),
                                         [opened] { uv_async_send(&opened->wake); });
  uv_loop_t* loop = nullptr;
  must(napi_get_uv_event_loop(env, &loop), "diskOpen");
  if (const int error = uv_async_init(loop, &binding->wake, on_disk_wake); error != 0) {
    return number(env, -error);
  }
  binding->wake.data = opened;
  uv_unref(reinterpret_cast<uv_handle_t*>(&binding->wake));
  must(napi_create_reference(env, arguments[2], 1, &binding->results), "diskOpen");
  must(napi_create_reference(env, arguments[3], 1, &binding->deliver), "diskOpen");
  napi_value name = nullptr;
  must(napi_create_string_utf8(env, "apex-disk", NAPI_AUTO_LENGTH, &name), "diskOpen");
  must(napi_async_init(env, nullptr, name, &binding->context), "diskOpen");
  must(napi_add_async_cleanup_hook(
           env,
           [](napi_async_cleanup_hook_handle, void* data) {
             close_disk_binding(*static_cast<DiskBinding*>(data));
           },
           opened, &binding->cleanup),
       "diskOpen");
  binding.release();
  if (const int error = opened->disk->start(); error != 0) {
    close_disk_binding(*opened);
    return number(env, error);
  }
  napi_value handle = nullptr;
  must(napi_create_external(env, opened, nullptr, nullptr, &handle), "diskOpen");
  return handle;
}

napi_value disk_start_aio(napi_env env, napi_callback_info info) {
  const Arguments<1> arguments(env, info, "diskStartAio");
  DiskBinding& binding = disk_binding_of(env, arguments[0]);
  if (binding.disk->start_aio() != 0) return nullptr;
  uv_loop_t* const loop = binding.wake.loop;
  if (uv_poll_init(loop, &binding.aio_ended, binding.disk->aio_fd()) != 0) {
    die("diskStartAio", "the loop cannot watch an eventfd");
  }
  uv_prepare_init(loop, &binding.before_poll);
  binding.open_handles += 2;
  binding.aio_ended.data = &binding;
  binding.before_poll.data = &binding;
  uv_poll_start(&binding.aio_ended, UV_READABLE, on_aio_ended);
  uv_prepare_start(&binding.before_poll, on_before_poll);
  uv_unref(reinterpret_cast<uv_handle_t*>(&binding.aio_ended));
  uv_unref(reinterpret_cast<uv_handle_t*>(&binding.before_poll));
  return nullptr;
}

napi_value disk_submit(napi_env env, napi_callback_info info) {
  const Arguments<2> arguments(env, info, "diskSubmit");
  DiskBinding& binding = disk_binding_of(env, arguments[0]);
  std::vector<std::unique_ptr<Operation>> operations;
  Cursor cursor(env, arguments[1]);
  while (cursor.has_more()) operations.push_back(read_operation(cursor));
  if (binding.in_flight == 0) uv_ref(reinterpret_cast<uv_handle_t*>(&binding.wake));
  binding.in_flight += operations.size();
  const bool had_aio_write = binding.disk->has_aio_write();
  binding.disk->submit(std::move(operations));
  if (!had_aio_write && binding.disk->has_aio_write()) binding.running_at = disk::now_seconds();
  return nullptr;
}

napi_value disk_write_now(napi_env env, napi_callback_info info) {
  const Arguments<3> arguments(env, info, "diskWriteNow");
  Cursor cursor(env, arguments[1]);
  const std::unique_ptr<Operation> operation = read_operation(cursor);
  if (!disk_binding_of(env, arguments[0]).disk->write_now(*operation)) return number(env, 0);
  fill_row(elements_of<double>(env, arguments[2]), *operation);
  return number(env, 1);
}

napi_value disk_free_bytes(napi_env env, napi_callback_info info) {
  const Arguments<1> arguments(env, info, "diskFreeBytes");
  return number(env, static_cast<double>(disk_binding_of(env, arguments[0]).disk->free_bytes()));
}

napi_value disk_aio_error(napi_env env, napi_callback_info info) {
  const Arguments<1> arguments(env, info, "diskAioError");
  return number(env, disk_binding_of(env, arguments[0]).disk->aio_error());
}

napi_value disk_is_up(napi_env env, napi_callback_info info) {
  const Arguments<1> arguments(env, info, "diskIsUp");
  return number(env, disk_binding_of(env, arguments[0]).disk->is_up() ? 1 : 0);
}

napi_value disk_close(napi_env env, napi_callback_info info) {
  const Arguments<1> arguments(env, info, "diskClose");
  DiskBinding& binding = disk_binding_of(env, arguments[0]);
  must(napi_delete_reference(env, binding.results), "diskClose");
  must(napi_delete_reference(env, binding.deliver), "diskClose");
  must(napi_async_destroy(env, binding.context), "diskClose");
  close_disk_binding(binding);
  return nullptr;
}

}  // namespace

void register_disk(napi_env env, napi_value exports) {
  set_function(env, exports, "diskOpen", disk_open);
  set_function(env, exports, "diskStartAio", disk_start_aio);
  set_function(env, exports, "diskSubmit", disk_submit);
  set_function(env, exports, "diskWriteNow", disk_write_now);
  set_function(env, exports, "diskFreeBytes", disk_free_bytes);
  set_function(env, exports, "diskAioError", disk_aio_error);
  set_function(env, exports, "diskIsUp", disk_is_up);
  set_function(env, exports, "diskClose", disk_close);
}

}  // namespace apex::addon
