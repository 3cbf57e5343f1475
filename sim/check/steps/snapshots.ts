/** What a step makes of snapshots and links: taken, installed, sent, lost (thesis §5). */
import { sameMember } from '../../../src/core/members.ts';
import type { RaftEvent } from '../../../src/core/raft/event.ts';
import { lastIndex } from '../../../src/core/raft/log.ts';
import type { RaftState } from '../../../src/core/raft/state.ts';
import type { Member } from '../../../src/core/types.ts';
import { violate } from '../online/violate.ts';
import { bytesIn, type Mirror, type Row, termOf } from './mirror.ts';
import { type Step, saidTo } from './step.ts';

type Installed = Extract<RaftEvent, { readonly kind: 'snapshot-installed' }>;
type Taken = Extract<RaftEvent, { readonly kind: 'snapshot-taken' }>;
type Sent = Extract<RaftEvent, { readonly kind: 'snapshot-sent' }>;

/** Its mark names the entry that it ends with. The log may have been cut behind it by now. */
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
 * More than that stays only for who was given a snapshot, and asks for what follows it. That is what follows the
 * snapshot before; or more, within its bounds, for who is heard.
 */
function checkHeld({ raft, now }: Step, { index, keptMax }: Taken, before: Mirror): void {
  const { log, config } = raft;
  const entries = index - log.baseIndex;
  if (entries <= config.trailingEntries) return;
  const isLittle =
    entries <= keptMax.entries && bytesIn(before.log, log.baseIndex, index) <= keptMax.bytes;
  const isAsked = before.rows.some(({ snapshotIndex, matchIndex, contact }) => {
    if (snapshotIndex === 0 || Math.max(snapshotIndex, matchIndex) !== log.baseIndex) return false;
    const isHeard = now - contact <= SILENT_TIMEOUTS * config.electionTimeoutMs;
    return log.baseIndex >= before.snapshotIndex || (isHeard && isLittle);
  });
  if (isAsked) return;
  violate(
    'memory-bound',
    `the log is kept from ${log.baseIndex} on, and a snapshot is at ${index}`,
  );
}

/**
 * Who is being sent the snapshot before this one asks next for what follows it. If that went with this one, and so on
 * each time, it would never get on while there are writes.
 */
function checkNeeded({ raft, before }: Step, { member, snapshotIndex, matchIndex }: Row): void {
  const held = Math.max(snapshotIndex, matchIndex);
  if (held < before.snapshotIndex || held >= raft.log.baseIndex) return;
  violate(
    'liveness',
    `node ${member.id} is being sent snapshot ${held}, and what follows is let go`,
  );
}

/** A slow follower is sent entries, as long as the bounds of the log allow it to have them. */
function checkKept({ log, config }: RaftState, index: number, before: Mirror): void {
  if (log.baseIndex === before.startIndex) return;
  const { trailingEntries, trailingBytesMax } = config;
  const bytes = bytesIn(before.log, log.baseIndex, index) + before.log.baseEntryBytes;
  if (index - log.baseIndex >= trailingEntries || bytes > trailingBytesMax) return;
  violate('liveness', `${index - log.baseIndex} entries are kept behind a snapshot at ${index}`);
}

export function checkInstalled(step: Step, installed: Installed, before: Mirror): void {
  const { raft } = step;
  const { meta, from, stamp } = installed;
  if (meta.index <= before.commitIndex) violate('monotonic', 'a snapshot of the past is installed');
  if (raft.currentTerm !== Math.max(before.term, meta.term)) {
    violate('monotonic', `a snapshot of ${meta.term} leads to term ${raft.currentTerm}`);
  }
  if (raft.commitIndex !== meta.index || raft.appliedIndex !== meta.index) {
    violate('index-order', `a snapshot to ${meta.index}, and ${raft.appliedIndex} is applied`);
  }
  const base = raft.configurations[0]!;
  if (base.index !== meta.index || base.configuration !== meta.configuration) {
    violate('leader-completeness', 'the configuration of a snapshot is not in force');
  }
  if (raft.baseStamp !== stamp) {
    violate('monotonic', `log time is ${stamp} in a snapshot, and ${raft.baseStamp} behind it`);
  }
  checkNewest(raft, meta.index, before);
  const reply = saidTo(step, 'append-reply', from);
  if (reply === null || !reply.accepted) violate('liveness', 'an installed snapshot is not told');
  if (reply.matchIndex !== meta.index) {
    violate('durable-quorum', `a snapshot to ${meta.index} is told as ${reply.matchIndex}`);
  }
}

/** Where the log goes on behind the snapshot, its members do (§4.1): they may be those that vote. */
function checkNewest({ configurations, log }: RaftState, base: number, before: Mirror): void {
  const { configurationIndex } = before;
  const isLeft = configurationIndex > base && configurationIndex <= lastIndex(log);
  const inForce = configurations.at(-1)!.index;
  if (inForce === (isLeft ? configurationIndex : base)) return;
  violate('leader-completeness', `the members of ${inForce} are in force behind a snapshot`);
}

/** Whatever came of a transfer, its member waits for it no longer. */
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
  violate('liveness', `node ${member.id} waits for a snapshot that is not on its way`);
}

/** What was under way on a link that is new may be lost. */
export function checkConnected({ raft }: Step, member: Member, before: Mirror): void {
  const row = before.rows.find((known) => sameMember(known.member, member));
  if (before.role !== 'leader' || row === undefined || row.mode === 'snapshot') return;
  const progress = raft.leading?.progress.find((known) => sameMember(known.member, member));
  if (progress?.mode !== 'probe') {
    violate('liveness', `node ${member.id} connects anew, and nobody looks what it holds`);
  }
  const nextIndex = row.mode === 'probe' ? row.nextIndex : row.matchIndex + 1;
  if (progress.nextIndex === nextIndex) return;
  violate(
    'liveness',
    `node ${member.id} connects anew, and is asked from ${progress.nextIndex} on`,
  );
}
