// The binding of native/net. The event loop watches the poller's epoll descriptor or, if the poller
// has its own thread, its notifier.
//
// 1. One call into JavaScript per wake-up that has records, with their number, and one call from it
//    per turn. JavaScript allocates the tables, and this side keeps references to them.
// 2. src/runtime/native/net-binding.ts describes each function. Errors are negative errnos.
#include <uv.h>

#include <algorithm>
#include <array>
#include <memory>
#include <string>
#include <vector>

#include "addon/bindings.h"
#include "addon/napi.h"
#include "addon/tls.h"
#include "net/net_thread.h"
#include "net/poller.h"

namespace apex::addon {
namespace {

constexpr std::size_t kConfigNumbers = 17;
constexpr std::size_t kTables = 4;

struct NetBinding {
  napi_env env = nullptr;
  std::unique_ptr<net::Net> poller;
  // Null until `openReader`.
  std::shared_ptr<reader::Reader> reader;
  const reader::Shared* shared = nullptr;
  napi_ref shared_array = nullptr;
  uv_poll_t watcher = {};
  std::array<napi_ref, kTables> tables = {};
  napi_ref on_batch = nullptr;
  napi_async_context context = nullptr;
  napi_async_cleanup_hook_handle cleanup = nullptr;
  bool is_ending = false;
  bool is_closing = false;
};

template <typename Item>
Item* items_of(napi_env env, napi_value value, std::size_t* count) {
  void* data = nullptr;
  must(napi_get_typedarray_info(env, value, nullptr, count, &data, nullptr, nullptr), "items_of");
  return static_cast<Item*>(data);
}

NetBinding& net_binding_of(napi_env env, napi_value value) {
  void* data = nullptr;
  must(napi_get_value_external(env, value, &data), "net_binding_of");
  return *static_cast<NetBinding*>(data);
}

// Aborts if the poller was closed.
net::Net& poller_of(napi_env env, napi_value value) {
  NetBinding& binding = net_binding_of(env, value);
  if (binding.poller == nullptr) die("net", "used after it was closed");
  return *binding.poller;
}

bool is_true(napi_env env, napi_value value) {
  bool result = false;
  must(napi_get_value_bool(env, value, &result), "is_true");
  return result;
}

net::PollerConfig config_of(const double* numbers) {
  const auto u32 = [numbers](std::size_t at) { return static_cast<std::uint32_t>(numbers[at]); };
  net::PollerConfig config = {};
  config.silent_ms = u32(0);
  config.linger_ms = u32(1);
  config.accept_pause_ms = u32(2);
  config.sockets_max = u32(3);
  config.accepts_per_wake_max = u32(4);
  config.read_bytes_max = u32(5);
  config.queue_bytes_max = static_cast<std::uint64_t>(numbers[6]);
  config.client_limits = {u32(7), u32(8)};
  config.peer_limits = {u32(9), u32(10)};
  config.peer_version = static_cast<std::uint8_t>(numbers[11]);
  config.accepted_keep_alive_seconds = static_cast<std::uint16_t>(numbers[12]);
  config.dialled_keep_alive_seconds = static_cast<std::uint16_t>(numbers[13]);
  config.handshakes_max = u32(14);
  config.handshake_ms = u32(15);
  config.handshake_wake_ms = u32(16);
  return config;
}

// Frees the Node-API resources once the watcher has closed. The poller is already gone.
void closed(uv_handle_t* handle) {
  std::unique_ptr<NetBinding> binding(static_cast<NetBinding*>(handle->data));
  for (napi_ref table : binding->tables) napi_delete_reference(binding->env, table);
  napi_delete_reference(binding->env, binding->on_batch);
  if (binding->shared_array != nullptr) napi_delete_reference(binding->env, binding->shared_array);
  napi_async_destroy(binding->env, binding->context);
  napi_remove_async_cleanup_hook(binding->cleanup);
}

void close_net_binding(NetBinding& binding) {
  if (binding.is_closing) return;
  binding.is_closing = true;
  uv_poll_stop(&binding.watcher);
  binding.poller.reset();
  uv_close(reinterpret_cast<uv_handle_t*>(&binding.watcher), closed);
}

void call_back(NetBinding& binding, std::size_t count) {
  napi_env env = binding.env;
  napi_handle_scope scope = nullptr;
  must(napi_open_handle_scope(env, &scope), "call_back");
  napi_value function = nullptr;
  napi_value receiver = nullptr;
  must(napi_get_reference_value(env, binding.on_batch, &function), "call_back");
  must(napi_get_global(env, &receiver), "call_back");
  napi_value argument = number(env, static_cast<double>(count));
  const napi_status status =
      napi_make_callback(env, binding.context, receiver, function, 1, &argument, nullptr);
  if (status == napi_pending_exception) {
    napi_value error = nullptr;
    must(napi_get_and_clear_last_exception(env, &error), "call_back");
    napi_fatal_exception(env, error);
  }
  napi_close_handle_scope(env, scope);
}

void ready(uv_poll_t* watcher, int status, int) {
  NetBinding& binding = *static_cast<NetBinding*>(watcher->data);
  if (status < 0) die("net", "the poller's descriptor cannot be watched");
  const std::size_t count = binding.poller->poll();
  // During shutdown the last connection may close without a record.
  if (count > 0 || binding.is_ending) call_back(binding, count);
}

// open(config, records, inBytes, orders, outBytes, onBatch, isThreaded) → the poller, or a
// negative errno
napi_value open(napi_env env, napi_callback_info info) {
  const Arguments<7> arguments(env, info, "net.open");
  std::size_t count = 0;
  const double* numbers = items_of<double>(env, arguments[0], &count);
  if (count != kConfigNumbers) die("net.open", "wrong config length");
  net::Tables tables = {};
  tables.records = items_of<double>(env, arguments[1], &count);
  tables.records_max = count / net::kRecordDoubles;
  tables.in_bytes = items_of<std::uint8_t>(env, arguments[2], &tables.in_bytes_max);
  tables.orders = items_of<double>(env, arguments[3], &count);
  tables.orders_max = count / net::kRecordDoubles;
  tables.out_bytes = items_of<std::uint8_t>(env, arguments[4], &tables.out_bytes_max);
  const net::PollerConfig config = config_of(numbers);
  const bool is_threaded = is_true(env, arguments[6]);
  auto poller =
      is_threaded ? net::NetThread::open(config, tables) : net::Poller::open(config, tables);
  if (!poller) return number(env, poller.error());

  auto binding = std::make_unique<NetBinding>();
  binding->poller = std::move(*poller);
  binding->env = env;
  uv_loop_t* loop = nullptr;
  must(napi_get_uv_event_loop(env, &loop), "net.open");
  if (uv_poll_init(loop, &binding->watcher, binding->poller->fd()) != 0) {
    die("net.open", "the poller's descriptor cannot be watched");
  }
  binding->watcher.data = binding.get();
  for (std::size_t at = 0; at < kTables; at++) {
    must(napi_create_reference(env, arguments[at + 1], 1, &binding->tables[at]), "net.open");
  }
  must(napi_create_reference(env, arguments[5], 1, &binding->on_batch), "net.open");
  napi_value name = nullptr;
  must(napi_create_string_utf8(env, "apex.net", NAPI_AUTO_LENGTH, &name), "net.open");
  must(napi_async_init(env, nullptr, name, &binding->context), "net.open");
  must(napi_add_async_cleanup_hook(
           env,
           [](napi_async_cleanup_hook_handle, void* data) {
             close_net_binding(*static_cast<NetBinding*>(data));
           },
           binding.get(), &binding->cleanup),
       "net.open");
  uv_poll_start(&binding->watcher, UV_READABLE, ready);
  napi_value handle = nullptr;
  must(napi_create_external(env, binding.release(), nullptr, nullptr, &handle), "net.open");
  return handle;
}

// Destroys the poller. The caller must drop the handle.
napi_value close(napi_env env, napi_callback_info info) {
  const Arguments<1> arguments(env, info, "net.close");
  close_net_binding(net_binding_of(env, arguments[0]));
  return nullptr;
}

napi_value start(napi_env env, napi_callback_info info) {
  const Arguments<1> arguments(env, info, "net.start");
  poller_of(env, arguments[0]).start();
  return nullptr;
}

net::ListenerName listener_of(napi_env env, napi_value value) {
  return static_cast<net::ListenerName>(number_of(env, value));
}

bool address_of(napi_env env, napi_value ip, napi_value port, net::Address* address) {
  const auto number = static_cast<std::uint16_t>(number_of(env, port));
  return net::parse_address(text_of(env, ip), number, address);
}

// openListener(poller, listener, ip, port, mayBePeer) → the port, or a negative errno
napi_value open_listener(napi_env env, napi_callback_info info) {
  const Arguments<5> arguments(env, info, "net.openListener");
  net::Address address;
  if (!address_of(env, arguments[2], arguments[3], &address)) return number(env, -EINVAL);
  net::Net& poller = poller_of(env, arguments[0]);
  const bool may_be_peer = is_true(env, arguments[4]);
  return number(env, poller.open_listener(listener_of(env, arguments[1]), address, may_be_peer));
}

napi_value close_listener(napi_env env, napi_callback_info info) {
  const Arguments<2> arguments(env, info, "net.closeListener");
  poller_of(env, arguments[0]).close_listener(listener_of(env, arguments[1]));
  return nullptr;
}

napi_value is_listener_open(napi_env env, napi_callback_info info) {
  const Arguments<2> arguments(env, info, "net.isListenerOpen");
  return boolean(env,
                 poller_of(env, arguments[0]).is_listener_open(listener_of(env, arguments[1])));
}

// openGossip(poller, ip, port) → the port, or a negative errno
napi_value open_gossip(napi_env env, napi_callback_info info) {
  const Arguments<3> arguments(env, info, "net.openGossip");
  net::Address address;
  if (!address_of(env, arguments[1], arguments[2], &address)) return number(env, -EINVAL);
  return number(env, poller_of(env, arguments[0]).open_gossip(address));
}

napi_value close_gossip(napi_env env, napi_callback_info info) {
  const Arguments<1> arguments(env, info, "net.closeGossip");
  poller_of(env, arguments[0]).close_gossip();
  return nullptr;
}

napi_value is_gossip_open(napi_env env, napi_callback_info info) {
  const Arguments<1> arguments(env, info, "net.isGossipOpen");
  return boolean(env, poller_of(env, arguments[0]).is_gossip_open());
}

// setTarget(poller, number, ip, port) → 0, or a negative errno
napi_value set_target(napi_env env, napi_callback_info info) {
  const Arguments<4> arguments(env, info, "net.setTarget");
  net::Address address;
  if (!address_of(env, arguments[2], arguments[3], &address)) return number(env, -EINVAL);
  const auto target = static_cast<std::uint32_t>(number_of(env, arguments[1]));
  poller_of(env, arguments[0]).set_target(target, address);
  return number(env, 0);
}

// setTls(poller, settings) → why they cannot be used, or ''
napi_value set_tls(napi_env env, napi_callback_info info) {
  const Arguments<2> arguments(env, info, "net.setTls");
  auto context = context_of(env, arguments[1]);
  if (context) poller_of(env, arguments[0]).set_tls(std::move(*context));
  return text(env, context.error_or(""));
}

// openReader(poller, shared): `shared` is a Float64Array with the layout of reader::Shared.
napi_value open_reader(napi_env env, napi_callback_info info) {
  const Arguments<2> arguments(env, info, "net.openReader");
  NetBinding& binding = net_binding_of(env, arguments[0]);
  std::size_t count = 0;
  auto* const shared = items_of<reader::Shared>(env, arguments[1], &count);
  if (count * sizeof(double) != sizeof *shared) die("net.openReader", "wrong table length");
  if (binding.reader != nullptr) die("net.openReader", "called twice");
  must(napi_create_reference(env, arguments[1], 1, &binding.shared_array), "net.openReader");
  binding.shared = shared;
  binding.reader = std::make_shared<reader::Reader>(*shared);
  poller_of(env, arguments[0]).set_reader(binding.reader);
  return nullptr;
}

// awaitReader(poller)
napi_value await_reader(napi_env env, napi_callback_info info) {
  const Arguments<1> arguments(env, info, "net.awaitReader");
  net_binding_of(env, arguments[0]).shared->await_reader();
  return nullptr;
}

// takeReadCounts(poller) → an ArrayBuffer of doubles (reader/counts.h)
napi_value take_read_counts(napi_env env, napi_callback_info info) {
  const Arguments<1> arguments(env, info, "net.takeReadCounts");
  const std::vector<double> numbers = net_binding_of(env, arguments[0]).reader->counts().take();
  void* data = nullptr;
  napi_value buffer = nullptr;
  must(napi_create_arraybuffer(env, numbers.size() * sizeof(double), &data, &buffer),
       "net.takeReadCounts");
  std::copy(numbers.begin(), numbers.end(), static_cast<double*>(data));
  return buffer;
}

// isUp(poller) → whether its thread still runs
napi_value is_up(napi_env env, napi_callback_info info) {
  const Arguments<1> arguments(env, info, "net.isUp");
  return boolean(env, poller_of(env, arguments[0]).is_up());
}

// exchange(poller, orders) → records
napi_value exchange(napi_env env, napi_callback_info info) {
  const Arguments<2> arguments(env, info, "net.exchange");
  const auto orders = static_cast<std::size_t>(number_of(env, arguments[1]));
  return number(env, static_cast<double>(poller_of(env, arguments[0]).exchange(orders)));
}

// release(poller) → records
napi_value release(napi_env env, napi_callback_info info) {
  const Arguments<1> arguments(env, info, "net.release");
  return number(env, static_cast<double>(poller_of(env, arguments[0]).release()));
}

// shutDown(poller, flush)
napi_value shut_down(napi_env env, napi_callback_info info) {
  const Arguments<2> arguments(env, info, "net.shutDown");
  net_binding_of(env, arguments[0]).is_ending = true;
  poller_of(env, arguments[0]).shut_down(is_true(env, arguments[1]));
  return nullptr;
}

// stats(poller, into): writes the counters in the order of net-binding.ts
napi_value stats(napi_env env, napi_callback_info info) {
  const Arguments<2> arguments(env, info, "net.stats");
  const net::NetStats counted = poller_of(env, arguments[0]).stats();
  std::size_t count = 0;
  double* into = items_of<double>(env, arguments[1], &count);
  const std::array<std::uint64_t, 7> values = {counted.connections,       counted.accepted,
                                               counted.refused,           counted.accept_pauses,
                                               counted.queues_overflowed, counted.datagrams_sent,
                                               counted.datagrams_dropped};
  if (count != values.size()) die("net.stats", "wrong table length");
  for (std::size_t at = 0; at < count; at++) into[at] = static_cast<double>(values[at]);
  return nullptr;
}

}  // namespace

void register_net(napi_env env, napi_value exports) {
  napi_value net = nullptr;
  must(napi_create_object(env, &net), "net");
  set_function(env, net, "open", open);
  set_function(env, net, "close", close);
  set_function(env, net, "start", start);
  set_function(env, net, "openListener", open_listener);
  set_function(env, net, "closeListener", close_listener);
  set_function(env, net, "isListenerOpen", is_listener_open);
  set_function(env, net, "openGossip", open_gossip);
  set_function(env, net, "closeGossip", close_gossip);
  set_function(env, net, "isGossipOpen", is_gossip_open);
  set_function(env, net, "setTarget", set_target);
  set_function(env, net, "setTls", set_tls);
  set_function(env, net, "openReader", open_reader);
  set_function(env, net, "awaitReader", await_reader);
  set_function(env, net, "takeReadCounts", take_read_counts);
  set_function(env, net, "isUp", is_up);
  set_function(env, net, "exchange", exchange);
  set_function(env, net, "release", release);
  set_function(env, net, "shutDown", shut_down);
  set_function(env, net, "stats", stats);
  must(napi_set_named_property(env, exports, "net", net), "net");
}

}  // namespace apex::addon
