// The binding of native/tls.
#include "addon/bindings.h"
#include "addon/napi.h"
#include "tls/openssl.h"

namespace apex::addon {
namespace {

// tlsProblem() → why this Node's OpenSSL cannot be used, or ''
napi_value tls_problem(napi_env env, napi_callback_info) {
  return text(env, tls::openssl().problem);
}

}  // namespace

void register_tls(napi_env env, napi_value exports) {
  set_function(env, exports, "tlsProblem", tls_problem);
}

}  // namespace apex::addon
