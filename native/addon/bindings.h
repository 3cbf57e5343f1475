// Each binding registers its functions in the addon's exports.
#pragma once

#include <node_api.h>

namespace apex::addon {

void register_base(napi_env env, napi_value exports);
void register_bits(napi_env env, napi_value exports);
void register_disk(napi_env env, napi_value exports);
void register_load(napi_env env, napi_value exports);
void register_net(napi_env env, napi_value exports);
void register_tls(napi_env env, napi_value exports);

}  // namespace apex::addon
