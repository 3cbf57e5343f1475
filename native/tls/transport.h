// The memory that OpenSSL reads from and writes to in place of a socket.
//
// OpenSSL's own memory BIO copies its input, and keeps its largest size for as long as the
// connection lasts. This one reads in place, and holds nothing while it is idle.
#pragma once

#include <algorithm>
#include <cstring>
#include <span>

#include "base/byte_queue.h"
#include "tls/openssl.h"

namespace apex::tls {

struct Transport {
  // Received bytes that OpenSSL has not read.
  std::span<const uint8_t> input;
  // Bytes to send.
  base::ByteQueue output;

  // For BIOs whose data is a Transport. Null: out of memory.
  static BioMethod* new_method() {
    const OpenSsl& api = openssl();
    BioMethod* const method = api.BIO_meth_new(kBioTypeSourceSink, "apex");
    if (method == nullptr) return nullptr;
    api.BIO_meth_set_read(method, read);
    api.BIO_meth_set_write(method, write);
    api.BIO_meth_set_ctrl(method, control);
    return method;
  }

 private:
  static Transport& of(Bio* bio) { return *static_cast<Transport*>(openssl().BIO_get_data(bio)); }

  static int read(Bio* bio, char* into, int capacity) {
    std::span<const uint8_t>& left = of(bio).input;
    if (left.empty()) {
      openssl().BIO_set_flags(bio, kBioFlagsRead | kBioFlagsShouldRetry);
      return -1;
    }
    openssl().BIO_clear_flags(bio, kBioFlagsRead | kBioFlagsShouldRetry);
    const size_t size = std::min(left.size(), static_cast<size_t>(capacity));
    std::memcpy(into, left.data(), size);
    left = left.subspan(size);
    return static_cast<int>(size);
  }

  static int write(Bio* bio, const char* bytes, int size) {
    of(bio).output.append(reinterpret_cast<const uint8_t*>(bytes), static_cast<size_t>(size));
    return size;
  }

  static long control(Bio*, int command, long, void*) { return command == kBioCtrlFlush ? 1 : 0; }
};

}  // namespace apex::tls
