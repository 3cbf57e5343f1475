/**
 * The checker's copy of a Raft machine before a step. It is small enough to update on every step.
 *
 * The log is rebuilt only from the machine's WAL records. It holds the term, write ticket and size
 * of each entry after the base.
 */

import type { NodeId } from '../../../src/base/units.ts';
import { entryTerm } from '../../../src/core/entry.ts';
import type {
  LeaderState,
  PendingRead,
  ProgressMode,
  RaftState,
  Role,
} from '../../../src/core/raft/state.ts';
import type { Configuration, Member, WalRecord } from '../../../src/core/types.ts';
import { hasVote } from '../online/quorum.ts';
import { violate } from '../online/violate.ts';
import { entriesOf } from '../online/whole-log.ts';

export interface LogMirror {
  baseIndex: number;
  baseTerm: number;
  /** The size of the entry at the base, if the log ever held it. */
  baseEntryBytes: number;
  /** Cumulative bytes up to the base. `bytes` continues the sum for each later entry. */
  baseBytes: number;
  readonly terms: number[];
  readonly tickets: number[];
  readonly bytes: number[];
}

/** A copy of the leader's progress for one member. */
export interface ProgressCopy {
  member: Member;
  matchIndex: number;
  nextIndex: number;
  mode: ProgressMode;
  contact: number;
  round: number;
  snapshotIndex: number;
}

export interface Mirror {
  /** The log and hard state according to the WAL records, including those of this step. */
  readonly log: LogMirror;
  writtenTerm: number;
  writtenVote: Member | null;
  hardStateTicket: number;
  // The state before the step.
  term: number;
  votedFor: Member | null;
  lastIndex: number;
  lastTerm: number;
  role: Role;
  leader: NodeId;
  contact: number;
  /** Derived from the appends that it has handled, not copied from the machine. */
  promise: { readonly to: Member | null; readonly until: number };
  electionDeadline: number;
  hurriesUntil: number;
  heartbeatDeadline: number;
  commitIndex: number;
  /** Samples of the commit index, the oldest first. */
  readonly commits: { readonly at: number; readonly index: number }[];
  appliedIndex: number;
  durableIndex: number;
  durableTicket: number;
  snapshotIndex: number;
  /** The base index of the log. */
  startIndex: number;
  isQuarantined: boolean;
  isClockSkewed: boolean;
  /** Whether the node's vote may be needed: see mayCampaign. */
  isNeeded: boolean;
  configuration: Configuration;
  configurationIndex: number;
  granted: readonly Member[];
  denied: readonly Member[];
  nextRetry: number;
  /** Whether a TimeoutNow message started its current term. */
  isTransferTarget: boolean;
  leading: LeaderState | null;
  round: number;
  reads: readonly PendingRead[];
  transferDeadline: number;
  nextQuorumCheck: number;
  rows: ProgressCopy[];
}

const NO_REPLIES: readonly Member[] = [];
const NO_READS: readonly PendingRead[] = [];

export const lastOf = (log: LogMirror): number => log.baseIndex + log.terms.length;

/** Null if the index is past the end or compacted. */
export function termOf(log: LogMirror, index: number): number | null {
  if (index === log.baseIndex) return log.baseTerm;
  return log.terms[index - log.baseIndex - 1] ?? null;
}

export const ticketOf = (log: LogMirror, index: number): number =>
  log.tickets[index - log.baseIndex - 1] ?? 0;

/** The last index up to `index` at which the log may agree with one that has an entry of `term` there. */
export function agreedIn(log: LogMirror, index: number, term: number): number {
  let at = Math.min(index, lastOf(log));
  while (at > log.baseIndex && termOf(log, at)! > term) at--;
  return at;
}

/** Bytes of the entries in (after, through] that the log holds. */
export function bytesIn(log: LogMirror, after: number, through: number): number {
  const upTo = (index: number): number =>
    index <= log.baseIndex ? log.baseBytes : log.bytes[index - log.baseIndex - 1]!;
  return through <= after ? 0 : upTo(through) - upTo(after);
}

/** Mirrors a machine that has just been recovered. */
export function newMirror(raft: RaftState): Mirror {
  const { log } = raft;
  const mirror: Mirror = {
    log: {
      baseIndex: log.baseIndex,
      baseTerm: log.baseTerm,
      baseEntryBytes: 0,
      baseBytes: 0,
      terms: [],
      tickets: [],
      bytes: [],
    },
    writtenTerm: raft.currentTerm,
    writtenVote: raft.votedFor,
    hardStateTicket: 0,
    term: 0,
    votedFor: null,
    lastIndex: 0,
    lastTerm: 0,
    role: raft.role,
    leader: raft.leader,
    promise: {
      to: null,
      until: raft.currentTerm === 0 ? 0 : raft.config.startedAt + raft.config.readLeaseMs,
    },
    contact: 0,
    electionDeadline: 0,
    hurriesUntil: 0,
    heartbeatDeadline: 0,
    commitIndex: 0,
    commits: [],
    appliedIndex: 0,
    durableIndex: log.baseIndex + entriesOf(log).length,
    durableTicket: raft.durableTicket,
    snapshotIndex: 0,
    startIndex: 0,
    isQuarantined: false,
    isClockSkewed: false,
    isNeeded: false,
    configuration: raft.configurations.at(-1)!.configuration,
    configurationIndex: 0,
    granted: NO_REPLIES,
    denied: NO_REPLIES,
    nextRetry: 0,
    isTransferTarget: false,
    leading: null,
    round: 0,
    reads: NO_READS,
    transferDeadline: Number.POSITIVE_INFINITY,
    nextQuorumCheck: 0,
    rows: [],
  };
  for (const entry of entriesOf(log)) push(mirror.log, entryTerm(entry), 0, entry.length);
  copy(mirror, raft);
  return mirror;
}

function push(log: LogMirror, term: number, ticket: number, bytes: number): void {
  log.bytes.push((log.bytes.at(-1) ?? log.baseBytes) + bytes);
  log.terms.push(term);
  log.tickets.push(ticket);
}

/** Applies WAL records in order. Returns the first truncated index, or 0. */
export function applyRecords(
  mirror: Mirror,
  records: readonly WalRecord[],
  ticket: number,
): number {
  const { log } = mirror;
  let truncatedFrom = 0;
  for (const record of records) {
    switch (record.kind) {
      case 'hard-state':
        mirror.writtenTerm = record.hardState.term;
        mirror.writtenVote = record.hardState.votedFor;
        mirror.hardStateTicket = ticket;
        break;
      case 'entry':
        if (record.index !== lastOf(log) + 1) violate('log-matching', 'an entry follows a gap');
        push(log, record.term, ticket, record.bytes.length);
        break;
      case 'truncate':
        truncatedFrom = record.from;
        cut(log, record.from - log.baseIndex - 1);
        mirror.durableIndex = Math.min(mirror.durableIndex, record.from - 1);
        break;
      default:
        break;
    }
  }
  return truncatedFrom;
}

function cut(log: LogMirror, count: number): void {
  const keep = Math.max(0, count);
  log.terms.length = Math.min(log.terms.length, keep);
  log.tickets.length = Math.min(log.tickets.length, keep);
  log.bytes.length = Math.min(log.bytes.length, keep);
}

/** Advances the base. Later entries stay only if the log matches the new base (§5.1). */
export function rebase(mirror: Mirror, baseIndex: number, baseTerm: number): void {
  const { log } = mirror;
  if (baseIndex === log.baseIndex) return;
  const count = termOf(log, baseIndex) === baseTerm ? baseIndex - log.baseIndex : log.terms.length;
  log.baseEntryBytes = 0;
  if (count > 0) {
    log.baseEntryBytes = log.bytes[count - 1]! - (log.bytes[count - 2] ?? log.baseBytes);
    log.baseBytes = log.bytes[count - 1]!;
  }
  log.terms.splice(0, count);
  log.tickets.splice(0, count);
  log.bytes.splice(0, count);
  log.baseIndex = baseIndex;
  log.baseTerm = baseTerm;
  mirror.durableIndex = Math.max(mirror.durableIndex, baseIndex);
}

/** Saves the state after a step, for checking the next one. */
export function copy(mirror: Mirror, raft: RaftState): void {
  const { candidate, leading } = raft;
  const newest = raft.configurations[raft.configurations.length - 1]!;
  mirror.term = raft.currentTerm;
  mirror.votedFor = raft.votedFor;
  mirror.lastIndex = lastOf(mirror.log);
  mirror.lastTerm = termOf(mirror.log, mirror.lastIndex)!;
  mirror.role = raft.role;
  mirror.leader = raft.leader;
  mirror.contact = raft.lastLeaderContact;
  mirror.hurriesUntil = raft.hurriesUntil;
  mirror.electionDeadline = raft.electionDeadline;
  mirror.heartbeatDeadline = raft.heartbeatDeadline;
  mirror.commitIndex = raft.commitIndex;
  mirror.appliedIndex = raft.appliedIndex;
  mirror.durableTicket = raft.durableTicket;
  mirror.snapshotIndex = raft.snapshotIndex;
  mirror.startIndex = raft.log.baseIndex;
  mirror.isQuarantined = raft.isQuarantined;
  mirror.isClockSkewed = raft.isClockSkewed;
  mirror.isNeeded = isNeeded(raft);
  mirror.configuration = newest.configuration;
  mirror.configurationIndex = newest.index;
  mirror.granted = candidate === null ? NO_REPLIES : [...candidate.granted];
  mirror.denied = candidate === null ? NO_REPLIES : [...candidate.denied];
  mirror.nextRetry = candidate?.nextRetry ?? 0;
  mirror.leading = leading;
  if (leading !== null) copyLeaderState(mirror, leading);
  else mirror.reads = NO_READS;
}

function copyLeaderState(mirror: Mirror, leading: LeaderState): void {
  const { rows } = mirror;
  mirror.round = leading.round;
  mirror.reads = leading.reads.length === 0 ? NO_READS : [...leading.reads];
  mirror.transferDeadline = leading.transfer?.deadline ?? Number.POSITIVE_INFINITY;
  mirror.nextQuorumCheck = leading.nextQuorumCheck;
  rows.length = Math.min(rows.length, leading.progress.length);
  for (let at = 0; at < leading.progress.length; at++) {
    const { member, matchIndex, nextIndex, mode, lastContact, ackedRound, snapshotIndex } =
      leading.progress[at]!;
    const row = rows[at];
    if (row === undefined) {
      const known = { member, matchIndex, nextIndex, mode, snapshotIndex };
      rows.push({ ...known, contact: lastContact, round: ackedRound });
      continue;
    }
    row.member = member;
    row.matchIndex = matchIndex;
    row.nextIndex = nextIndex;
    row.mode = mode;
    row.contact = lastContact;
    row.round = ackedRound;
    row.snapshotIndex = snapshotIndex;
  }
}

/**
 * A voter of the configuration in force, or of an earlier one as long as what superseded it is not
 * known to be committed (§4.2.2).
 */
function isNeeded({ configurations, config, commitIndex }: RaftState): boolean {
  for (let at = configurations.length - 1; at >= 0; at--) {
    const { index, configuration } = configurations[at]!;
    if (hasVote(configuration, config.self)) return true;
    if (index <= commitIndex) return false;
  }
  return false;
}
