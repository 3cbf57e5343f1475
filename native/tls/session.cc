#include "tls/session.h"

#include <arpa/inet.h>

#include <utility>

namespace apex::tls {

namespace {

// OpenSSL still records what it found wrong.
int leave_to_caller(int, StoreContext*) { return 1; }

bool is_ip_address(const std::string& host) {
  in6_addr parsed = {};
  return inet_pton(AF_INET, host.c_str(), &parsed) == 1 ||
         inet_pton(AF_INET6, host.c_str(), &parsed) == 1;
}

void append_der(std::string& into, const Certificate* certificate) {
  const int size = openssl().i2d_X509(certificate, nullptr);
  if (size <= 0) return;
  for (int shift = 24; shift >= 0; shift -= 8) into.push_back(static_cast<char>(size >> shift));
  const size_t at = into.size();
  into.resize(at + static_cast<size_t>(size));
  auto* cursor = reinterpret_cast<uint8_t*>(into.data() + at);
  openssl().i2d_X509(certificate, &cursor);
}

}  // namespace

std::unique_ptr<Session> Session::accept(std::shared_ptr<const Context> context) {
  return std::unique_ptr<Session>(new Session(std::move(context), false));
}

std::unique_ptr<Session> Session::dial_peer(std::shared_ptr<const Context> context) {
  std::unique_ptr<Session> made(new Session(std::move(context), true));
  made->ask_for(made->context_->peer_name());
  return made;
}

std::unique_ptr<Session> Session::dial_host(std::shared_ptr<const Context> context,
                                            const std::string& host) {
  std::unique_ptr<Session> made(new Session(std::move(context), true));
  if (made->state_ == State::failed) return made;
  made->is_strict_ = true;
  made->api_.SSL_set_verify(made->ssl_, kSslVerifyPeer, [](int is_ok, StoreContext*) {
    return is_ok;
  });
  // An empty name would turn the check off.
  if (host.empty() || made->api_.SSL_set1_host(made->ssl_, host.c_str()) != 1) made->fail();
  if (!is_ip_address(host)) made->ask_for(host);
  return made;
}

Session::Session(std::shared_ptr<const Context> context, bool is_dialling)
    : context_(std::move(context)) {
  ssl_ = api_.SSL_new(is_dialling ? context_->for_dialling() : context_->for_accepting());
  Bio* const bio = ssl_ == nullptr ? nullptr : api_.BIO_new(context_->transport());
  if (bio == nullptr) {
    fail();
    return;
  }
  api_.BIO_set_data(bio, &transport_);
  api_.BIO_set_init(bio, 1);
  api_.SSL_set_bio(ssl_, bio, bio);
  api_.SSL_set_verify(ssl_, kSslVerifyPeer, leave_to_caller);
  (is_dialling ? api_.SSL_set_connect_state : api_.SSL_set_accept_state)(ssl_);
}

Session::~Session() { api_.SSL_free(ssl_); }

void Session::ask_for(const std::string& server_name) {
  if (state_ == State::failed || server_name.empty()) return;
  char* const name = const_cast<char*>(server_name.c_str());
  if (api_.SSL_ctrl(ssl_, kSslCtrlSetTlsextHostname, kTlsextNametypeHostName, name) != 1) fail();
}

void Session::fail() {
  problem_ = take_error("the connection broke");
  if (is_strict_ && verify_error() != 0) {
    problem_ = api_.X509_verify_cert_error_string(verify_error());
  }
  state_ = State::failed;
  transport_.input = {};
}

// SSL_get_error reads the thread's error queue, so each call starts with an empty one.
void Session::shake() {
  if (state_ != State::handshaking) return;
  api_.ERR_clear_error();
  const int result = api_.SSL_do_handshake(ssl_);
  if (result == 1) {
    state_ = State::open;
    // A certificate that did not verify may have left errors.
    api_.ERR_clear_error();
  } else if (api_.SSL_get_error(ssl_, result) != kSslErrorWantRead) {
    fail();
  }
}

size_t Session::decrypt(std::span<uint8_t> into) {
  size_t size = 0;
  api_.ERR_clear_error();
  // Each read takes one whole record, because there is space for it.
  while (state_ == State::open && !transport_.input.empty()) {
    size_t got = 0;
    if (api_.SSL_read_ex(ssl_, into.data() + size, into.size() - size, &got) == 1) {
      size += got;
      continue;
    }
    const int error = api_.SSL_get_error(ssl_, 0);
    if (error == kSslErrorZeroReturn) {
      state_ = State::read_ended;
    } else if (error != kSslErrorWantRead) {
      fail();
    }
  }
  if (state_ != State::open) transport_.input = {};
  return size;
}

void Session::encrypt(std::span<const uint8_t> bytes) {
  if (bytes.empty() || state_ == State::failed) return;
  size_t written = 0;
  if (api_.SSL_write_ex(ssl_, bytes.data(), bytes.size(), &written) != 1) fail();
}

void Session::end() {
  if (std::exchange(is_ended_, true) || state_ == State::failed) return;
  if (api_.SSL_shutdown(ssl_) < 0) api_.ERR_clear_error();
}

long Session::verify_error() const { return api_.SSL_get_verify_result(ssl_); }

std::string Session::chain() const {
  std::string bytes;
  const Certificate* const first = api_.SSL_get0_peer_certificate(ssl_);
  if (first == nullptr) return bytes;
  append_der(bytes, first);
  const Stack* const verified = verify_error() == 0 ? api_.SSL_get0_verified_chain(ssl_) : nullptr;
  for (int at = 1; verified != nullptr && at < api_.OPENSSL_sk_num(verified); at++) {
    append_der(bytes, static_cast<const Certificate*>(api_.OPENSSL_sk_value(verified, at)));
  }
  return bytes;
}

}  // namespace apex::tls
