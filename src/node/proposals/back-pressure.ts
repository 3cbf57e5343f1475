/**
 * Carries the limits on writers between nodes (proposals/throttle.ts). Both messages expire, so a
 * lost one does no harm, and versions that do not know them ignore them.
 *
 * 1. A follower stops reading from clients that write while its window to a leader is full
 *    (stream.ts), or while the leader asks for a pause. The leader repeats the request every
 *    heartbeat and cancels it at the end.
 * 2. A follower that has forwarded less than one window in this term does not fill the log, and is
 *    not asked.
 * 3. A follower whose snapshot is behind reports its credit to its leaders (storage/log-credit.ts).
 *    With a full log it would drop their appends.
 * 4. A leader keeps to the highest rate that a quorum can take. So one slow follower of two slows
 *    nobody. A member that is silent or lags takes nothing.
 */

import { type Millis, millis } from '../../base/units.ts';
import {
  CREDIT_NONCE,
  encodeRequestHead,
  FORWARD_TYPE,
  type ForwardRequest,
  PAUSE_NONCE,
} from '../../core/forward/codec.ts';
import { sameMember } from '../../core/members.ts';
import { CHANNEL } from '../../core/protocol/peer-frame.ts';
import { findProgress } from '../../core/raft/progress.ts';
import { hasQuorum } from '../../core/raft/quorum.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import type { Member } from '../../core/types.ts';
import { type CommonView, requestHousekeeping } from '../common.ts';
import { type Group, isLeading } from '../group.ts';
import type { Route } from '../route.ts';
import type { Credit, LogCredit } from '../storage/log-credit.ts';
import type { ProposalsView } from './view.ts';

const PAUSE_ELECTION_TIMEOUTS = 2;
const REPORTS_PER_HEARTBEAT = 4;
const NO_LIMIT = Number.POSITIVE_INFINITY;

interface Report extends Credit {
  readonly group: Group;
  readonly from: Member;
  readonly until: Millis;
}

export class CreditReports {
  /** The newest report of each follower, for each group that we lead. */
  received: Report[] = [];
  /** When we last reported our credit. Null: it limits nobody. */
  sentAt: Millis | null = null;
}

export function isForwardingPaused(node: ProposalsView): boolean {
  for (const route of node.routes) {
    if (route.routing.stream !== null && isPaused(node, route)) return true;
  }
  return false;
}

export function isPaused({ config, now }: ProposalsView, { routing: { stream } }: Route): boolean {
  if (stream === null) return false;
  return stream.waitingBytes >= config.forwardWindowBytes || now < stream.pausedUntil;
}

/** Bytes of all requests that followers have forwarded to us in their streams' terms. */
export function forwardedBytes({ served }: ProposalsView): number {
  let bytes = 0;
  for (const { requestBytes } of served.streams()) bytes += requestBytes;
  return bytes;
}

/** Asks the followers that forward much to pause, or tells them to go on. Call it once a turn. */
export function paceFollowers(node: ProposalsView, mustPause: boolean): void {
  const { served, config, now } = node;
  const askedAt = served.pauseAskedAt;
  const isDue = askedAt === null ? mustPause : !mustPause || now - askedAt >= config.heartbeatMs;
  if (!isDue) return;
  served.pauseAskedAt = mustPause ? now : null;
  const pauseMs = mustPause ? PAUSE_ELECTION_TIMEOUTS * config.electionTimeoutMs : 0;
  for (const { from, group, term, requestBytes } of served.streams()) {
    if (requestBytes < config.forwardWindowBytes) continue;
    const pause = { nonce: PAUSE_NONCE, term, sequence: 0, lowestUnanswered: 0, count: pauseMs };
    sendProgress(node, group, from, pause);
  }
}

export function receivePause(
  node: CommonView,
  stream: { readonly term: number; pausedUntil: Millis },
  pause: ForwardRequest,
): void {
  if (pause.term === stream.term) stream.pausedUntil = millis(node.now + pause.count);
  requestHousekeeping(node);
}

export function sendProgress(
  node: ProposalsView,
  group: Group,
  to: Member,
  body: ForwardRequest,
): void {
  const head = { channel: CHANNEL.FORWARD, type: FORWARD_TYPE.PROGRESS, group: group.id };
  node.peers!.send(to, head, [encodeRequestHead(body)]);
}

/** Reports this node's credit to its leaders. A span of 0 ends the limit. Call it once a turn. */
export function reportCredit(node: ProposalsView, { isLimiting, bytes, spanMs }: LogCredit): void {
  const { throttle, config, now } = node;
  const { sentAt } = throttle.reports;
  const isOld = sentAt !== null && (now - sentAt) * REPORTS_PER_HEARTBEAT >= config.heartbeatMs;
  if (isLimiting === (sentAt !== null) && !isOld) return;
  throttle.reports.sentAt = isLimiting ? now : null;
  const count = isLimiting ? spanMs : 0;
  for (const group of node.groups) {
    const { leaderMember, currentTerm: term } = group.raft;
    if (leaderMember === null || isLeading(group)) continue;
    const report = { nonce: CREDIT_NONCE, term, sequence: bytes, lowestUnanswered: 0, count };
    sendProgress(node, group, leaderMember, report);
  }
}

export function receiveCredit(
  node: ProposalsView,
  group: Group,
  from: Member,
  { term, sequence, count: spanMs }: ForwardRequest,
): void {
  const { leading, currentTerm } = group.raft;
  const progress = leading === null ? null : findProgress(leading, from);
  if (progress === null || term !== currentTerm) return;
  requestHousekeeping(node);
  const { throttle, config, now } = node;
  const { reports } = throttle;
  reports.received = reports.received.filter((report) => !isOf(report, group, from));
  if (spanMs === 0) return;
  const until = millis(now + PAUSE_ELECTION_TIMEOUTS * config.electionTimeoutMs);
  reports.received.push({ group, from, until, bytes: sequence, spanMs });
}

const isOf = (report: Report, group: Group, from: Member): boolean =>
  report.group === group && sameMember(report.from, from);

/** Once a turn. Charges the reports with the log's growth, and returns bytes per millisecond. */
export function quorumRate(node: ProposalsView, grownBytes: number): number {
  const { reports } = node.throttle;
  if (reports.received.length === 0) return NO_LIMIT;
  reports.received = reports.received.filter(
    ({ group, until }) => node.now < until && isLeading(group),
  );
  for (const report of reports.received) report.bytes = Math.max(0, report.bytes - grownBytes);
  let rate = NO_LIMIT;
  for (const { group } of reports.received) rate = Math.min(rate, groupRate(node, group));
  return rate;
}

function groupRate(node: ProposalsView, group: Group): number {
  const configuration = currentConfiguration(group.raft);
  let highest = 0;
  for (const { member } of group.raft.leading!.progress) {
    const rate = memberRate(node, group, member);
    const takesIt = (voter: Member): boolean => memberRate(node, group, voter) >= rate;
    if (rate > highest && hasQuorum(configuration, takesIt)) highest = rate;
  }
  return highest;
}

function memberRate(
  { throttle, config, now }: ProposalsView,
  group: Group,
  member: Member,
): number {
  const { raft } = group;
  if (sameMember(member, raft.config.self)) return NO_LIMIT;
  const progress = findProgress(raft.leading!, member);
  if (progress?.mode !== 'replicate' || progress.inflightBytes >= config.inflightBytesMax) return 0;
  if (now - progress.lastContact >= PAUSE_ELECTION_TIMEOUTS * config.electionTimeoutMs) return 0;
  const report = throttle.reports.received.find((known) => isOf(known, group, member));
  return report === undefined ? NO_LIMIT : report.bytes / report.spanMs;
}
