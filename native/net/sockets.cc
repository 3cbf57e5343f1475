#include "net/sockets.h"

#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <cerrno>
#include <climits>

namespace apex::net {

namespace {

constexpr int kBacklog = 511;
constexpr int kKeepAliveEverySeconds = 1;
constexpr int kKeepAliveTries = 10;

void set_int(int fd, int level, int name, int value) {
  // A socket that cannot be tuned works all the same.
  (void)setsockopt(fd, level, name, &value, sizeof value);
}

std::expected<base::UniqueFd, int> open_bound(const Address& address, int type) {
  base::UniqueFd opened(socket(address.family(), type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!opened.is_open()) return std::unexpected(-errno);
  if (type == SOCK_STREAM) set_int(opened.get(), SOL_SOCKET, SO_REUSEADDR, 1);
  if (bind(opened.get(), address.get(), address.bytes) != 0) return std::unexpected(-errno);
  return opened;
}

// Linux reports a new connection's pending error as an error of accept(2). The listener is fine.
bool is_connection_error(int error) {
  switch (error) {
    case ECONNABORTED:
    case ECONNRESET:
    case EHOSTDOWN:
    case EHOSTUNREACH:
    case ENETDOWN:
    case ENETUNREACH:
    case ENONET:
    case ENOPROTOOPT:
    case EOPNOTSUPP:
    case EPERM:
    case EPROTO:
    case ETIMEDOUT:
      return true;
    default:
      return false;
  }
}

ssize_t receive_with(int flags, int fd, uint8_t* bytes, size_t size) {
  for (;;) {
    const ssize_t got = recv(fd, bytes, size, flags);
    if (got >= 0) return got;
    if (errno != EINTR) return errno == EWOULDBLOCK ? -EAGAIN : -errno;
  }
}

}  // namespace

std::expected<base::UniqueFd, int> open_listening(const Address& address) {
  auto opened = open_bound(address, SOCK_STREAM);
  if (opened && listen(opened->get(), kBacklog) != 0) return std::unexpected(-errno);
  return opened;
}

std::expected<base::UniqueFd, int> open_datagrams(const Address& address) {
  return open_bound(address, SOCK_DGRAM);
}

std::expected<base::UniqueFd, int> open_connection(const Address& address) {
  base::UniqueFd opened(socket(address.family(), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!opened.is_open()) return std::unexpected(-errno);
  // EINTR leaves a connection attempt under way, as EINPROGRESS does.
  if (connect(opened.get(), address.get(), address.bytes) != 0 && errno != EINPROGRESS &&
      errno != EINTR) {
    return std::unexpected(-errno);
  }
  return opened;
}

int connect_result(int fd) {
  int error = 0;
  socklen_t bytes = sizeof error;
  if (getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &bytes) != 0) return -errno;
  return -error;
}

void tune(int fd, int keep_alive_seconds) {
  set_int(fd, IPPROTO_TCP, TCP_NODELAY, 1);
  set_int(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
  set_int(fd, IPPROTO_TCP, TCP_KEEPIDLE, keep_alive_seconds);
  set_int(fd, IPPROTO_TCP, TCP_KEEPINTVL, kKeepAliveEverySeconds);
  set_int(fd, IPPROTO_TCP, TCP_KEEPCNT, kKeepAliveTries);
}

int accept_one(int listener, Address* address) {
  for (;;) {
    address->bytes = sizeof address->storage;
    const int fd = accept4(listener, address->get(), &address->bytes, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (fd >= 0) return fd;
    if (errno == EINTR) continue;
    // Retried through epoll, not here: an error that persists must not starve the other sockets.
    return errno == EWOULDBLOCK || is_connection_error(errno) ? -EAGAIN : -errno;
  }
}

ssize_t receive(int fd, uint8_t* bytes, size_t size) { return receive_with(0, fd, bytes, size); }

ssize_t peek(int fd, uint8_t* bytes, size_t size) {
  return receive_with(MSG_PEEK, fd, bytes, size);
}

ssize_t send_gathered(int fd, iovec* pieces, size_t count) {
  msghdr message = {};
  message.msg_iov = pieces;
  message.msg_iovlen = count < IOV_MAX ? count : IOV_MAX;
  for (;;) {
    // The kernel need not copy a header for one piece.
    const ssize_t sent = count == 1 ? send(fd, pieces->iov_base, pieces->iov_len, MSG_NOSIGNAL)
                                    : sendmsg(fd, &message, MSG_NOSIGNAL);
    if (sent >= 0) return sent;
    if (errno != EINTR) return errno == EWOULDBLOCK ? -EAGAIN : -errno;
  }
}

int queued_bytes(int fd) {
  int bytes = 0;
  // This is SIOCOUTQ, under the name that needs no header of the kernel.
  return ioctl(fd, TIOCOUTQ, &bytes) == 0 ? bytes : -errno;
}

void reset_on_close(int fd) {
  const linger now = {1, 0};
  (void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &now, sizeof now);
}

}  // namespace apex::net
