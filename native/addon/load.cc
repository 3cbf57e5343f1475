// The binding of native/load: a threaded load generator (src/cli/bench/native-run.ts).
//
//   loadStart(plan, shares, hosts, access, onEnd)  → a handle, an errno, or a problem of TLS
//   loadAnswered(handle)                   requests completed so far
//   loadLatencies(handle, into)            the latency buckets of all requests so far
//   loadRead(handle, into)                 → texts; call once, after `onEnd`
//   loadClose(handle)                      stops the load; `onEnd` is no longer called
//
// 1. `plan` is a Float64Array of kPlanNumbers. `shares` has kShareNumbers per share, and `hosts`
//    one IP address per share. See `plan_of` and `shares_of` for the layouts. `access` is a
//    `LoadAccess` (src/runtime/native/addon.ts).
// 2. `into` is a Float64Array. `loadRead` writes seconds, CPU seconds, threads, has begun; then for
//    each operation misses, errors, total, maximum and the buckets. `texts` is flat: the fatal
//    error, then each error reason with its count.
// 3. A load that is still open is stopped when its environment ends.
#include "load/load.h"

#include <uv.h>

#include <memory>
#include <string>
#include <vector>

#include "addon/bindings.h"
#include "addon/napi.h"
#include "addon/tls.h"

namespace apex::addon {
namespace {

constexpr std::size_t kPlanNumbers = 16;
constexpr std::size_t kShareNumbers = 5;
constexpr std::size_t kHeadNumbers = 4;
constexpr std::size_t kOperationNumbers = 4 + load::kBuckets;
constexpr std::size_t kResultNumbers = kHeadNumbers + load::kOperations * kOperationNumbers;

struct LoadBinding {
  napi_env env = nullptr;
  napi_ref on_end = nullptr;
  napi_async_context context = nullptr;
  napi_async_cleanup_hook_handle cleanup = nullptr;
  uv_async_t wake{};
  std::unique_ptr<load::Load> load;
  bool is_closed = false;
};

struct Numbers {
  double* data = nullptr;
  std::size_t count = 0;
};

Numbers numbers_of(napi_env env, napi_value value) {
  Numbers numbers;
  void* data = nullptr;
  must(napi_get_typedarray_info(env, value, nullptr, &numbers.count, &data, nullptr, nullptr),
       "load");
  numbers.data = static_cast<double*>(data);
  return numbers;
}

// wire, stale, zipfian, its four constants, keys, pipeline, value bytes, timeout in ms, weights of
// get, put and del, operations, threads
load::Plan plan_of(const double* numbers) {
  const auto u32 = [numbers](std::size_t at) { return static_cast<std::uint32_t>(numbers[at]); };
  load::Plan plan = {};
  plan.wire = static_cast<load::Wire>(u32(0));
  plan.is_stale = numbers[1] != 0;
  plan.is_zipfian = numbers[2] != 0;
  plan.zipf = {numbers[3], numbers[4], numbers[5], numbers[6]};
  plan.keys = u32(7);
  plan.pipeline = u32(8);
  plan.value_bytes = u32(9);
  plan.timeout_ms = u32(10);
  plan.weights = {u32(11), u32(12), u32(13)};
  plan.operations = u32(14);
  return plan;
}

// number, port, operations, nanoseconds between two requests, first key to fill or -1
std::vector<load::Share> shares_of(napi_env env, Numbers rows, napi_value hosts, napi_value names) {
  std::vector<load::Share> shares(rows.count / kShareNumbers);
  for (std::size_t at = 0; at < shares.size(); at++) {
    const double* const row = rows.data + at * kShareNumbers;
    load::Share& share = shares[at];
    share.server_name = text_of(env, element(env, names, at));
    const auto port = static_cast<std::uint16_t>(row[1]);
    if (!net::parse_address(text_of(env, element(env, hosts, at)), port, &share.address)) {
      die("loadStart", "a host is not an IP address");
    }
    share.number = static_cast<std::uint32_t>(row[0]);
    share.operations = static_cast<std::uint64_t>(row[2]);
    share.interval_ns = row[3];
    share.is_filling = row[4] >= 0;
    share.fill_from = share.is_filling ? static_cast<std::uint64_t>(row[4]) : 0;
  }
  return shares;
}

void on_load_wake(uv_async_t* handle) {
  auto& binding = *static_cast<LoadBinding*>(handle->data);
  if (binding.is_closed) return;
  napi_env env = binding.env;
  napi_handle_scope scope = nullptr;
  if (napi_open_handle_scope(env, &scope) != napi_ok) return;
  napi_value function = nullptr;
  napi_value global = nullptr;
  must(napi_get_reference_value(env, binding.on_end, &function), "on_load_wake");
  must(napi_get_global(env, &global), "on_load_wake");
  const napi_status status =
      napi_make_callback(env, binding.context, global, function, 0, nullptr, nullptr);
  if (status == napi_pending_exception) {
    napi_value error = nullptr;
    must(napi_get_and_clear_last_exception(env, &error), "on_load_wake");
    napi_fatal_exception(env, error);
  }
  napi_close_handle_scope(env, scope);
}

// Stops the threads. The binding is deleted once libuv has closed the handle.
void close_load_binding(LoadBinding& binding) {
  if (binding.is_closed) return;
  binding.is_closed = true;
  binding.load->stop();
  uv_close(reinterpret_cast<uv_handle_t*>(&binding.wake), [](uv_handle_t* handle) {
    auto* const closed = static_cast<LoadBinding*>(handle->data);
    napi_remove_async_cleanup_hook(closed->cleanup);
    delete closed;
  });
}

LoadBinding& load_binding_of(napi_env env, napi_value handle) {
  void* data = nullptr;
  must(napi_get_value_external(env, handle, &data), "load_binding_of");
  auto& binding = *static_cast<LoadBinding*>(data);
  if (binding.is_closed) die("load", "used after it was closed");
  return binding;
}

napi_value load_start(napi_env env, napi_callback_info info) {
  const Arguments<5> arguments(env, info, "loadStart");
  const Numbers numbers = numbers_of(env, arguments[0]);
  if (numbers.count != kPlanNumbers) die("loadStart", "wrong plan length");
  load::Plan plan = plan_of(numbers.data);
  napi_value access = arguments[3];
  const Span login = bytes_of(env, property(env, access, "login"));
  plan.login.assign(login.data, login.data + login.size);
  const Span prefix = bytes_of(env, property(env, access, "keyPrefix"));
  plan.key_prefix.assign(prefix.data, prefix.data + prefix.size);
  if (napi_value settings = property(env, access, "tls"); !is_null(env, settings)) {
    auto context = context_of(env, settings);
    if (!context) return text(env, context.error());
    plan.tls = std::move(*context);
  }
  napi_value names = property(env, access, "serverNames");
  auto binding = std::make_unique<LoadBinding>();
  LoadBinding* const opened = binding.get();
  const auto threads = static_cast<std::size_t>(numbers.data[kPlanNumbers - 1]);
  binding->env = env;
  binding->load = std::make_unique<load::Load>(
      plan, shares_of(env, numbers_of(env, arguments[1]), arguments[2], names), threads,
      [opened] { uv_async_send(&opened->wake); });
  uv_loop_t* loop = nullptr;
  must(napi_get_uv_event_loop(env, &loop), "loadStart");
  if (const int error = uv_async_init(loop, &binding->wake, on_load_wake); error != 0) {
    return number(env, -error);
  }
  binding->wake.data = opened;
  must(napi_create_reference(env, arguments[4], 1, &binding->on_end), "loadStart");
  napi_value name = nullptr;
  must(napi_create_string_utf8(env, "apex-load", NAPI_AUTO_LENGTH, &name), "loadStart");
  must(napi_async_init(env, nullptr, name, &binding->context), "loadStart");
  must(napi_add_async_cleanup_hook(
           env,
           [](napi_async_cleanup_hook_handle, void* data) {
             close_load_binding(*static_cast<LoadBinding*>(data));
           },
           opened, &binding->cleanup),
       "loadStart");
  (void)binding.release();
  if (const int error = opened->load->start(); error != 0) {
    close_load_binding(*opened);
    return number(env, -error);
  }
  napi_value handle = nullptr;
  must(napi_create_external(env, opened, nullptr, nullptr, &handle), "loadStart");
  return handle;
}

napi_value load_answered(napi_env env, napi_callback_info info) {
  const Arguments<1> arguments(env, info, "loadAnswered");
  return number(env, static_cast<double>(load_binding_of(env, arguments[0]).load->answered()));
}

napi_value load_latencies(napi_env env, napi_callback_info info) {
  const Arguments<2> arguments(env, info, "loadLatencies");
  Numbers into = numbers_of(env, arguments[1]);
  if (into.count != load::kBuckets) die("loadLatencies", "wrong result length");
  const load::Histogram latencies = load_binding_of(env, arguments[0]).load->latencies();
  for (const std::uint64_t count : latencies.counts) *into.data++ = static_cast<double>(count);
  return nullptr;
}

void fill(const load::Result& result, double* into) {
  *into++ = result.seconds;
  *into++ = result.cpu_seconds;
  *into++ = static_cast<double>(result.threads);
  *into++ = result.has_begun ? 1 : 0;
  for (std::size_t at = 0; at < load::kOperations; at++) {
    const load::Histogram& latency = result.tally.latencies[at];
    *into++ = static_cast<double>(result.tally.misses[at]);
    *into++ = static_cast<double>(result.tally.errors[at]);
    *into++ = static_cast<double>(latency.total);
    *into++ = static_cast<double>(latency.maximum);
    for (const std::uint64_t count : latency.counts) *into++ = static_cast<double>(count);
  }
}

napi_value load_read(napi_env env, napi_callback_info info) {
  const Arguments<2> arguments(env, info, "loadRead");
  const load::Result& result = load_binding_of(env, arguments[0]).load->result();
  const Numbers into = numbers_of(env, arguments[1]);
  if (into.count != kResultNumbers) die("loadRead", "wrong result length");
  fill(result, into.data);
  napi_value texts = nullptr;
  must(napi_create_array(env, &texts), "loadRead");
  std::uint32_t at = 0;
  const auto add = [&](napi_value value) {
    must(napi_set_element(env, texts, at++, value), "loadRead");
  };
  add(text(env, result.failure));
  for (std::size_t reason = 0; reason < result.tally.reasons_used; reason++) {
    add(text(env, result.tally.reasons[reason].name()));
    add(number(env, static_cast<double>(result.tally.reasons[reason].times)));
  }
  return texts;
}

napi_value load_close(napi_env env, napi_callback_info info) {
  const Arguments<1> arguments(env, info, "loadClose");
  LoadBinding& binding = load_binding_of(env, arguments[0]);
  must(napi_delete_reference(env, binding.on_end), "loadClose");
  must(napi_async_destroy(env, binding.context), "loadClose");
  close_load_binding(binding);
  return nullptr;
}

}  // namespace

void register_load(napi_env env, napi_value exports) {
  set_function(env, exports, "loadStart", load_start);
  set_function(env, exports, "loadAnswered", load_answered);
  set_function(env, exports, "loadLatencies", load_latencies);
  set_function(env, exports, "loadRead", load_read);
  set_function(env, exports, "loadClose", load_close);
}

}  // namespace apex::addon
