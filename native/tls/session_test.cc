// Two sessions that talk through memory.
#include "tls/session.h"

#include <algorithm>
#include <string_view>
#include <vector>

#include "tls/testing.h"

namespace {

using namespace apex::tls;
using namespace apex::tls::testing;
using State = Session::State;
using Bytes = std::vector<uint8_t>;

Bytes take_output(Session& from) {
  Bytes bytes(from.output().data(), from.output().data() + from.output().size());
  from.output().clear();
  return bytes;
}

// Feeds `bytes` in pieces, and returns what they decrypt to.
Bytes give(Session& to, const Bytes& bytes, size_t piece = SIZE_MAX) {
  Bytes plain;
  Bytes into(std::min(piece, bytes.size()) + kRecordBytes);
  for (size_t at = 0, size = 0; at < bytes.size(); at += size) {
    size = std::min(piece, bytes.size() - at);
    to.feed({bytes.data() + at, size});
    to.shake();
    const auto got = static_cast<ptrdiff_t>(to.decrypt(into));
    plain.insert(plain.end(), into.begin(), into.begin() + got);
  }
  return plain;
}

struct Pair {
  Pair(std::unique_ptr<Session> dialling, std::shared_ptr<const Context> accepting)
      : client(std::move(dialling)), server(Session::accept(std::move(accepting))) {
    client->shake();
    while (!client->output().is_empty()) {
      give(*server, take_output(*client));
      give(*client, take_output(*server));
    }
  }
  bool is_open() const { return client->state() == State::open && server->state() == State::open; }

  std::unique_ptr<Session> client;
  std::unique_ptr<Session> server;
};

unsigned long version_four() { return 0x4000'0000; }

TEST("a missing function or an untested version is named") {
  CHECK_EQUAL(openssl().problem, "");
  const OpenSsl lacking = resolve_openssl([](std::string_view name) {
    return name == "SSL_read_ex" ? nullptr : dlsym(RTLD_DEFAULT, name.data());
  });
  CHECK_EQUAL(lacking.problem, "this Node does not export OpenSSL's SSL_read_ex");
  const OpenSsl newer =
      resolve_openssl([](const char*) { return reinterpret_cast<void*>(version_four); });
  CHECK(newer.problem.starts_with("this Node has OpenSSL 4,"));
  CHECK(!resolve_openssl([](const char*) { return nullptr; }).problem.empty());
}

TEST("a key that does not fit, and text that is no certificate, are refused") {
  const Pki pki;
  Settings other_key = pki.settings(&pki.node);
  other_key.own.key = pki.user.credentials().key;
  Settings no_authority = pki.settings(&pki.node);
  no_authority.authorities = "text";
  for (const Settings& settings : {other_key, no_authority}) {
    CHECK(!Context::make(settings).error_or("").empty());
    CHECK_EQUAL(openssl().ERR_peek_error(), 0);
  }
}

TEST("both ends learn the verified chain, through an intermediate authority") {
  const Pki pki;
  const Holder middle("middle", &pki.authority);
  const Holder leaf("leaf", &middle, "DNS:leaf");
  Settings settings = pki.settings(&leaf);
  settings.own.chain = "text before\r\n" + settings.own.chain + middle.pem();
  const Pair pair(Session::dial_peer(context_of(settings)), pki.context(&pki.node));
  CHECK(pair.is_open());
  CHECK_EQUAL(pair.server->verify_error(), 0);
  CHECK(pair.server->chain() == leaf.der() + middle.der() + pki.authority.der());
  CHECK(pair.client->chain() == pki.node.der() + pki.authority.der());

  Settings trusts_middle = pki.settings(&pki.node);
  trusts_middle.authorities = middle.pem();
  const Pair partial(Session::dial_peer(pki.context(&leaf)), context_of(trusts_middle));
  CHECK(partial.server->chain() == leaf.der() + middle.der());
}

TEST("a missing or foreign certificate is left to the caller") {
  const Pki pki;
  const Pki foreign;
  const Pair bare(Session::dial_peer(pki.context(nullptr)), pki.context(&pki.node));
  CHECK(bare.is_open() && bare.server->chain().empty());
  const Pair strangers(Session::dial_peer(foreign.context(&foreign.node)), pki.context(&pki.node));
  CHECK(strangers.is_open());
  CHECK(strangers.server->verify_error() != 0 && strangers.client->verify_error() != 0);
  CHECK(strangers.server->chain() == foreign.node.der());
}

TEST("dialling a host checks its authority and its name") {
  const Pki pki;
  const auto dial = [&](const Pki& trusted, const char* host) {
    return Pair(Session::dial_host(trusted.context(nullptr), host), pki.context(&pki.node));
  };
  CHECK(dial(pki, "kv.example").is_open());
  CHECK(dial(pki, "127.0.0.1").is_open());
  CHECK_EQUAL(dial(pki, "other.example").client->problem(), "hostname mismatch");
  CHECK_EQUAL(dial(pki, "127.0.0.2").client->problem(), "IP address mismatch");
  CHECK(dial(pki, "").client->state() == State::failed);
  CHECK(dial(Pki(), "kv.example").client->state() == State::failed);
}

TEST("peers see the node's certificate, and clients the public one") {
  const Pki pki;
  const Holder shown("public", &pki.authority, "DNS:public.example");
  Settings settings = pki.settings(&pki.node);
  settings.for_clients = shown.credentials();
  const auto server = context_of(settings);
  const Pair peers(Session::dial_peer(pki.context(&pki.node)), server);
  CHECK(peers.client->chain().starts_with(pki.node.der()));
  const Pair client(Session::dial_host(pki.context(&pki.user), "public.example"), server);
  CHECK(client.is_open());
  CHECK(client.server->chain() == pki.user.der() + pki.authority.der());
}

TEST("bytes arrive whole however they are split, and the other direction outlives an end") {
  const Pki pki;
  const Pair pair(Session::dial_peer(pki.context(nullptr)), pki.context(&pki.node));
  Bytes plain(40'000);
  for (size_t at = 0; at < plain.size(); at++) plain[at] = static_cast<uint8_t>(at % 251);
  for (const size_t piece : {size_t{1}, size_t{5}, kRecordBytes + 21, SIZE_MAX}) {
    pair.client->encrypt(plain);
    CHECK(give(*pair.server, take_output(*pair.client), piece) == plain);
  }
  pair.client->encrypt(plain);
  pair.client->end();
  CHECK(give(*pair.server, take_output(*pair.client)) == plain);
  CHECK(pair.server->state() == State::read_ended);
  pair.server->encrypt(plain);
  CHECK(give(*pair.client, take_output(*pair.server)) == plain);
}

TEST("a changed byte fails the session and leaves no error behind") {
  const Pki pki;
  const Pair pair(Session::dial_peer(pki.context(nullptr)), pki.context(&pki.node));
  pair.client->encrypt(Bytes(100, 1));
  Bytes wire = take_output(*pair.client);
  wire[50] ^= 1;
  CHECK(give(*pair.server, wire).empty());
  CHECK(pair.server->state() == State::failed && !pair.server->problem().empty());
  CHECK_EQUAL(openssl().ERR_peek_error(), 0);
}

}  // namespace

int main() { return run_with_openssl(); }
