// Test fixtures: the system's OpenSSL in place of Node's, and certificates made on the spot.
#pragma once

#include <dlfcn.h>

#include <cstdio>
#include <memory>
#include <string>

#include "test/check.h"
#include "tls/session.h"

namespace apex::tls::testing {

// For `main`. Without OpenSSL it reports the tests as skipped.
inline int run_with_openssl() {
  if (dlopen("libssl.so.3", RTLD_NOW | RTLD_GLOBAL) != nullptr) return test::run();
  std::printf("skipped: these tests need libssl.so.3 (%s)\n", dlerror());
  return 77;
}

// Calls a function that only tests need.
template <typename Result = int, typename... Arguments>
Result call(const char* name, Arguments... arguments) {
  void* const found = dlsym(RTLD_DEFAULT, name);
  CHECK(found != nullptr);
  return reinterpret_cast<Result (*)(Arguments...)>(found)(arguments...);
}

// A P-256 key and its certificate, valid for a day.
class Holder final {
 public:
  // Without an issuer it signs itself. Without `alt_names` ("DNS:a,IP:::1") it is an authority.
  explicit Holder(const char* name, const Holder* issuer = nullptr,
                  const char* alt_names = nullptr) {
    using Generate = Key* (*)(void*, const char*, const char*, ...);
    key_ = reinterpret_cast<Generate>(dlsym(RTLD_DEFAULT, "EVP_PKEY_Q_keygen"))(nullptr, nullptr,
                                                                                "EC", "P-256");
    certificate_ = call<Certificate*>("X509_new");
    const Holder& signer = issuer == nullptr ? *this : *issuer;
    constexpr int kAscii = 0x1001;
    call("X509_set_version", certificate_, 2L);
    call("X509_NAME_add_entry_by_txt", subject(), "CN", kAscii, name, -1, -1, 0);
    call("X509_set_issuer_name", certificate_, signer.subject());
    call("X509_gmtime_adj", call<void*>("X509_getm_notBefore", certificate_), -3600L);
    call("X509_gmtime_adj", call<void*>("X509_getm_notAfter", certificate_), 86'400L);
    call("X509_set_pubkey", certificate_, key_);
    if (alt_names == nullptr) {
      extend("basicConstraints", "critical,CA:TRUE");
    } else {
      extend("subjectAltName", alt_names);
    }
    CHECK(call("X509_sign", certificate_, signer.key_, call<void*>("EVP_sha256")) > 0);
  }
  ~Holder() {
    openssl().X509_free(certificate_);
    openssl().EVP_PKEY_free(key_);
  }
  Holder(const Holder&) = delete;
  Holder& operator=(const Holder&) = delete;

  std::string pem() const { return written("PEM_write_bio_X509", certificate_); }
  Credentials credentials() const {
    void* const none = nullptr;
    return {pem(), written("PEM_write_bio_PrivateKey", key_, none, none, 0, none, none)};
  }

  // As in Session::chain.
  std::string der() const {
    const std::string bytes = written("i2d_X509_bio", certificate_);
    return std::string{0, 0, static_cast<char>(bytes.size() >> 8),
                       static_cast<char>(bytes.size())} +
           bytes;
  }

 private:
  void* subject() const { return call<void*>("X509_get_subject_name", certificate_); }

  void extend(const char* name, const char* value) {
    void* const none = nullptr;
    void* const extension = call<void*>("X509V3_EXT_nconf", none, none, name, value);
    CHECK(extension != nullptr);
    call("X509_add_ext", certificate_, extension, -1);
    call<void>("X509_EXTENSION_free", extension);
  }

  template <typename... Arguments>
  static std::string written(const char* write, Arguments... arguments) {
    Bio* const bio = openssl().BIO_new(call<const BioMethod*>("BIO_s_mem"));
    CHECK_EQUAL(call(write, bio, arguments...), 1);
    std::string text(4096, '\0');
    text.resize(static_cast<size_t>(call("BIO_read", bio, text.data(), 4096)));
    openssl().BIO_free(bio);
    return text;
  }

  Key* key_ = nullptr;
  Certificate* certificate_ = nullptr;
};

inline std::shared_ptr<const Context> context_of(const Settings& settings) {
  const auto made = Context::make(settings);
  CHECK_EQUAL(made.error_or(""), "");
  return made.value_or(nullptr);
}

// An authority, and a certificate of it for a node and one for a user.
struct Pki {
  Holder authority{"authority"};
  Holder node{"node", &authority, "DNS:kv.example,IP:127.0.0.1"};
  Holder user{"user", &authority, "URI:apex-kv://test/user/app"};

  // Trusts the authority, and shows `own` if there is one.
  Settings settings(const Holder* own) const {
    const Credentials shown = own == nullptr ? Credentials() : own->credentials();
    return {shown, {}, authority.pem(), "peer.example", ""};
  }
  std::shared_ptr<const Context> context(const Holder* own) const {
    return context_of(settings(own));
  }
};

}  // namespace apex::tls::testing
