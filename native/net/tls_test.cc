// The poller with TLS on.
#include <algorithm>

#include "net/testing.h"
#include "reader/testing.h"
#include "tls/testing.h"

namespace {

using namespace apex::net;
using namespace apex::net::testing;
using apex::tls::Session;
using apex::tls::testing::Pki;
using State = Session::State;

// A TLS client that never blocks.
class TlsCaller final {
 public:
  TlsCaller(uint16_t port, std::shared_ptr<const apex::tls::Context> context, int buffer = 0)
      : socket(port, buffer), session(Session::dial_peer(std::move(context))) {
    session->shake();
  }

  void write() {
    auto& output = session->output();
    const ssize_t sent =
        send(socket.fd(), output.data(), output.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent > 0) output.take(static_cast<size_t>(sent));
  }

  void read() {
    const Bytes wire = socket.hear();
    if (wire.empty()) return;
    session->feed(wire);
    session->shake();
    Bytes plain(wire.size() + apex::tls::kRecordBytes);
    plain.resize(session->decrypt(plain));
    heard.insert(heard.end(), plain.begin(), plain.end());
  }

  // Its last handshake message stays in the output, to leave with what is said next.
  void shake(Bench& bench) {
    bench.until([&] {
      write();
      read();
      return session->state() != State::handshaking;
    });
  }

  void say(const Bytes& bytes) {
    session->encrypt(bytes);
    write();
  }

  Caller socket;
  std::unique_ptr<Session> session;
  Bytes heard;
};

struct Server : Bench {
  explicit Server(const PollerConfig& config = test_config(), size_t in_bytes = 1 << 20)
      : Bench(config, in_bytes) {
    poller->set_tls(pki.context(&pki.node));
    port = open();
  }

  std::vector<Seen> all(RecordKind kind) const {
    std::vector<Seen> found;
    std::copy_if(seen.begin(), seen.end(), std::back_inserter(found),
                 [kind](const Seen& one) { return one.kind == kind; });
    return found;
  }

  // Completes the handshake and sends a frame. Returns the connection's id.
  uint64_t greet(TlsCaller& caller) {
    const size_t before = all(RecordKind::secured).size();
    caller.shake(*this);
    caller.say(client_frame(1));
    until([&] { return all(RecordKind::secured).size() > before; });
    const uint64_t id = all(RecordKind::secured).back().id;
    until([&] { return has(RecordKind::received, id); });
    return id;
  }

  // The connection that spoke last.
  uint64_t speaker() const {
    const std::vector<Seen> found = all(RecordKind::spoke);
    return found.empty() ? 0 : found.back().id;
  }

  std::string failure() {
    until([&] { return !all(RecordKind::tls_failed).empty(); });
    const Bytes text = all(RecordKind::tls_failed).front().bytes;
    return {text.begin(), text.end()};
  }

  const Pki pki;
  // No certificate and no server name.
  const std::shared_ptr<const apex::tls::Context> anonymous =
      apex::tls::testing::context_of({{}, {}, pki.authority.pem(), "", ""});
  uint16_t port = 0;
};

Bytes verified(const std::string& chain) {
  const std::string record = std::string(2, '\0') + chain;
  return {record.begin(), record.end()};
}

Bytes pattern(size_t size) {
  Bytes bytes(size);
  for (size_t at = 0; at < size; at++) bytes[at] = static_cast<uint8_t>(at % 251);
  return bytes;
}

TEST("one port serves TLS and plain clients, and reports the certificate first") {
  Server server;
  TlsCaller caller(server.port, server.pki.context(&server.pki.user));
  const uint64_t id = server.greet(caller);
  std::vector<RecordKind> kinds;
  for (const Seen& one : server.seen) {
    // On a slow machine it is announced as silent too.
    if (one.id == id && one.kind != RecordKind::connected) kinds.push_back(one.kind);
  }
  CHECK(kinds == std::vector({RecordKind::secured, RecordKind::spoke, RecordKind::received}));
  CHECK(server.bytes_of(id, RecordKind::secured) ==
        verified(server.pki.user.der() + server.pki.authority.der()));
  CHECK(server.bytes_of(id) == client_frame(1));

  Caller plain(server.port);
  plain.say(client_frame(2));
  server.until([&] { return server.bytes_of(server.speaker()) == client_frame(2); });
  CHECK(!server.has(RecordKind::secured, server.speaker()));
}

TEST("a client that is silent at first gets a new id with its handshake") {
  Server server;
  TlsCaller caller(server.port, server.anonymous);
  const uint64_t silent = server.announced();
  const uint64_t id = server.greet(caller);
  CHECK(id != silent && server.has(RecordKind::closed, silent));
  CHECK(server.bytes_of(id, RecordKind::secured) == verified(""));
}

TEST("a link reports the certificate before it is up, and the other end sees a peer") {
  Server server;
  const uint64_t link = server.dial(server.port, OrderKind::dial_tls);
  server.until([&] { return server.has(RecordKind::link_up, link); });
  const Bytes chain = verified(server.pki.node.der() + server.pki.authority.der());
  CHECK(server.bytes_of(link, RecordKind::secured) == chain);
  server.order(OrderKind::send, link, peer_hello(3));
  server.send(link, peer_frame(200'000));
  server.until([&] { return !server.all(RecordKind::peer_received).empty(); });
  const Seen frame = server.all(RecordKind::peer_received).front();
  CHECK(frame.bytes == peer_frame(200'000));
  CHECK(server.bytes_of(frame.id, RecordKind::secured) == chain);
  CHECK_EQUAL(server.speaker(), frame.id);
}

TEST("no input is left behind when the batch is smaller than what has arrived") {
  PollerConfig config = test_config();
  config.read_bytes_max = 1 << 20;
  Server server(config, 128 * 1024);
  TlsCaller caller(server.port, server.anonymous);
  const uint64_t id = server.greet(caller);
  size_t expected = client_frame(1).size();
  for (size_t n = 0; n < 100; n++) {
    const Bytes frame = client_frame(n * 600, static_cast<uint8_t>(n));
    caller.session->encrypt(frame);
    expected += frame.size();
  }
  server.until([&] {
    caller.write();
    return server.bytes_of_size(id) == expected;
  });
  CHECK_EQUAL(server.bytes_of(id).back(), 99);
}

TEST("a paused connection delivers nothing, and all of it after resume") {
  Server server;
  TlsCaller caller(server.port, server.anonymous);
  const uint64_t id = server.greet(caller);
  server.order(OrderKind::pause, id);
  server.exchange();
  caller.say(client_frame(5));
  server.step();
  CHECK_EQUAL(server.count(RecordKind::received, id), 1);
  server.order(OrderKind::resume, id);
  server.exchange();
  server.until([&] { return server.count(RecordKind::received, id) == 2; });
}

TEST("a slow reader's bytes count as unsent, and a close sends them all and says so") {
  PollerConfig config = test_config();
  config.linger_ms = 100'000;
  Server server(config);
  TlsCaller caller(server.port, server.anonymous, 64 * 1024);
  const uint64_t id = server.greet(caller);
  Bytes expected;
  while (server.last_unsent(id) < 2'000'000) {
    for (const size_t size : {3, 70'000, 1, 1, 500'000, 16'384}) {
      const Bytes piece = pattern(size);
      server.order(OrderKind::send, id, piece);
      expected.insert(expected.end(), piece.begin(), piece.end());
    }
    server.exchange();
  }
  server.order(OrderKind::close, id);
  server.exchange();
  server.until([&] {
    caller.read();
    return caller.socket.is_ended;
  });
  CHECK(caller.heard == expected);
  CHECK(caller.session->state() == State::read_ended);
  server.until([&] { return server.last_unsent(id) == 0; });
}

TEST("a client that ends its half, in TLS or only in TCP, still gets its reply") {
  for (const bool is_polite : {true, false}) {
    Server server;
    TlsCaller caller(server.port, server.anonymous);
    caller.shake(server);
    caller.session->encrypt(client_frame(1));
    if (is_polite) caller.session->end();
    caller.write();
    if (!is_polite) caller.socket.half_close();
    server.until([&] { return server.has(RecordKind::half_closed, server.speaker()); });
    const uint64_t id = server.speaker();
    CHECK(server.bytes_of(id) == client_frame(1));
    server.order(OrderKind::send, id, pattern(10));
    server.order(OrderKind::close, id);
    server.exchange();
    server.until([&] {
      caller.read();
      return caller.socket.is_ended && server.has(RecordKind::closed, id);
    });
    CHECK(caller.heard == pattern(10));
  }
}

TEST("bytes that are not TLS fail a handshake, or end an established connection") {
  Server early;
  Caller noise(early.port);
  noise.say(Bytes(100, apex::tls::kHandshakeByte));
  CHECK(early.failure().starts_with("127.0.0.1:"));

  Server late;
  TlsCaller caller(late.port, late.anonymous);
  const uint64_t id = late.greet(caller);
  caller.socket.say(client_frame(100));
  late.failure();
  late.until([&] { return late.has(RecordKind::closed, id); });
  CHECK_EQUAL(late.count(RecordKind::received, id), 1);
}

TEST("a handshake that stalls is ended") {
  PollerConfig config = test_config();
  config.handshake_ms = 30;
  Server server(config);
  Caller stalled(server.port);
  stalled.say({apex::tls::kHandshakeByte});
  CHECK(server.failure().ends_with(" the handshake took too long"));
  server.until([&] { return server.poller->stats().connections == 0; });
}

TEST("a handshake beyond the bound waits for a place, and a peer gets it first") {
  PollerConfig config = test_config();
  config.handshakes_max = 1;
  Server server(config);
  TlsCaller first(server.port, server.anonymous);
  first.shake(server);
  TlsCaller second(server.port, server.anonymous);
  second.write();
  TlsCaller peer(server.port, server.pki.context(&server.pki.node));
  peer.write();
  // Once this later connection is heard, the poller has seen both.
  Caller plain(server.port);
  plain.say(client_frame(2));
  server.until([&] { return !server.all(RecordKind::received).empty(); });
  first.socket.reset();
  peer.shake(server);
  CHECK(second.socket.hear().empty());
  peer.write();
  second.shake(server);
}

TEST("a wake-up whose time is spent takes no further step, and all handshakes end") {
  PollerConfig config = test_config();
  config.handshake_wake_ms = 0;
  config.handshakes_max = 8;
  Server server(config);
  std::vector<std::unique_ptr<TlsCaller>> callers;
  for (int n = 0; n < 20; n++) {
    callers.push_back(std::make_unique<TlsCaller>(server.port, server.anonymous));
  }
  size_t secured = 0;
  server.until([&] {
    for (const auto& caller : callers) {
      caller->read();
      caller->write();
    }
    const size_t before = std::exchange(secured, server.all(RecordKind::secured).size());
    // A step of the bench polls twice.
    CHECK(Bench::is_threaded() || secured - before <= 2);
    return secured == callers.size();
  });
}

TEST("a new context serves new connections, and open ones go on") {
  Server server;
  TlsCaller old(server.port, server.anonymous);
  const uint64_t id = server.greet(old);
  const Pki next;
  server.poller->set_tls(next.context(&next.node));
  TlsCaller fresh(server.port, next.context(nullptr));
  server.greet(fresh);
  CHECK(fresh.session->chain() == next.node.der() + next.authority.der());
  old.say(client_frame(2));
  server.until([&] { return server.count(RecordKind::received, id) == 2; });
}

TEST("shutting down does not wait for a handshake") {
  Server server;
  TlsCaller caller(server.port, server.anonymous);
  caller.shake(server);
  server.poller->shut_down(true);
  CHECK_EQUAL(server.poller->stats().connections, 0);
}

TEST("a lent connection gets encrypted replies, and its last reads come before its end") {
  apex::reader::testing::Core core;
  core.put("k", "v");
  core.publish(true);
  Server server;
  server.poller->set_reader(std::make_shared<apex::reader::Reader>(core.shared));
  TlsCaller caller(server.port, server.pki.context(&server.pki.node));
  const Bytes get = bytes_in("*2\r\n$3\r\nGET\r\n$1\r\nk\r\n");
  caller.shake(server);
  caller.say(get);
  server.until([&] { return server.has(RecordKind::received, server.speaker()); });
  const uint64_t id = server.speaker();
  server.lend(id, 0, terms_of(apex::reader::Wire::resp2));
  caller.say(get);
  server.until([&] {
    caller.read();
    return caller.heard == bytes_in("$1\r\nv\r\n");
  });
  core.close();
  caller.session->encrypt(get);
  caller.session->end();
  caller.write();
  server.until([&] { return server.has(RecordKind::half_closed, id); });
  CHECK(server.seen.back().kind == RecordKind::half_closed);
  CHECK_EQUAL(server.bytes_of_size(id), 2 * get.size());
}

}  // namespace

int main() { return apex::tls::testing::run_with_openssl(); }
