// The poller with lent connections.
#include "net/testing.h"
#include "reader/testing.h"

namespace {

using namespace apex::net;
using namespace apex::net::testing;
using apex::reader::Reader;
using apex::reader::Reason;
using apex::reader::Wire;
using apex::reader::testing::Core;
using std::string;

const string kPing = "*1\r\n$4\r\nPING\r\n";
const string kValue = "$1\r\nv\r\n";

string bulk(const string& text) {
  return "$" + std::to_string(text.size()) + "\r\n" + text + "\r\n";
}

string get(const string& key = "k") { return "*2\r\n$3\r\nGET\r\n" + bulk(key); }

string times(size_t count, const string& text) {
  string all;
  for (size_t n = 0; n < count; n++) all += text;
  return all;
}

// The core comes first, so that it outlives the poller's thread.
struct HasCore {
  Core core;
};

struct Server : HasCore, Bench {
  explicit Server(size_t in_bytes = 1 << 20) : Bench(test_config(), in_bytes) {
    core.put("k", "v");
    core.put("expiring", "v", 1000);
    core.put("medium", string(16'000, 'm'));
    core.put("large", string(16'384, 'l'), 5000);
    core.put("largest", string(1024 * 1024, 'x'));
    core.put("huge", string(apex::reader::kFirstReplyBytesMax, 'h'));
    core.publish(true);
    poller->set_reader(reader);
    port = open(false);
  }

  void wake(bool is_wanted) {
    CHECK(is_wanted);
    order(OrderKind::retry, 0);
    exchange();
  }

  // The last number for which a ticket was asked.
  uint64_t asked() const {
    uint64_t number = 0;
    for (const Seen& one : seen)
      number = one.kind == RecordKind::reads_waiting ? one.number : number;
    return number;
  }

  std::shared_ptr<Reader> reader = std::make_shared<Reader>(core.shared);
  uint16_t port = 0;
};

struct Client : Caller {
  explicit Client(Server& to, const Bytes& terms = terms_of(Wire::resp2), int buffer = 0)
      : Caller(to.port, buffer), server(to) {
    const uint64_t before = server.newest();
    server.until([&] { return server.newest() != before; });
    id = server.newest();
    server.lend(id, server.core.shared.epoch, terms);
  }

  void tell(const string& text) { say(bytes_in(text)); }

  // Returns once the poller has seen the text.
  void tell_and_wait(const string& text) {
    tell(text);
    server.step(0);
    server.exchange();
  }

  void expect(const string& replies) {
    server.until([&] { return listen().size() >= replies.size(); });
    CHECK(heard == replies);
    heard.clear();
  }

  // All that the driver has got.
  void expect_returned(const string& requests, Reason reason = Reason::none) {
    server.until([&] { return server.bytes_of_size(id) >= requests.size(); });
    CHECK(server.bytes_of(id) == bytes_in(requests));
    CHECK(this->reason() == reason);
  }

  Reason reason() const {
    for (size_t at = 0; at < server.seen.size(); at++) {
      const Seen& one = server.seen[at];
      if (one.kind != RecordKind::reads_returned || one.id != id) continue;
      CHECK(server.seen.at(at + (confirmed_term() == 0 ? 1 : 2)).kind == RecordKind::received);
      return static_cast<Reason>(one.number);
    }
    return Reason::none;
  }

  uint64_t confirmed_term() const {
    for (size_t at = 0; at < server.seen.size(); at++) {
      const Seen& one = server.seen[at];
      if (one.kind != RecordKind::reads_confirmed || one.id != id) continue;
      CHECK(server.seen.at(at - 1).kind == RecordKind::reads_returned);
      CHECK(server.seen.at(at + 1).kind == RecordKind::received);
      return one.number;
    }
    return 0;
  }

  const string& listen() {
    const Bytes more = hear();
    return heard.append(more.begin(), more.end());
  }

  Server& server;
  uint64_t id = 0;
  string heard;
};

TEST("reads under a permit make no record, and are counted before their replies leave") {
  Server server;
  Client client(server);
  const size_t records = server.seen.size();
  client.tell(get() + get("none") + "*3\r\n$4\r\nmGeT\r\n" + bulk("none") + bulk("k"));
  client.expect(kValue + "$-1\r\n*2\r\n$-1\r\n" + kValue);
  CHECK_EQUAL(server.seen.size(), records);
  CHECK_EQUAL(server.core.shared.has_counts.load(), 1U);
  const std::vector<double> counts = server.reader->counts().take();
  CHECK(counts[1] == 2 && counts[2] == 2);
  CHECK_EQUAL(server.core.shared.has_counts.load(), 0U);
}

TEST("a read that arrives byte by byte stays lent") {
  Server server;
  Client client(server);
  for (const char byte : get()) client.tell_and_wait(string(1, byte));
  client.expect(kValue);
  client.expect_returned("");
}

TEST("the input is the driver's from the first other request, even an incomplete one") {
  Server server;
  Client client(server);
  client.tell(get() + "*3\r\n$3\r\nS");
  client.expect(kValue);
  client.expect_returned("*3\r\n$3\r\nS");
  client.tell(get());
  client.expect_returned("*3\r\n$3\r\nS" + get());
}

TEST("a loan is void if the driver has not consumed all, or if its epoch is over") {
  Server server;
  Client client(server);
  client.tell(kPing);
  client.expect_returned(kPing);
  server.order(OrderKind::lend, client.id);
  server.exchange();
  client.tell(get());
  client.expect_returned(kPing + get());
  server.core.revoke();
  server.core.publish(true);
  server.lend(client.id, 0, terms_of(Wire::resp2));
  client.tell(get());
  client.expect_returned(kPing + get() + get(), Reason::revoked);
  server.lend(client.id, 1, terms_of(Wire::resp3));
  client.tell(get("none"));
  client.expect("_\r\n");
}

TEST("a loan takes over the partial frame that the delimiter holds") {
  Server server;
  Client client(server, terms_of(Wire::frames));
  const string frame("\xa9\xec\xbd\x10\x01\0\0\0\0\0\0\x05\0\0\0\x09\0\0\0\x01k", 21);
  server.send(client.id, bytes_in("!"));
  client.expect("!");
  client.tell_and_wait(frame.substr(0, 18));
  server.lend(client.id, 0, terms_of(Wire::frames));
  client.tell(frame.substr(18));
  client.expect(string("\xa9\xec\xbd\x10\x11\0\0\0\0\0\0\x05\0\0\0\x09\0\0\0\x01v", 21));
  client.expect_returned("");
}

TEST("an expiring key and a huge value go to the driver, with all that follows") {
  Server server;
  server.core.horizon = 1000;
  server.core.publish(true);
  Client first(server);
  first.tell(get("expiring") + get("large") + get("huge") + get());
  first.expect(kValue + bulk(string(16'384, 'l')));
  first.expect_returned(get("huge") + get(), Reason::large);
  server.core.horizon = 1001;
  server.core.publish(true);
  Client second(server);
  second.tell(get("expiring"));
  second.expect_returned(get("expiring"), Reason::expiring);
}

TEST("reads wait at a closed gate without asking, and run when it opens") {
  Server server;
  Client client(server);
  server.core.close();
  client.tell_and_wait(get() + get());
  CHECK(client.listen().empty() && server.asked() == 0);
  server.wake(server.core.publish(true));
  client.expect(kValue + kValue);
  CHECK_EQUAL(server.asked(), 0U);
}

TEST("a ticket lets only the reads up to its number run") {
  Server server;
  Client client(server);
  server.core.publish(false);
  client.tell(get() + get());
  server.until([&] { return server.asked() == 2; });
  client.tell(get("none"));
  server.until([&] { return server.asked() == 3; });
  server.core.ticket = 2;
  server.wake(server.core.publish(false));
  client.expect(kValue + kValue);
  server.core.ticket = 3;
  server.wake(server.core.publish(false));
  client.expect("$-1\r\n");
  CHECK_EQUAL(server.reader->counts().take()[0], 3.0);
}

TEST("a permit does not stand after its end, a withdrawal or a jump of the wall clock") {
  for (int cause = 0; cause < 3; cause++) {
    Server server;
    Client client(server);
    if (cause == 0) server.core.end_ms = apex::reader::testing::clock_ms(CLOCK_MONOTONIC);
    if (cause == 1) server.core.wall_error_ms = -1000;
    server.core.publish(true);
    if (cause == 2) server.core.shared.gate &= ~apex::reader::kPermit;
    client.tell(get());
    server.until([&] { return server.asked() == 1; });
    CHECK(client.listen().empty());
  }
}

TEST("reads that wait return when they are late, revoked, followed by a write or sent to") {
  Server server;
  server.core.publish(false);
  Client late(server, terms_of(Wire::resp2, 15));
  late.tell(get());
  late.expect_returned(get(), Reason::late);
  Client writing(server);
  writing.tell_and_wait(get());
  writing.tell(kPing);
  writing.expect_returned(get() + kPing);
  Client addressed(server);
  addressed.tell_and_wait(get() + "*2");
  server.send(addressed.id, bytes_in("!"));
  addressed.expect_returned(get() + "*2");
  Client revoked(server);
  revoked.tell_and_wait(get());
  server.wake(server.core.revoke());
  revoked.expect_returned(get(), Reason::revoked);
}

const string kTtl = "*2\r\n$3\r\nTtL\r\n$1\r\nk\r\n";
const Bytes kNamingTerms = terms_of(Wire::resp2, 600'000, " type ttl ");

TEST("what a ticket covers and the reader cannot answer returns confirmed, with its term") {
  for (const string& rest : {kTtl + get() + kTtl, get("expiring")}) {
    Server server;
    server.core.horizon = 2000;
    server.core.shared.term = 7;
    server.core.publish(false);
    Client client(server, terms_of(Wire::resp2, 600'000, " get ttl "));
    client.tell(get() + rest);
    server.until([&] { return server.asked() > 0; });
    CHECK_EQUAL(server.bytes_of_size(client.id), 0);
    server.core.ticket = static_cast<double>(server.asked());
    server.wake(server.core.publish(false));
    client.expect(kValue);
    server.until([&] { return server.bytes_of(client.id) == bytes_in(rest); });
    CHECK_EQUAL(client.confirmed_term(), 7);
  }
}

TEST("named reads return unconfirmed with any other byte, a FIN, a revocation or a permit") {
  Server server;
  server.core.shared.term = 7;
  server.core.publish(false);
  const auto expect_unconfirmed = [&](const string& first, const string& later, auto act) {
    Client client(server, kNamingTerms);
    client.tell_and_wait(first);
    if (!later.empty()) client.tell(later);
    act(client);
    server.until([&] { return server.bytes_of(client.id) == bytes_in(first + later); });
    CHECK_EQUAL(client.confirmed_term(), 0);
  };
  for (const string& other : {kPing, string("*2\r\n$3\r\nttl"), "*1\r\n" + bulk("type ttl")}) {
    expect_unconfirmed(kTtl + other, "", [](Client&) {});
  }
  expect_unconfirmed(kTtl, kTtl, [](Client&) {});
  expect_unconfirmed(kTtl, "", [](Client& client) { client.half_close(); });
  expect_unconfirmed(kTtl, "", [&](Client&) { server.wake(server.core.revoke()); });
  server.core.publish(true);
  expect_unconfirmed(kTtl, "", [](Client&) {});
}

TEST("a ticket does not confirm the reads that have arrived after it was asked for") {
  Server server;
  server.core.horizon = 2000;
  server.core.shared.term = 7;
  server.core.publish(false);
  Client client(server, kNamingTerms);
  client.tell_and_wait(get("expiring"));
  client.tell(get());
  server.until([&] { return server.asked() == 2; });
  server.core.ticket = 1;
  server.wake(server.core.publish(false));
  client.expect_returned(get("expiring") + get(), Reason::expiring);
  CHECK_EQUAL(client.confirmed_term(), 0);
}

TEST("held bytes come before the end of the input") {
  Server server;
  Client client(server);
  server.core.close();
  client.tell(get() + "*2\r\n");
  client.half_close();
  server.until([&] { return server.has(RecordKind::half_closed, client.id); });
  CHECK(server.seen.back().kind == RecordKind::half_closed);
  client.expect_returned(get() + "*2\r\n");
}

TEST("reads that return to a full batch wait for space, and keep their order") {
  Server server(32 * 1024);
  server.core.close();
  std::vector<std::unique_ptr<Client>> clients;
  const string reads = times(1000, get());
  for (int n = 0; n < 6; n++) {
    clients.push_back(std::make_unique<Client>(server));
    clients.back()->tell_and_wait(reads);
  }
  for (const auto& client : clients) server.order(OrderKind::send, client->id, bytes_in("!"));
  server.submit();
  for (const auto& client : clients) client->tell(kPing);
  for (const auto& client : clients) client->expect_returned(reads + kPing);
}

TEST("too many reads that wait go to the driver") {
  Server server;
  Client client(server);
  server.core.close();
  const string some = times(1000, get());
  const size_t count = apex::reader::kHeldBytesMax / some.size() + 1;
  for (size_t n = 0; n < count; n++) client.tell_and_wait(some);
  client.expect_returned(times(count, some), Reason::large);
}

TEST("the replies of one wake-up have a bound, and the other reads go to the driver") {
  Server server;
  Client client(server);
  const string reply = bulk(string(16'000, 'm'));
  const size_t fitting = apex::reader::kReplyBytesMax / reply.size();
  client.tell(times(fitting + 3, get("medium")));
  client.expect(times(fitting, reply));
  client.expect_returned(times(3, get("medium")), Reason::large);
}

TEST("a value beyond the bound of a wake-up is answered alone") {
  Server server;
  Client client(server);
  client.tell(get("largest") + get());
  client.expect(bulk(string(1024 * 1024, 'x')));
  client.expect_returned(get(), Reason::large);
}

TEST("a client that takes no replies gets no more of them") {
  Server server;
  Client client(server, terms_of(Wire::resp2), 4096);
  server.until([&] {
    client.tell_and_wait(times(16, get("medium")));
    return server.has(RecordKind::received, client.id);
  });
  CHECK(client.reason() == Reason::unread);
  CHECK(server.last_unsent(client.id) <= apex::reader::kReplyBytesMax);
}

TEST("in a flood of reads every connection has its turn") {
  Server server;
  std::vector<std::unique_ptr<Client>> clients;
  for (int n = 0; n < 40; n++) clients.push_back(std::make_unique<Client>(server));
  const Bytes reads = bytes_in(times(1500, get()));
  size_t rounds = 0;
  server.until([&] {
    // Each one that was served is ready again at the next wake-up.
    bool have_all_heard = true;
    for (const auto& client : clients) {
      const size_t before = client->heard.size();
      if (client->listen().size() > before || rounds == 0) client->say(reads);
      have_all_heard = have_all_heard && !client->heard.empty();
    }
    rounds++;
    return have_all_heard;
  });
  for (const auto& client : clients) client->expect_returned("");
}

}  // namespace

int main() { return apex::test::run(); }
