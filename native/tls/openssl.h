// The OpenSSL that is already in the process, which is Node's. Its functions are found with dlsym,
// so the build needs no OpenSSL headers or library.
//
// The declarations and numbers here are those of OpenSSL 3, whose ABI is stable. Any other major
// version is refused.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

namespace apex::tls {

struct Bio;
struct BioMethod;
struct Certificate;
struct Key;
struct Ssl;
struct SslContext;
struct SslMethod;
struct Stack;
struct Store;
struct StoreContext;

using ProtocolCallback = int (*)(Ssl*, const uint8_t**, uint8_t*, const uint8_t*, unsigned, void*);
using PasswordCallback = int (*)(char*, int, int, void*);

// clang-format off
#define APEX_OPENSSL_FUNCTIONS(F) \
  F(void, BIO_clear_flags, (Bio*, int)) \
  F(int, BIO_free, (Bio*)) \
  F(void*, BIO_get_data, (Bio*)) \
  F(void, BIO_meth_free, (BioMethod*)) \
  F(BioMethod*, BIO_meth_new, (int, const char*)) \
  F(int, BIO_meth_set_ctrl, (BioMethod*, long (*)(Bio*, int, long, void*))) \
  F(int, BIO_meth_set_read, (BioMethod*, int (*)(Bio*, char*, int))) \
  F(int, BIO_meth_set_write, (BioMethod*, int (*)(Bio*, const char*, int))) \
  F(Bio*, BIO_new, (const BioMethod*)) \
  F(Bio*, BIO_new_mem_buf, (const void*, int)) \
  F(void, BIO_set_data, (Bio*, void*)) \
  F(void, BIO_set_flags, (Bio*, int)) \
  F(void, BIO_set_init, (Bio*, int)) \
  F(void, ERR_clear_error, ()) \
  F(unsigned long, ERR_peek_error, ()) \
  F(const char*, ERR_reason_error_string, (unsigned long)) \
  F(void, EVP_PKEY_free, (Key*)) \
  F(int, OPENSSL_sk_num, (const Stack*)) \
  F(void*, OPENSSL_sk_value, (const Stack*, int)) \
  F(Key*, PEM_read_bio_PrivateKey, (Bio*, Key**, PasswordCallback, void*)) \
  F(Certificate*, PEM_read_bio_X509_AUX, (Bio*, Certificate**, PasswordCallback, void*)) \
  F(int, SSL_CTX_add_client_CA, (SslContext*, Certificate*)) \
  F(long, SSL_CTX_callback_ctrl, (SslContext*, int, void (*)())) \
  F(int, SSL_CTX_check_private_key, (const SslContext*)) \
  F(long, SSL_CTX_ctrl, (SslContext*, int, long, void*)) \
  F(void, SSL_CTX_free, (SslContext*)) \
  F(Store*, SSL_CTX_get_cert_store, (const SslContext*)) \
  F(SslContext*, SSL_CTX_new, (const SslMethod*)) \
  F(void, SSL_CTX_set_alpn_select_cb, (SslContext*, ProtocolCallback, void*)) \
  F(int, SSL_CTX_set_cipher_list, (SslContext*, const char*)) \
  F(int, SSL_CTX_set_num_tickets, (SslContext*, size_t)) \
  F(uint64_t, SSL_CTX_set_options, (SslContext*, uint64_t)) \
  F(int, SSL_CTX_use_PrivateKey, (SslContext*, Key*)) \
  F(int, SSL_CTX_use_certificate, (SslContext*, Certificate*)) \
  F(long, SSL_ctrl, (Ssl*, int, long, void*)) \
  F(int, SSL_do_handshake, (Ssl*)) \
  F(void, SSL_free, (Ssl*)) \
  F(Certificate*, SSL_get0_peer_certificate, (const Ssl*)) \
  F(Stack*, SSL_get0_verified_chain, (const Ssl*)) \
  F(int, SSL_get_error, (const Ssl*, int)) \
  F(const char*, SSL_get_servername, (const Ssl*, int)) \
  F(long, SSL_get_verify_result, (const Ssl*)) \
  F(Ssl*, SSL_new, (SslContext*)) \
  F(int, SSL_read_ex, (Ssl*, void*, size_t, size_t*)) \
  F(int, SSL_set1_host, (Ssl*, const char*)) \
  F(SslContext*, SSL_set_SSL_CTX, (Ssl*, SslContext*)) \
  F(void, SSL_set_accept_state, (Ssl*)) \
  F(void, SSL_set_bio, (Ssl*, Bio*, Bio*)) \
  F(void, SSL_set_connect_state, (Ssl*)) \
  F(void, SSL_set_verify, (Ssl*, int, int (*)(int, StoreContext*))) \
  F(int, SSL_shutdown, (Ssl*)) \
  F(int, SSL_write_ex, (Ssl*, const void*, size_t, size_t*)) \
  F(const SslMethod*, TLS_method, ()) \
  F(int, X509_STORE_add_cert, (Store*, Certificate*)) \
  F(int, X509_STORE_set_flags, (Store*, unsigned long)) \
  F(void, X509_free, (Certificate*)) \
  F(const char*, X509_verify_cert_error_string, (long)) \
  F(int, i2d_X509, (const Certificate*, uint8_t**))
// clang-format on

struct OpenSsl {
#define APEX_DECLARE(Result, name, parameters) Result(*name) parameters = nullptr;
  APEX_OPENSSL_FUNCTIONS(APEX_DECLARE)
#undef APEX_DECLARE
  // Why the functions must not be called; empty: they may be.
  std::string problem;
};

// `find` returns a symbol's address, or null.
OpenSsl resolve_openssl(const std::function<void*(const char*)>& find);

// That of this process, resolved at the first call.
const OpenSsl& openssl();

// The reason of this thread's oldest error. Empties the thread's error queue, which Node shares.
std::string take_error(const char* fallback);

// Each is the macro of the same name in OpenSSL's headers.
inline constexpr int kBioCtrlFlush = 11;
inline constexpr int kBioFlagsRead = 0x01;
inline constexpr int kBioFlagsShouldRetry = 0x08;
inline constexpr int kBioTypeSourceSink = 0x0400;
inline constexpr int kSslCtrlChainCert = 89;
inline constexpr int kSslCtrlMode = 33;
inline constexpr int kSslCtrlSetMaxCertList = 51;
inline constexpr int kSslCtrlSetMinProtoVersion = 123;
inline constexpr int kSslCtrlSetSessCacheMode = 44;
inline constexpr int kSslCtrlSetTlsextHostname = 55;
inline constexpr int kSslCtrlSetTlsextServernameArg = 54;
inline constexpr int kSslCtrlSetTlsextServernameCb = 53;
inline constexpr int kSslErrorWantRead = 2;
inline constexpr int kSslErrorZeroReturn = 6;
inline constexpr long kSslModeReleaseBuffers = 0x10;
inline constexpr uint64_t kSslOpCipherServerPreference = uint64_t{1} << 22;
inline constexpr uint64_t kSslOpNoRenegotiation = uint64_t{1} << 30;
inline constexpr uint64_t kSslOpNoTicket = uint64_t{1} << 14;
inline constexpr long kSslSessCacheOff = 0;
inline constexpr int kSslTlsextErrNoack = 3;
inline constexpr int kSslTlsextErrOk = 0;
inline constexpr int kSslVerifyPeer = 1;
inline constexpr long kTls12Version = 0x0303;
inline constexpr int kTlsextNametypeHostName = 0;
inline constexpr unsigned long kX509VFlagPartialChain = 0x80000;

}  // namespace apex::tls
