/** How Raft handles taken, installed and sent snapshots, and reconnects (thesis §5). */
import { sameMember } from '../../../src/core/members.ts';
import type { RaftEvent } from '../../../src/core/raft/event.ts';
import { lastIndex } from '../../../src/core/raft/log.ts';
import type { RaftState } from '../../../src/core/raft/state.ts';
import type { Member } from '../../../src/core/types.ts';
import { violate } from '../online/violate.ts';
import { bytesIn, type Mirror, type ProgressCopy, termOf } from './mirror.ts';
import { type Step, sentTo } from './step.ts';

type Installed = Extract<RaftEvent, { readonly kind: 'snapshot-installed' }>;
type Taken = Extract<RaftEvent, { readonly kind: 'snapshot-taken' }>;
type Sent = Extract<RaftEvent, { readonly kind: 'snapshot-sent' }>;

/** A snapshot's mark names its last entry. The log may already be compacted up to it. */
export function checkTaken(step: Step, taken: Taken, before: Mirror): void {
  const { raft, out } = step;
  const { index } = taken;
  if (index <= before.snapshotIndex) return;
  const mark = out.records.find(({ kind }) => kind === 'snapshot');
  if (mark?.kind !== 'snapshot' || mark.index !== index) {
    violate('index-order', `a snapshot at ${index} is not marked`);
  }
  const known = termOf(before.log, index);
  if (known !== null && known !== mark.term) violate('log-matching', 'a mark of another term');
  if (raft.snapshotIndex !== index) violate('index-order', `the snapshot at ${index} is forgotten`);
  checkKept(raft, index, before);
  checkHeld(step, taken, before);
  if (raft.leading === null) return;
  for (const row of before.rows) if (row.mode === 'snapshot') checkNeeded(step, row);
}

const SILENT_TIMEOUTS = 10;

/**
 * The log keeps more than the trailing entries only for a member that continues from a snapshot. It
 * may keep everything since the previous snapshot, and a bounded amount more if the member
 * responds.
 */
function checkHeld({ raft, now }: Step, { index, keptMax }: Taken, before: Mirror): void {
  const { log, config } = raft;
  const entries = index - log.baseIndex;
  if (entries <= config.trailingEntries) return;
  const isWithinBounds =
    entries <= keptMax.entries && bytesIn(before.log, log.baseIndex, index) <= keptMax.bytes;
  const isAsked = before.rows.some(({ snapshotIndex, matchIndex, contact }) => {
    if (snapshotIndex === 0 || Math.max(snapshotIndex, matchIndex) !== log.baseIndex) return false;
    const isHeard = now - contact <= SILENT_TIMEOUTS * config.electionTimeoutMs;
    return log.baseIndex >= before.snapshotIndex || (isHeard && isWithinBounds);
  });
  if (isAsked) return;
  violate(
    'memory-bound',
    `the log is kept from ${log.baseIndex} on, and a snapshot is at ${index}`,
  );
}

/**
 * A member that receives the previous snapshot needs the entries after it. If each new snapshot
 * compacted them, the member would never catch up under load.
 */
function checkNeeded(
  { raft, before }: Step,
  { member, snapshotIndex, matchIndex }: ProgressCopy,
): void {
  const held = Math.max(snapshotIndex, matchIndex);
  if (held < before.snapshotIndex || held >= raft.log.baseIndex) return;
  violate(
    'liveness',
    `node ${member.id} receives snapshot ${held}, but the entries after it are compacted`,
  );
}

/** Compaction keeps trailing entries for slow followers, within the configured bounds. */
function checkKept({ log, config }: RaftState, index: number, before: Mirror): void {
  if (log.baseIndex === before.startIndex) return;
  const { trailingEntries, trailingBytesMax } = config;
  const bytes = bytesIn(before.log, log.baseIndex, index) + before.log.baseEntryBytes;
  if (index - log.baseIndex >= trailingEntries || bytes > trailingBytesMax) return;
  violate('liveness', `only ${index - log.baseIndex} entries are kept below snapshot ${index}`);
}

export function checkInstalled(step: Step, installed: Installed, before: Mirror): void {
  const { raft } = step;
  const { meta, from, stamp } = installed;
  if (meta.index <= before.commitIndex) violate('monotonic', 'an outdated snapshot is installed');
  if (raft.currentTerm !== Math.max(before.term, meta.term)) {
    violate('monotonic', `a snapshot of ${meta.term} leads to term ${raft.currentTerm}`);
  }
  if (raft.commitIndex !== meta.index || raft.appliedIndex !== meta.index) {
    violate('index-order', `a snapshot to ${meta.index}, and ${raft.appliedIndex} is applied`);
  }
  if (raft.log.baseIndex !== meta.index || raft.log.baseTerm !== meta.term) {
    violate('log-matching', `the log does not continue from the snapshot of ${meta.index}`);
  }
  const base = raft.configurations[0]!;
  if (base.index !== meta.index || base.configuration !== meta.configuration) {
    violate('leader-completeness', 'the configuration of a snapshot is not in force');
  }
  if (raft.baseStamp !== stamp) {
    violate('monotonic', `log time is ${stamp} in a snapshot, but ${raft.baseStamp} after it`);
  }
  checkNewest(raft, meta.index, before);
  const reply = sentTo(step, 'append-reply', from);
  if (reply === null || !reply.accepted) violate('liveness', 'an install is not acknowledged');
  if (reply.matchIndex !== meta.index) {
    violate('durable-quorum', `snapshot ${meta.index} is acknowledged as ${reply.matchIndex}`);
  }
}

/** A configuration that stays in the log after the snapshot remains in force (§4.1). */
function checkNewest({ configurations, log }: RaftState, base: number, before: Mirror): void {
  const { configurationIndex } = before;
  const isLeft = configurationIndex > base && configurationIndex <= lastIndex(log);
  const inForce = configurations.at(-1)!.index;
  if (inForce === (isLeft ? configurationIndex : base)) return;
  violate('leader-completeness', `the wrong configuration ${inForce} is in force after a snapshot`);
}

/** When a transfer ends, with any outcome, the leader stops waiting for it. */
export function checkSnapshotSent({ raft, out }: Step, sent: Sent, before: Mirror): void {
  const { member, index } = sent;
  const row = before.rows.find((known) => sameMember(known.member, member));
  if (before.role !== 'leader' || row?.mode !== 'snapshot' || index < row.snapshotIndex) return;
  const progress = raft.leading?.progress.find((known) => sameMember(known.member, member));
  const isKept = sent.isInstalled && raft.log.baseIndex <= index;
  if (isKept && progress?.mode === 'snapshot') {
    violate('liveness', `node ${member.id} has snapshot ${index}, and is sent one again`);
  }
  const isWantedAgain = out.snapshotsWanted.some((to) => sameMember(to, member));
  if (progress?.mode !== 'snapshot' || isWantedAgain) return;
  violate('liveness', `node ${member.id} waits for a snapshot that is not being sent`);
}

/** A reconnect may lose messages in flight, so the leader probes the member again. */
export function checkConnected({ raft }: Step, member: Member, before: Mirror): void {
  const row = before.rows.find((known) => sameMember(known.member, member));
  if (before.role !== 'leader' || row === undefined || row.mode === 'snapshot') return;
  const progress = raft.leading?.progress.find((known) => sameMember(known.member, member));
  if (progress?.mode !== 'probe') {
    violate('liveness', `node ${member.id} reconnects, but is not probed`);
  }
  const nextIndex = row.mode === 'probe' ? row.nextIndex : row.matchIndex + 1;
  if (progress.nextIndex === nextIndex) return;
  violate('liveness', `node ${member.id} reconnects, but is probed at ${progress.nextIndex}`);
}
