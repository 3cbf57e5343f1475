// The poller's part in the rounds with which readers confirm reads (reader/confirmer.h).
//
// 1. The poller uses only connections that the driver has authenticated and entrusted to it: a link
//    to send to a node, and accepted connections to hear from that node.
// 2. Frames that the reader does not take go to the driver, in their order.
// 3. The driver sends only whole frames on an entrusted link, so the reader's fit between them.
#include "net/poller.h"

namespace apex::net {

namespace {

// A link with more unsent bytes gets no further frame of the reader.
constexpr size_t kUnsentBytesMax = 16 * 1024;

}  // namespace

void Poller::entrust(Connection& connection, uint16_t node) {
  if (connection.role == Role::link) confirm_links_[node] = connection.id;
  if (connection.role == Role::peer) connection.trusted_node = node;
}

// Removes the reader's frames from bytes that start with a frame. Returns how many bytes are left.
size_t Poller::sift(const Connection& connection, uint8_t* bytes, size_t size) {
  size_t kept = 0;
  for (size_t at = 0; at < size;) {
    const size_t whole = connection.delimiter.whole_frame_bytes(bytes + at, size - at);
    const size_t length = whole > 0 ? whole : size - at;
    const bool is_taken = whole == reader::kConfirmFrameBytes &&
                          reader_->confirmer().receive(connection.trusted_node, {bytes + at, whole},
                                                       reader_->clocks(), *this);
    if (!is_taken) {
      if (kept < at) std::memmove(bytes + kept, bytes + at, length);
      kept += length;
    }
    at += length;
  }
  return kept;
}

// Begins a round for the reads that wait, or asks the driver for their ticket.
void Poller::step_rounds() {
  reader::Confirmer& confirmer = reader_->confirmer();
  if (const auto question = reader_->take_question()) confirmer.add(*question);
  if (!confirmer.is_busy()) return;
  confirmer.step(reader_->clocks(), *this);
  if (confirmer.is_busy()) plan_retry();
}

bool Poller::send_confirm(uint16_t node, const reader::ConfirmFrame& frame) {
  const auto found = confirm_links_.find(node);
  Connection* const link = found == confirm_links_.end() ? nullptr : find(found->second);
  if (link == nullptr || link->is_connecting || link->is_before_tls()) return false;
  if (link->is_closing || link->unsent_bytes() > kUnsentBytesMax) return false;
  link->gather.push_back({const_cast<uint8_t*>(frame.data()), frame.size()});
  return flush(*link);
}

void Poller::want_commit(uint16_t node) { batch_.add(RecordKind::commit_wanted, 0, node); }

void Poller::want_ticket(reader::Question question) {
  batch_.add(RecordKind::reads_waiting, 0, question.number, question.reads);
}

}  // namespace apex::net
