#include "reader/confirmer.h"

#include <algorithm>
#include <cmath>
#include <cstring>
#include <utility>

namespace apex::reader {

namespace {

// The monotonic clock stops while the host is suspended. Only the wall clock shows that.
constexpr double kWallDriftMsMax = 5;
// A leader asks all voters when a round is this slow, and also at this interval (rule 2).
constexpr double kSlowMs = 1;
constexpr double kAskAllEveryMs = 10;
// At most this many confirmed indexes wait to be applied. Beyond that, a new index replaces the
// newest one, whose reads then wait longer.
constexpr size_t kConfirmedMax = 32;
constexpr size_t kPeerBytes = 1 + kConfirmFrameBytes;

}  // namespace

bool Clocks::are_within(double end_ms, double expected_offset_ms) const {
  return now_ms < end_ms && std::abs(wall_offset_ms - expected_offset_ms) <= kWallDriftMsMax;
}

Confirmer::Confirmer(SharedMandate& shared) : shared_(shared) { confirmed_.reserve(kConfirmedMax); }

void Confirmer::set_quorum(std::span<const uint8_t> bytes) {
  fail_round();
  has_questions_ = false;
  quorum_ = {};
  peers_.clear();
  if (bytes.size() < sizeof quorum_ || (bytes.size() - sizeof quorum_) % kPeerBytes != 0) return;
  std::memcpy(&quorum_, bytes.data(), sizeof quorum_);
  for (size_t at = sizeof quorum_; at < bytes.size(); at += kPeerBytes) {
    Peer& peer = peers_.emplace_back();
    peer.is_voter = bytes[at] == 1;
    std::memcpy(peer.blank.data(), &bytes[at + 1], kConfirmFrameBytes);
    peer.node = target_of(peer.blank);
  }
}

// Reloads the mandate (rule 1). If it no longer holds, the open round fails and the peers'
// questions are dropped.
bool Confirmer::check_mandate(Clocks clocks) {
  mandate_ = shared_.load();
  const bool is_ours = quorum_.number > 0 && mandate_.quorum == static_cast<double>(quorum_.number);
  if (is_ours && clocks.are_within(mandate_.end_ms, mandate_.wall_offset_ms)) return true;
  fail_round();
  has_questions_ = false;
  return false;
}

Confirmer::ReadIndex Confirmer::read_index_at(Clocks clocks) const {
  const double stamp = std::max(0.0, std::ceil(clocks.now_ms + mandate_.stamp_offset));
  return {static_cast<uint64_t>(mandate_.commit_index), static_cast<uint64_t>(stamp)};
}

// ---- our rounds

void Confirmer::add(Question question) {
  waiting_ = {question.number, waiting_.reads + question.reads};
}

void Confirmer::step(Clocks clocks, Outlet& outlet) {
  const bool may_ask = check_mandate(clocks) && mandate_.may_ask != 0;
  if (open_) {
    const double age_ms = clocks.now_ms - open_->began_ms;
    if (age_ms >= static_cast<double>(quorum_.patience_ms)) {
      fail_round();
    } else if (age_ms >= kSlowMs) {
      ask(*open_, true, outlet);
    }
  }
  const auto leave_to_core = [&] {
    if (waiting_.reads == 0 || (may_ask && is_proven_)) return;
    outlet.want_ticket({waiting_.number, std::exchange(waiting_.reads, 0)});
  };
  const bool is_round_wanted = (may_ask && waiting_.reads > 0) || has_questions_;
  leave_to_core();
  if (open_ || !is_round_wanted) return;
  begin_round(clocks, outlet);
  leave_to_core();
}

// The round fails at once if too few voters can be reached.
void Confirmer::begin_round(Clocks clocks, Outlet& outlet) {
  round_++;
  Round& round = open_.emplace(Round{waiting_, read_index_at(clocks), clocks.now_ms});
  waiting_.reads = 0;
  has_questions_ = false;
  if (clocks.now_ms < ask_all_at_ms_) ask(round, false, outlet);
  if (round.asked >= quorum_.needed) return;
  ask_all_at_ms_ = clocks.now_ms + kAskAllEveryMs;
  ask(round, true, outlet);
  if (round.asked < quorum_.needed) fail_round();
}

void Confirmer::ask(Round& round, bool is_for_all, Outlet& outlet) {
  const ConfirmMessage question = {
      ConfirmType::question,
      {quorum_.term, quorum_.boot, round_, round.read_index.index, 0, round.reads.reads}};
  for (Peer& peer : peers_) {
    if (!peer.is_voter || peer.asked_round == round_) continue;
    if (!is_for_all && peer.answered_round + 1 != round_) continue;
    peer.asked_round = round_;
    if (outlet.send_confirm(peer.node, encode_confirm(peer.blank, question))) round.asked++;
  }
}

void Confirmer::fail_round() {
  if (open_) waiting_.reads += open_->reads.reads;
  open_.reset();
  is_proven_ = false;
}

void Confirmer::take_answer(Peer& peer, const ConfirmBody& body, Outlet& outlet) {
  if (!open_ || body.boot != quorum_.boot || body.round != round_) return;
  if (peer.asked_round != round_ || peer.answered_round == round_) return;
  peer.answered_round = round_;
  if (++open_->answers < quorum_.needed) return;
  const Question reads = open_->reads;
  const ReadIndex read_index =
      quorum_.is_leader != 0 ? open_->read_index : ReadIndex{body.index, body.stamp};
  open_.reset();
  is_proven_ = true;
  for (Peer& follower : peers_) {
    if (follower.awaited_round == round_) answer(follower, read_index, outlet);
  }
  if (reads.reads == 0) return;
  const bool is_same =
      !confirmed_.empty() && confirmed_.back().read_index.index == read_index.index;
  if (is_same || confirmed_.size() == kConfirmedMax) confirmed_.pop_back();
  confirmed_.push_back({reads.number, read_index});
  shared_.own_reads += static_cast<uint32_t>(reads.reads);
  has_news_ = true;
}

bool Confirmer::take_news() { return std::exchange(has_news_, false); }

// A round also serves the reads of all earlier ones, so only the newest applied one is kept.
std::optional<double> Confirmer::stamp_for(uint64_t number, double applied_index) {
  const auto newest = std::find_if(confirmed_.rbegin(), confirmed_.rend(), [&](const auto& one) {
    return static_cast<double>(one.read_index.index) <= applied_index;
  });
  if (newest == confirmed_.rend()) return std::nullopt;
  confirmed_.erase(confirmed_.begin(), newest.base() - 1);
  if (number > confirmed_.front().number) return std::nullopt;
  return static_cast<double>(confirmed_.front().read_index.stamp);
}

// ---- the peers' frames

bool Confirmer::receive(uint16_t node, std::span<const uint8_t> frame, Clocks clocks,
                        Outlet& outlet) {
  for (Peer& peer : peers_) {
    if (peer.node != node) continue;
    // A node has two members while its lost store is replaced.
    const auto message = decode_confirm(peer.blank, frame);
    if (!message) continue;
    if (!check_mandate(clocks) || message->body.term != quorum_.term) return false;
    if (message->type == ConfirmType::answer) {
      take_answer(peer, message->body, outlet);
    } else {
      take_question(peer, message->body, clocks, outlet);
    }
    return true;
  }
  return false;
}

void Confirmer::take_question(Peer& peer, const ConfirmBody& question, Clocks clocks,
                              Outlet& outlet) {
  peer.question = question;
  if (quorum_.is_leader == 0) {
    answer(peer, {0, 0}, outlet);
  } else if (quorum_.needed <= (peer.is_voter ? 1 : 0)) {
    answer(peer, read_index_at(clocks), outlet);
  } else {
    // The open round may have begun before the follower's reads arrived.
    peer.awaited_round = round_ + 1;
    has_questions_ = true;
  }
}

void Confirmer::answer(Peer& peer, ReadIndex read_index, Outlet& outlet) {
  const ConfirmBody& question = peer.question;
  const auto [index, stamp] = read_index;
  const ConfirmBody body = {question.term, question.boot, question.round, index, stamp, 0};
  if (!outlet.send_confirm(peer.node, encode_confirm(peer.blank, {ConfirmType::answer, body}))) {
    return;
  }
  if (quorum_.is_leader == 0 || question.reads == 0) return;
  shared_.follower_reads += static_cast<uint32_t>(question.reads);
  if (index <= std::max(question.index, peer.told_index)) return;
  peer.told_index = index;
  outlet.want_commit(peer.node);
}

}  // namespace apex::reader
