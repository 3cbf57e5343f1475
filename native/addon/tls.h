// Reads a TLS context's settings from JavaScript, for the poller and for the load.
#pragma once

#include <memory>
#include <string>

#include "addon/napi.h"
#include "tls/context.h"

namespace apex::addon {

// `settings` is a `NativeTlsSettings` (src/runtime/native/tls.ts).
inline auto context_of(napi_env env, napi_value settings) {
  const auto text = [&](const char* name) { return text_of(env, property(env, settings, name)); };
  return tls::Context::make({{text("cert"), text("key")},
                             {text("publicCert"), text("publicKey")},
                             text("ca"),
                             text("peerName"),
                             text("ciphers")});
}

}  // namespace apex::addon
