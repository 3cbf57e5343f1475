/**
 * Slows writers to the rate that the leader's log and those of a quorum allow (log-credit.ts,
 * back-pressure.ts).
 *
 * 1. A write that has been read is never held or refused here. Its writer waits afterwards: the
 *    node reads no more from it until the rate has paid for the log's growth up to that write.
 * 2. So writers go on one by one, in order, each after a time in proportion to its bytes.
 * 3. The followers that forward writes count as one writer.
 * 4. A node that forwards stops its writers while it is paused (back-pressure.ts). It cannot see
 *    why, so each waits at most a request timeout, and gets a reply in the end. With several groups,
 *    that stops only the connections that have a request open in a paused one.
 */
import { clearList } from '../../base/lists.ts';
import { type Millis, millis } from '../../base/units.ts';
import type { Connection } from '../clients/connection.ts';
import { isLeading } from '../group.ts';
import { uncommittedBytes, updateLogCredit } from '../storage/log-credit.ts';
import { fillBytes, fullBytes } from '../storage/log-limits.ts';
import {
  CreditReports,
  forwardedBytes,
  isForwardingPaused,
  isPaused as isRoutePaused,
  paceFollowers,
  quorumRate,
  reportCredit,
} from './back-pressure.ts';
import type { ProposalsView } from './view.ts';

const NO_LIMIT = Number.POSITIVE_INFINITY;
/** Writers that stay below the rate may be ahead by this long, and do not wait. */
const BURST_MS = 10;
/** While writers wait, a turn runs within these times. */
const WAKE_MS_MIN = 2;
const WAKE_MS_MAX = 20;
/** Without a running snapshot, the credit is low only above seven eighths of a full log (log-credit.ts). */
const ROOMY_SHARE = 3 / 4;

interface Writer {
  /** The writer's connection. Null stands for all followers that forward writes. */
  readonly connection: Connection | null;
  readonly since: Millis;
  /** What it wrote in the turn that made it wait. */
  readonly bytes: number;
  /** The writer may go on once the throttle's `paidBytes` has reached this. */
  readonly dueBytes: number;
}

/** The writers of one turn. The arrays are reused, because every write is noted here. */
interface TurnWriters {
  count: number;
  readonly connection: (Connection | null)[];
  readonly bytes: number[];
}

export class Throttle {
  readonly reports = new CreditReports();
  isOn = false;
  readonly turn: TurnWriters = { count: 0, connection: [], bytes: [] };
  /** The writers that wait, oldest first. */
  readonly waiting: Writer[] = [];
  areFollowersWaiting = false;
  /** The log's growth since the throttle is on, and the part of it that the rate has paid for. */
  grownBytes = 0;
  paidBytes = 0;
  /** At the end of the last turn. */
  fillBytes = 0;
  forwardedBytes = 0;
  wakeAt = millis(0);
}

export const isThrottling = ({ throttle }: ProposalsView): boolean => throttle.isOn;

/** Counts a write of this turn. A null `connection` stands for the followers. */
export function noteWrite(turn: TurnWriters, connection: Connection | null, bytes: number): void {
  const last = turn.count - 1;
  if (last >= 0 && turn.connection[last] === connection) turn.bytes[last]! += bytes;
  else {
    turn.connection[turn.count] = connection;
    turn.bytes[turn.count++] = bytes;
  }
}

/** In every turn, after `throttleWriters`. A closed connection must not stay in memory. */
export function forgetWriters({ throttle: { turn } }: ProposalsView): void {
  while (turn.count > 0) turn.connection[--turn.count] = null;
}

/** Whether `throttleWriters` has nothing to do, as long as the log has room. */
export function isThrottleIdle(node: ProposalsView): boolean {
  const { isOn, reports } = node.throttle;
  if (isOn || node.logCredit.isBehind || node.served.pauseAskedAt !== null) return false;
  return reports.sentAt === null && reports.received.length === 0 && !isForwardingPaused(node);
}

/**
 * Measures the log in place of `throttleWriters`, if it is so far from full that no writer must wait.
 * Otherwise it returns false.
 */
export function measureRoomyLog(node: ProposalsView): boolean {
  const full = fullBytes(node);
  const fill = fillBytes(node, full);
  if (fill + uncommittedBytes(node) >= full * ROOMY_SHARE) return false;
  node.throttle.fillBytes = fill;
  return true;
}

/** Call it after the turn's entries have joined the log. */
export function throttleWriters(node: ProposalsView): void {
  if (node.wal === null) return;
  const { throttle } = node;
  const credit = node.logCredit;
  const lastFillBytes = throttle.fillBytes;
  const full = fullBytes(node);
  throttle.fillBytes = fillBytes(node, full);
  const grownBytes = Math.max(0, throttle.fillBytes - lastFillBytes);
  updateLogCredit(node, { fullBytes: full, fillBytes: throttle.fillBytes });
  const isPaused = isForwardingPaused(node);
  const { reports } = throttle;
  const isReported = reports.sentAt !== null || reports.received.length > 0;
  const wasLimited = throttle.isOn || node.served.pauseAskedAt !== null;
  if (!credit.isLimiting && !isPaused && !isReported && !wasLimited) return;
  reportCredit(node, credit);
  const isOwnLimit = credit.isLimiting && node.groups.some(isLeading);
  const ownRate = isOwnLimit ? credit.bytes / credit.spanMs : NO_LIMIT;
  const rate = Math.min(ownRate, quorumRate(node, grownBytes));
  if (rate !== NO_LIMIT || isPaused) {
    noteForwarded(node);
    queueWriters(node, grownBytes, isPaused, rate);
    throttle.isOn = true;
    releaseWriters(node, isPaused, rate);
  } else if (throttle.isOn) endThrottle(node);
  paceFollowers(node, throttle.areFollowersWaiting && rate !== NO_LIMIT);
}

function noteForwarded(node: ProposalsView): void {
  const { throttle } = node;
  const lastBytes = throttle.forwardedBytes;
  throttle.forwardedBytes = forwardedBytes(node);
  const bytes = throttle.forwardedBytes - lastBytes;
  if (throttle.isOn && bytes > 0) noteWrite(throttle.turn, null, bytes);
}

/** Divides the turn's growth among its writers. Those whose part is not paid for wait. */
function queueWriters(
  node: ProposalsView,
  grownBytes: number,
  isPaused: boolean,
  rate: number,
): void {
  const { throttle, now } = node;
  let dueBytes = throttle.grownBytes;
  throttle.grownBytes += grownBytes;
  if (rate === NO_LIMIT) throttle.paidBytes = throttle.grownBytes;
  else {
    const paidBytes = throttle.paidBytes + (throttle.isOn ? rate * (now - node.previousTurnAt) : 0);
    throttle.paidBytes = Math.min(paidBytes, throttle.grownBytes + rate * BURST_MS);
  }
  const { turn } = throttle;
  let writtenBytes = 0;
  for (let at = 0; at < turn.count; at++) writtenBytes += turn.bytes[at]!;
  for (let at = 0; at < turn.count; at++) {
    const bytes = turn.bytes[at]!;
    dueBytes = Math.min(dueBytes + (grownBytes * bytes) / writtenBytes, throttle.grownBytes);
    const connection = turn.connection[at] ?? null;
    if (dueBytes <= throttle.paidBytes && !(isPaused && usesPaused(node, connection))) continue;
    addWaiting(node, { connection, since: now, bytes, dueBytes });
  }
}

function usesPaused(node: ProposalsView, connection: Connection | null): boolean {
  if (node.routes.length === 1) return true;
  const slots = connection?.slots;
  for (let slot = (slots?.tail ?? 0) - 1; slots !== undefined && slot >= slots.head; slot--) {
    const route = node.routes[slots.group[slots.at(slot)]!];
    if (slots.isOpen(slot) && (route === undefined || isRoutePaused(node, route))) return true;
  }
  return false;
}

function addWaiting({ throttle, connections, now }: ProposalsView, writer: Writer): void {
  const { connection } = writer;
  if (connection === null) {
    if (throttle.areFollowersWaiting) return;
    throttle.areFollowersWaiting = true;
  } else {
    if (connection.isThrottled || connections.find(connection.id) !== connection) return;
    connections.flow.throttle(connection, now);
  }
  throttle.waiting.push(writer);
}

function releaseWriters(node: ProposalsView, isPaused: boolean, rate: number): void {
  const { throttle, connections, now } = node;
  const { waiting } = throttle;
  let count = 0;
  let roomBytes = NO_LIMIT;
  if (rate !== NO_LIMIT && node.logCredit.isLimiting) {
    roomBytes = fullBytes(node) - throttle.fillBytes - uncommittedBytes(node);
  }
  for (const { connection, since, bytes, dueBytes } of waiting) {
    if (dueBytes > throttle.paidBytes) break;
    if (isPaused && now - since < node.config.requestTimeoutMs) break;
    // Its next writes are probably as large as its last.
    roomBytes -= bytes;
    if (roomBytes < 0) {
      // Otherwise all that wait behind it would go on together.
      throttle.paidBytes = dueBytes;
      break;
    }
    if (connection === null) throttle.areFollowersWaiting = false;
    else connections.flow.unthrottle(connection, now);
    count++;
  }
  if (count > 0) waiting.splice(0, count);
  const owedBytes = (waiting[0]?.dueBytes ?? 0) - throttle.paidBytes;
  const waitMs = owedBytes > 0 ? Math.ceil(owedBytes / rate) : WAKE_MS_MAX;
  throttle.wakeAt = millis(now + Math.max(WAKE_MS_MIN, Math.min(waitMs, WAKE_MS_MAX)));
}

export function endThrottle({ throttle, connections, now }: ProposalsView): void {
  for (const { connection } of throttle.waiting) {
    if (connection !== null) connections.flow.unthrottle(connection, now);
  }
  clearList(throttle.waiting);
  throttle.isOn = false;
  throttle.areFollowersWaiting = false;
  throttle.grownBytes = 0;
  throttle.paidBytes = 0;
}

export const throttleDeadline = ({ throttle }: ProposalsView): number =>
  throttle.waiting.length > 0 ? throttle.wakeAt : Number.POSITIVE_INFINITY;
