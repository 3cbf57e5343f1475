// The poller's reading side: from the kernel, past the delimiter, into the batch.
#include <algorithm>
#include <cerrno>

#include "net/poller.h"

namespace apex::net {

namespace {

constexpr size_t kReadBytesMin = 4 * 1024;
// The reader answers what one read brings without a break.
constexpr size_t kLentReadBytesMax = 32 * 1024;
constexpr size_t kDatagramBytesMax = 64 * 1024;
constexpr int kDatagramsPerWake = 64;
constexpr int kDiscardsPerWake = 16;

// Errors about an earlier datagram, such as a closed remote port. The socket still works.
bool is_datagram_error(ssize_t error) {
  switch (-error) {
    case ECONNREFUSED:
    case ECONNRESET:
    case EHOSTUNREACH:
    case ENETUNREACH:
    case EMSGSIZE:
    case EPERM:
      return true;
    default:
      return false;
  }
}

}  // namespace

// Leaves a gap for the held bytes before the new ones, so that a completed frame is contiguous.
// While the frame is incomplete, only the new bytes are copied.
bool Poller::read_some(Connection& connection) {
  if (connection.lending == Lending::yes && !may_read_lent(connection)) return true;
  if (connection.security != Security::plain) {
    if (connection.security == Security::established) return read_encrypted(connection);
    if (!decide(connection)) return true;
  }
  const size_t gap = connection.held.size();
  const size_t wanted = std::max(connection.delimiter.wanted_bytes(), gap);
  // This batch is too full. epoll will report the connection again.
  if (batch_.bytes_left() < wanted + kReadBytesMin) return true;
  const size_t capacity =
      std::min(batch_.bytes_left() - gap, std::max(read_bytes_max(connection), wanted - gap));
  const ssize_t got = receive(connection.fd.get(), batch_.cursor() + gap, capacity);
  if (got == -EAGAIN) return true;
  if (got == 0) return end_reading(connection);
  if (got < 0) {
    drop(connection);
    return false;
  }
  return take_bytes(connection, static_cast<size_t>(got));
}

size_t Poller::read_bytes_max(const Connection& connection) const {
  const size_t most = config_.read_bytes_max;
  return connection.lending == Lending::yes ? std::min(most, kLentReadBytesMax) : most;
}

// The `size` new bytes follow the gap at the cursor. False: the connection is gone.
bool Poller::take_bytes(Connection& connection, size_t size) {
  const size_t gap = connection.held.size();
  uint8_t* base = batch_.cursor();
  if (connection.lending == Lending::yes) return serve(connection, {base + gap, size});
  connection.lending = Lending::no;
  if (gap + size < connection.delimiter.wanted_bytes()) {
    connection.held.insert(connection.held.end(), base + gap, base + gap + size);
    return true;
  }
  if (gap > 0) std::memcpy(base, connection.held.data(), gap);
  deliver(connection, gap + size);
  return true;
}

// The `size` bytes at the cursor start where the delimiter left off.
void Poller::deliver(Connection& connection, size_t size) {
  const uint8_t* base = batch_.cursor();
  const bool is_sniffed = connection.role == Role::sniffed;
  const Hello hello = is_sniffed ? sniff(connection, base, size) : Hello{};
  const size_t greeting = hello.bytes;
  const size_t rest = size - greeting;
  const bool is_sifted = connection.trusted_node != 0 && reader_ != nullptr &&
                         connection.delimiter.is_between_frames();
  size_t whole = connection.delimiter.take(base + greeting, rest);
  if (whole == rest) {
    connection.held = std::vector<uint8_t>();
  } else {
    connection.held.assign(base + greeting + whole, base + size);
  }
  if (is_sifted) whole = sift(connection, batch_.cursor(), whole);
  if (greeting + whole == 0) return;
  const size_t at = batch_.keep(greeting + whole) + greeting;
  if (is_sniffed || connection.is_unheard) introduce(connection, hello);
  if (whole == 0) return;
  connection.delivered_bytes += whole;
  const bool is_peer = connection.role == Role::peer;
  batch_.add(is_peer ? RecordKind::peer_received : RecordKind::received, connection.id, at, whole);
}

Hello Poller::sniff(Connection& connection, const uint8_t* bytes, size_t size) {
  const Hello hello = read_hello(bytes, size, config_.peer_version);
  if (hello.is_peer) connection.delimiter = Delimiter(Protocol::peer, config_.peer_limits);
  return hello;
}

// The first bytes have shown a client or a peer.
void Poller::introduce(Connection& connection, const Hello& hello) {
  connection.role = hello.is_peer ? Role::peer : Role::client;
  if (connection.is_unheard) {
    batch_.add_text(RecordKind::spoke, connection.id, addresses_of(connection));
  } else if (!hello.is_peer && !connection.is_known) {
    announce(connection);
  }
  if (hello.is_peer) {
    // A slow peer was announced as a client, so report that client as closed.
    if (connection.is_known) batch_.add(RecordKind::closed, connection.id);
    batch_.add(RecordKind::peer_opened, connection.id, hello.node, hello.is_express ? 1 : 0);
  }
  connection.is_known = true;
  connection.is_unheard = false;
}

// An unfinished frame is dropped. A client may still wait for replies, so the driver closes it.
bool Poller::end_reading(Connection& connection) {
  if (connection.lending != Lending::no) give_back(connection, {});
  connection.is_read_ended = true;
  connection.held = std::vector<uint8_t>();
  const bool is_client =
      connection.is_known && (connection.role == Role::client || connection.role == Role::sniffed);
  if (!is_client || (connection.is_closing && connection.unsent_bytes() == 0)) {
    drop(connection);
    return false;
  }
  if (!connection.is_closing) batch_.add(RecordKind::half_closed, connection.id);
  update_interest(connection);
  return true;
}

// Discards input until the stream ends. Closing with unread bytes sends a reset, which may overtake
// the last replies.
bool Poller::discard(Connection& connection) {
  uint8_t bytes[kReadBytesMin * 4];
  for (int n = 0; n < kDiscardsPerWake; n++) {
    const ssize_t got = receive(connection.fd.get(), bytes, sizeof bytes);
    if (got == -EAGAIN) return true;
    if (got == 0) return end_reading(connection);
    if (got < 0) {
      drop(connection);
      return false;
    }
  }
  return true;
}

// ---- gossip

int Poller::open_gossip(const Address& address) {
  auto fd = open_datagrams(address);
  if (!fd) return fd.error();
  if (const int error = watch(fd->get(), kGossipId, EPOLLIN, true); error != 0) return error;
  Address bound;
  if (!local_address(fd->get(), &bound)) return -errno;
  gossip_ = std::move(*fd);
  return port_of(bound);
}

void Poller::receive_datagrams() {
  for (int n = 0; n < kDatagramsPerWake && gossip_.is_open(); n++) {
    if (batch_.bytes_left() < kDatagramBytesMax) return;
    const ssize_t got = receive(gossip_.get(), batch_.cursor(), kDatagramBytesMax);
    if (got == -EAGAIN) return;
    if (got >= 0) {
      const auto size = static_cast<size_t>(got);
      const size_t at = batch_.keep(size);
      batch_.add(RecordKind::gossip, 0, at, size);
      continue;
    }
    stats_.datagrams_dropped++;
    if (is_datagram_error(got)) continue;
    close_gossip();
    batch_.add(RecordKind::gossip_failed, 0, static_cast<uint64_t>(-got));
  }
}

}  // namespace apex::net
