// The addon: binds the libraries to Node. Only this folder uses Node-API.
//
// 1. It has no mutable global state, because several worker threads of one process may load it.
// 2. It throws no exceptions (-fno-exceptions).
#include "addon/bindings.h"
#include "addon/napi.h"
#include "addon/version.h"

NAPI_MODULE_INIT() {
  using namespace apex::addon;
  must(napi_set_named_property(env, exports, "version", number(env, kAddonVersion)), "version");
  register_base(env, exports);
  register_bits(env, exports);
  register_disk(env, exports);
  register_load(env, exports);
  register_net(env, exports);
  register_tls(env, exports);
  return exports;
}
