// Certificates, keys and authorities, ready for sessions (session.h).
//
// 1. It never changes, so threads may share it. A reload makes a new one, and each session keeps
//    the one it began with.
// 2. TLS 1.2 or later. No session is resumed or renegotiated, so each connection shows its
//    certificate once, and to the authorities of that moment.
#pragma once

#include <expected>
#include <memory>
#include <string>

#include "tls/openssl.h"

namespace apex::tls {

// The certificates that the other end sends may take this much.
inline constexpr size_t kSentChainBytesMax = 32 * 1024;

// PEM texts. The chain starts with the key's certificate. Both empty: none.
struct Credentials {
  std::string chain;
  std::string key;
};

struct Settings {
  Credentials own;
  // If set, shown in place of `own` to callers that do not ask for `peer_name`.
  Credentials for_clients;
  // PEM. Each is trusted, whether it is a root or not.
  std::string authorities;
  // The server name that nodes ask each other for.
  std::string peer_name;
  // For TLS 1.2, in OpenSSL's notation; empty: its default.
  std::string ciphers;
};

class Context final {
 public:
  static std::expected<std::shared_ptr<const Context>, std::string> make(const Settings& settings);
  ~Context();
  Context(const Context&) = delete;
  Context& operator=(const Context&) = delete;

  SslContext* for_dialling() const { return own_; }
  SslContext* for_accepting() const { return for_clients_ == nullptr ? own_ : for_clients_; }
  const BioMethod* transport() const { return transport_; }
  const std::string& peer_name() const { return peer_name_; }

 private:
  Context() = default;
  bool load(const Settings& settings);
  static int choose_certificate(Ssl* ssl, int* alert, void* context);

  SslContext* own_ = nullptr;
  SslContext* for_clients_ = nullptr;
  BioMethod* transport_ = nullptr;
  std::string peer_name_;
};

}  // namespace apex::tls
