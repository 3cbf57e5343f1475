// Wrappers for socket system calls. Only they handle EINTR.
//
// Errors are negative errnos.
#pragma once

#include <sys/types.h>
#include <sys/uio.h>

#include <cstddef>
#include <cstdint>
#include <expected>

#include "base/unique_fd.h"
#include "net/address.h"

namespace apex::net {

// Listening, non-blocking. SO_REUSEADDR, so that a restarted node gets its port back.
std::expected<base::UniqueFd, int> open_listening(const Address& address);

// Bound exclusively, non-blocking.
std::expected<base::UniqueFd, int> open_datagrams(const Address& address);

// Connecting; ready for writing when that has succeeded or failed (see `connect_result`).
std::expected<base::UniqueFd, int> open_connection(const Address& address);
int connect_result(int fd);

// No delay, and keep-alive after `keep_alive_seconds` of silence.
void tune(int fd, int keep_alive_seconds);

// Returns the connection, or a negative errno; -EAGAIN: none is waiting.
int accept_one(int listener, Address* address);

// Bytes read, 0 at the end of the stream, or a negative errno.
ssize_t receive(int fd, uint8_t* bytes, size_t size);

// Like `receive`, but the bytes stay in the kernel.
ssize_t peek(int fd, uint8_t* bytes, size_t size);

// Bytes taken, perhaps fewer than given, or a negative errno. Never raises SIGPIPE.
ssize_t send_gathered(int fd, iovec* pieces, size_t count);

// The bytes that the kernel has taken and the other end has not acknowledged, or a negative errno.
int queued_bytes(int fd);

// Makes the next close of `fd` a reset.
void reset_on_close(int fd);

}  // namespace apex::net
