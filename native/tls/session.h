// One end of a TLS connection, without a socket.
//
//   received bytes ──feed──► shake, then decrypt ──► plain bytes
//   plain bytes ──encrypt──► output ──► bytes to send
//
// 1. `decrypt` uses up all that was fed. OpenSSL then holds at most a part of one record, which
//    needs more bytes from the socket. So no input ever waits where epoll cannot see it.
// 2. Any call may add to `output`: handshake messages, alerts, key updates.
// 3. One thread uses it at a time.
#pragma once

#include <memory>
#include <span>
#include <string>

#include "tls/context.h"
#include "tls/transport.h"

namespace apex::tls {

// The first byte that a TLS client sends.
inline constexpr uint8_t kHandshakeByte = 0x16;
// The plain bytes of one record, at most.
inline constexpr size_t kRecordBytes = 16 * 1024;

class Session final {
 public:
  enum class State : uint8_t {
    handshaking,
    open,
    // The other end sends no more. It may still read.
    read_ended,
    failed,
  };

  // These two complete the handshake whatever certificate the other end shows, or none. The caller
  // must judge `verify_error` and `chain`.
  static std::unique_ptr<Session> accept(std::shared_ptr<const Context> context);
  static std::unique_ptr<Session> dial_peer(std::shared_ptr<const Context> context);
  // Fails unless the certificate is trusted and names `host`, a DNS name or an IP address.
  static std::unique_ptr<Session> dial_host(std::shared_ptr<const Context> context,
                                            const std::string& host);
  ~Session();
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  State state() const { return state_; }
  // Why it has failed.
  const std::string& problem() const { return problem_; }
  base::ByteQueue& output() { return transport_.output; }
  const base::ByteQueue& output() const { return transport_.output; }

  // The bytes must stay valid until they are used up.
  void feed(std::span<const uint8_t> bytes) { transport_.input = bytes; }
  // Continues the handshake. Once that is complete, `decrypt` takes the rest of the input.
  void shake();
  // `into` must be kRecordBytes longer than the input. Returns the number of plain bytes.
  size_t decrypt(std::span<uint8_t> into);
  void encrypt(std::span<const uint8_t> bytes);
  // Tells the other end that nothing more comes. Later calls do nothing.
  void end();

  // After the handshake. OpenSSL's X509_V_ERR number; 0: verified, or no certificate was shown.
  long verify_error() const;
  // The other end's certificates in DER, each after its length (u32 BE). A verified chain ends with
  // its authority. Otherwise there is only the first certificate, or none.
  std::string chain() const;

 private:
  Session(std::shared_ptr<const Context> context, bool is_dialling);
  void ask_for(const std::string& server_name);
  void fail();

  const OpenSsl& api_ = openssl();
  const std::shared_ptr<const Context> context_;
  Transport transport_;
  Ssl* ssl_ = nullptr;
  State state_ = State::handshaking;
  bool is_strict_ = false;
  bool is_ended_ = false;
  std::string problem_;
};

}  // namespace apex::tls
