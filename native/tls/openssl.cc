#include "tls/openssl.h"

#include <dlfcn.h>

namespace apex::tls {

namespace {

constexpr unsigned long kTestedMajorVersion = 3;

}  // namespace

OpenSsl resolve_openssl(const std::function<void*(const char*)>& find) {
  OpenSsl api;
  const auto need = [&](const char* name) {
    void* const found = find(name);
    if (found == nullptr && api.problem.empty()) {
      api.problem = std::string("this Node does not export OpenSSL's ") + name;
    }
    return found;
  };
  const auto version = reinterpret_cast<unsigned long (*)()>(need("OpenSSL_version_num"));
  if (version == nullptr) return api;
  if (const unsigned long major = version() >> 28; major != kTestedMajorVersion) {
    api.problem = "this Node has OpenSSL " + std::to_string(major) +
                  ", and the helper is tested only with OpenSSL " +
                  std::to_string(kTestedMajorVersion);
    return api;
  }
#define APEX_RESOLVE(Result, name, parameters) \
  api.name = reinterpret_cast<decltype(api.name)>(need(#name));
  APEX_OPENSSL_FUNCTIONS(APEX_RESOLVE)
#undef APEX_RESOLVE
  return api;
}

const OpenSsl& openssl() {
  // Never destroyed: a thread may still use it while the process exits.
  static const OpenSsl* const api =
      new OpenSsl(resolve_openssl([](const char* name) { return dlsym(RTLD_DEFAULT, name); }));
  return *api;
}

std::string take_error(const char* fallback) {
  const OpenSsl& api = openssl();
  const unsigned long error = api.ERR_peek_error();
  const char* const reason = error == 0 ? nullptr : api.ERR_reason_error_string(error);
  api.ERR_clear_error();
  return reason == nullptr ? fallback : reason;
}

}  // namespace apex::tls
