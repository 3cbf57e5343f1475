#include "tls/context.h"

#include <string_view>

#include "tls/transport.h"

namespace apex::tls {

namespace {

// Without this OpenSSL would ask for the password of an encrypted key on the terminal.
int no_password(char*, int, int, void*) { return -1; }

// ALPN, which gRPC requires. HTTP/2 goes first, because a proxy that offers both may carry gRPC.
// A client with other protocols gets no choice, and may go on. OpenSSL has checked the lengths.
int choose_protocol(Ssl*, const uint8_t** chosen, uint8_t* chosen_bytes, const uint8_t* offered,
                    unsigned offered_bytes, void*) {
  for (const std::string_view wanted : {"h2", "http/1.1"}) {
    for (unsigned at = 0; at < offered_bytes; at += 1U + offered[at]) {
      const uint8_t* const name = offered + at + 1;
      if (std::string_view(reinterpret_cast<const char*>(name), offered[at]) != wanted) continue;
      *chosen = name;
      *chosen_bytes = offered[at];
      return kSslTlsextErrOk;
    }
  }
  return kSslTlsextErrNoack;
}

Bio* reader_of(const std::string& pem) {
  return openssl().BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size()));
}

// False: there is no certificate, or `use` refused one.
bool each_certificate(const std::string& pem, const std::function<bool(Certificate*)>& use) {
  const OpenSsl& api = openssl();
  Bio* const reader = reader_of(pem);
  if (reader == nullptr) return false;
  bool is_used = false;
  while (Certificate* one = api.PEM_read_bio_X509_AUX(reader, nullptr, no_password, nullptr)) {
    is_used = use(one);
    api.X509_free(one);
    if (!is_used) break;
  }
  api.BIO_free(reader);
  // The end of the text counts as an error.
  if (is_used) api.ERR_clear_error();
  return is_used;
}

bool use_credentials(SslContext* context, const Credentials& credentials) {
  const OpenSsl& api = openssl();
  bool is_first = true;
  const bool has_chain = each_certificate(credentials.chain, [&](Certificate* one) {
    if (!is_first) return api.SSL_CTX_ctrl(context, kSslCtrlChainCert, 1, one) == 1;
    is_first = false;
    return api.SSL_CTX_use_certificate(context, one) == 1;
  });
  Bio* const reader = has_chain ? reader_of(credentials.key) : nullptr;
  if (reader == nullptr) return false;
  Key* const key = api.PEM_read_bio_PrivateKey(reader, nullptr, no_password, nullptr);
  const bool fits = key != nullptr && api.SSL_CTX_use_PrivateKey(context, key) == 1 &&
                    api.SSL_CTX_check_private_key(context) == 1;
  api.EVP_PKEY_free(key);
  api.BIO_free(reader);
  return fits;
}

bool trust(SslContext* context, const std::string& authorities) {
  const OpenSsl& api = openssl();
  Store* const store = api.SSL_CTX_get_cert_store(context);
  api.X509_STORE_set_flags(store, kX509VFlagPartialChain);
  return each_certificate(authorities, [&](Certificate* one) {
    return api.X509_STORE_add_cert(store, one) == 1 && api.SSL_CTX_add_client_CA(context, one) == 1;
  });
}

// Sets `made` even if it fails, for the caller to free.
bool configure(const Settings& settings, const Credentials& credentials, SslContext** made) {
  const OpenSsl& api = openssl();
  SslContext* const context = *made = api.SSL_CTX_new(api.TLS_method());
  if (context == nullptr) return false;
  api.SSL_CTX_set_options(context,
                          kSslOpNoTicket | kSslOpNoRenegotiation | kSslOpCipherServerPreference);
  api.SSL_CTX_set_num_tickets(context, 0);
  api.SSL_CTX_set_alpn_select_cb(context, choose_protocol, nullptr);
  api.SSL_CTX_ctrl(context, kSslCtrlSetSessCacheMode, kSslSessCacheOff, nullptr);
  api.SSL_CTX_ctrl(context, kSslCtrlSetMaxCertList, kSentChainBytesMax, nullptr);
  // An idle connection then holds no record buffers.
  api.SSL_CTX_ctrl(context, kSslCtrlMode, kSslModeReleaseBuffers, nullptr);
  const std::string& ciphers = settings.ciphers;
  return api.SSL_CTX_ctrl(context, kSslCtrlSetMinProtoVersion, kTls12Version, nullptr) == 1 &&
         (ciphers.empty() || api.SSL_CTX_set_cipher_list(context, ciphers.c_str()) == 1) &&
         (credentials.chain.empty() || use_credentials(context, credentials)) &&
         (settings.authorities.empty() || trust(context, settings.authorities));
}

}  // namespace

std::expected<std::shared_ptr<const Context>, std::string> Context::make(const Settings& settings) {
  if (!openssl().problem.empty()) return std::unexpected(openssl().problem);
  openssl().ERR_clear_error();
  std::shared_ptr<Context> made(new Context());
  if (made->load(settings)) return made;
  return std::unexpected(take_error("OpenSSL gave no reason"));
}

Context::~Context() {
  const OpenSsl& api = openssl();
  api.SSL_CTX_free(own_);
  api.SSL_CTX_free(for_clients_);
  api.BIO_meth_free(transport_);
}

bool Context::load(const Settings& settings) {
  const OpenSsl& api = openssl();
  peer_name_ = settings.peer_name;
  transport_ = Transport::new_method();
  if (transport_ == nullptr || !configure(settings, settings.own, &own_)) return false;
  if (settings.for_clients.chain.empty()) return true;
  if (!configure(settings, settings.for_clients, &for_clients_)) return false;
  api.SSL_CTX_ctrl(for_clients_, kSslCtrlSetTlsextServernameArg, 0, this);
  return api.SSL_CTX_callback_ctrl(for_clients_, kSslCtrlSetTlsextServernameCb,
                                   reinterpret_cast<void (*)()>(choose_certificate)) == 1;
}

int Context::choose_certificate(Ssl* ssl, int*, void* context) {
  const auto& self = *static_cast<const Context*>(context);
  const char* const name = openssl().SSL_get_servername(ssl, kTlsextNametypeHostName);
  if (name != nullptr && self.peer_name_ == name) openssl().SSL_set_SSL_CTX(ssl, self.own_);
  return kSslTlsextErrOk;
}

}  // namespace apex::tls
