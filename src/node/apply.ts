/**
 * Gives the stores their work, until the turn's budget is spent: reads, and committed entries in
 * order.
 *
 * 1. Before each entry, the reads that must not see it are evaluated.
 * 2. If the entry at an awaited index has another term, another leader wrote it. Our proposal for
 *    that index will then never be applied.
 * 3. A turn that resumes a job starts no other. So some turn ends between two jobs, where a snapshot
 *    can begin and memory can be compacted.
 * 4. After a turn that has spent its budget, the next group goes first.
 * 5. An entry that throws is never skipped. It stays in `node.running`, where the driver finds it.
 * 6. While its next entry is being read from disk, a group runs only the reads that precede it.
 * 7. The stores rest for one turn after a long slice, such as a script that uses its whole budget. A
 *    turn sends its messages when it ends, so a due heartbeat would otherwise wait for a second slice.
 * 8. A follower without clients may wait a moment for the effects of an entry's scripts (script-effects/).
 * 9. Entries wait while they would outrun the values that leave memory, also between their commands. A
 *    follower's entries wait for their cold values too (values/).
 * 10. A job that has met a damaged value waits for its repair. If the replica gives up its state instead, the
 *    entry's requests end as if a snapshot had covered it.
 */

import { assert } from '../base/assert.ts';
import { takeFirst } from '../base/lists.ts';
import type { LogIndex } from '../base/units.ts';
import { entryIndex, entryTerm } from '../core/entry.ts';
import { entryAt } from '../core/raft/log.ts';
import { failNode, requestHousekeeping } from './common.ts';
import { nextFromDisk } from './entries/read-ahead.ts';
import { beginReports } from './feeds/entries.ts';
import { hasFollowerReads, runFollowerReads } from './forwarding/follower-reads.ts';
import { answeringForwarded, endTracking, noteNextEntry } from './forwarding/outcomes.ts';
import type { Group, WaitingEntry } from './group.ts';
import { notePart, noteStage, readStopwatch } from './metrics/stages.ts';
import { beginRetry, isRetryDue, retryNext } from './reads/expiring-reads.ts';
import {
  hasSafeReads,
  hasStaleReads,
  resolveReadRounds,
  runSafeReads,
  runStaleReads,
} from './reads/leader-reads.ts';
import { noteApplied } from './repair/hash-checks.ts';
import { rebuildIfQuarantined } from './repair/rebuild.ts';
import { isTooNew, TOO_NEW } from './replication/feature-level.ts';
import { type Answering, answerAll, endUnknown, refuse } from './requests/replies.ts';
import { resumeJob, stepStore } from './requests/store-jobs.ts';
import { awaitsRecord } from './script-effects/follower.ts';
import { endEffects } from './script-effects/step.ts';
import type { NodeState } from './state.ts';
import { mustWaitForSpill } from './storage/memory-room.ts';
import { addWork, readWork } from './storage/replay-work.ts';
import { awaitsValues } from './values/prefetch.ts';

/** Rule 7 applies once the stores have spent this many times the turn's budget. */
const LONG_TURN_BUDGETS = 4;

export function applyCommitted(node: NodeState): void {
  const { awake: groups, pausedJob, storeBudget } = node;
  let isApplying = false;
  for (const group of groups) {
    if (group.raft.isQuarantined && pausedJob?.group !== group) rebuildIfQuarantined(node, group);
    const { confirmed, refused } = group.readRounds;
    if (confirmed.length + refused.length > 0) resolveReadRounds(node, group);
    isApplying ||= group.store.appliedIndex < group.applyThrough;
  }
  const isResting = node.mustStoresRest;
  node.mustStoresRest = false;
  if (isResting || node.failure !== null || !hasStoreWork(node)) return;
  const since = isApplying ? readStopwatch(node) : 0;
  const { stages } = node.connections;
  if (pausedJob !== null) {
    stages.resumedAt = stages.turnAt;
    resumeJob(node, pausedJob);
  } else {
    stages.begunAt = stages.turnAt;
    const first = node.firstGroup;
    for (let n = 0; n < groups.length; n++) runJobs(node, groups[(first + n) % groups.length]!);
    if (storeBudget.isSpent) node.firstGroup = (first + 1) % groups.length;
  }
  node.mustStoresRest = storeBudget.spent >= LONG_TURN_BUDGETS * storeBudget.limit;
  // A long entry, or the replay of many, may be filling the memory faster than its periodic check.
  const isHeavy = storeBudget.spent >= storeBudget.limit;
  if (isHeavy) node.values.isUrgent = true;
  if (isHeavy || (node.pausedJob !== null && node.space.memory.spill !== 'off'))
    requestHousekeeping(node);
  if (isApplying) notePart(node, 'apply', since);
}

export function hasStoreWork(node: NodeState): boolean {
  if (node.pausedJob !== null) return !awaitsSpill(node) && !awaitsRepair(node);
  for (const group of node.awake) if (hasJob(node, group)) return true;
  return false;
}

/** Whether a paused entry waits until values have left memory (rule 9). */
export const awaitsSpill = ({ space, pausedJob }: NodeState): boolean =>
  mustWaitForSpill(space.memory) && pausedJob?.group.store.paused?.isBetweenCommands === true;

/** Whether the paused job waits for a damaged value (rule 10). */
export const awaitsRepair = ({ pausedJob }: NodeState): boolean =>
  pausedJob !== null && pausedJob.group.store.slab.cold.awaited !== null;

function hasJob(node: NodeState, group: Group): boolean {
  if (group.rebuild !== null) return false;
  const { appliedIndex, slab } = group.store;
  const isBehind = appliedIndex < group.applyThrough;
  const isDue = isBehind && (node.now >= group.effects.waitUntil || !awaitsRecord(node, group));
  const { spill } = node.space.memory;
  const isHeldBack = spill === 'behind' || spill === 'blocked';
  const mayApply = isDue && (spill === 'off' || !(isHeldBack || awaitsValues(node, group)));
  const isOpen = mayApply && !slab.cold.isChecking;
  if (isOpen && (appliedIndex >= group.raft.log.unloadedIndex || nextFromDisk(group) !== null))
    return true;
  const { stale, safe, expiring, retry } = group.readRounds;
  if (retry !== null || (group.routing.stream !== null && hasFollowerReads(group))) return true;
  if (stale.length + safe.length + expiring.length === 0) return false;
  return hasStaleReads(group) || hasSafeReads(group) || (!isBehind && isRetryDue(group, false));
}

function runJobs(node: NodeState, group: Group): void {
  const { readRounds } = group;
  while (node.pausedJob === null && node.failure === null && hasJob(node, group)) {
    if (node.storeBudget.isSpent) return;
    if (hasStaleReads(group)) runStaleReads(node, group);
    else if (readRounds.retry !== null) retryNext(node, group, readRounds.retry);
    else if (hasSafeReads(group)) runSafeReads(node, group);
    else if (hasFollowerReads(group)) runFollowerReads(node, group);
    else if (group.store.appliedIndex < group.applyThrough) applyNext(node, group);
    else beginRetry(group, null);
  }
}

function applyNext(node: NodeState, group: Group): void {
  const { store, raft } = group;
  assert(
    store.appliedIndex >= raft.log.baseIndex,
    'state-machine-safety',
    'the store is older than the start of its log',
  );
  const index = (store.appliedIndex + 1) as LogIndex;
  const entry = index > raft.log.unloadedIndex ? entryAt(raft.log, index) : nextFromDisk(group)!;
  if (isTooNew(entry)) failNode(node, TOO_NEW);
  else if (isRetryDue(group, true)) beginRetry(group, entry);
  else applyEntry(node, group, index, entry);
}

const NO_PROPOSALS: readonly WaitingEntry[] = [];

/** An entry that the store has begun, and what its end needs. */
interface Applying {
  readonly group: Group;
  readonly entry: Uint8Array;
  /** The proposal that became the entry, and those that it has replaced. */
  ours: WaitingEntry | null;
  readonly lost: readonly WaitingEntry[];
  readonly forwarded: Answering | null;
  /** Where its results begin in the lanes. */
  readonly firstWrite: number;
  readonly firstRead: number;
  readonly endReports: ReturnType<typeof beginReports>;
}

function applyEntry(node: NodeState, group: Group, index: LogIndex, entry: Uint8Array): void {
  group.saving.newBytes += entry.length;
  const ours = takeOurs(group, index, entry);
  const lost = takeLost(group, index);
  const { stream } = group.routing;
  if (stream !== null) noteNextEntry(stream, index);
  if (ours !== null) {
    noteStage(node, 'replicate', ours.proposedAt);
    const micros = node.connections.stages.committedAt - ours.proposedAt;
    if (micros <= 1000 * node.config.quickCommitMs) group.proposals.quickAt = node.now;
  }
  const forwarded =
    ours === null && stream !== null ? answeringForwarded(node, stream, entry) : null;
  const reads = ours?.reads?.batch ?? forwarded?.reads ?? null;
  const firstWrite = node.storeOut.writes.count;
  const firstRead = node.storeOut.reads.count;
  const endReports = beginReports(node, group);
  const applying = { group, entry, ours, lost, forwarded, firstWrite, firstRead, endReports };
  const { running, storeBudget } = node;
  const { spent } = storeBudget;
  running.group = group;
  running.entry = entry;
  running.firstWrite = firstWrite;
  running.onBegin?.();
  const hasFollowers = group.raft.leading !== null && group.raft.leading.progress.length > 1;
  node.effects.entry.isOn = hasFollowers || group.effects.records.length > 0;
  stepStore(node, group.store, { kind: 'apply', entry, reads });
  running.work = storeBudget.spent - spent;
  if (group.store.paused === null) endEntry(node, applying);
  else pauseEntry(node, applying);
}

/** A function of its own, so that only a paused entry pays for the closure. */
function pauseEntry(node: NodeState, applying: Applying): void {
  const { cold } = applying.group.store.slab;
  const end = (): void => (cold.givesUp ? abandonEntry : endEntry)(node, applying);
  node.running.isPaused = true;
  node.pausedJob = {
    group: applying.group,
    since: node.now,
    end,
    timeOut: () => endOurs(node, applying),
  };
}

/** The entry's own requests get no result from this node. */
function endOurs(node: NodeState, applying: Applying): void {
  const { ours } = applying;
  applying.ours = null;
  if (ours !== null) endUnknown(ours.writes);
  if (ours?.reads) refuse(node, ours.reads.rows, 'UNAVAILABLE');
}

/** Rule 10. The store's rows and its state are incomplete, so nobody may see them. */
function abandonEntry(node: NodeState, applying: Applying): void {
  const { group, lost } = applying;
  const { stream, journal, kept } = group.routing;
  node.running.group = null;
  node.running.entry = null;
  endOurs(node, applying);
  for (const other of lost) refuseWaiting(node, other);
  if (stream !== null) endTracking(stream);
  kept.restart(0);
  journal.clear();
  node.feeds.recorder.take();
  node.effects.entry.isOn = false;
  node.effects.entry.endEntry();
}

function endEntry(node: NodeState, applying: Applying): void {
  const { group, entry, ours, firstWrite } = applying;
  const { running } = node;
  running.group = null;
  running.entry = null;
  const paidWork = node.config.paidWorkPerByte * entry.length;
  if (running.work > paidWork || group.saving.unpaidWork > 0) countWork(node, applying, paidWork);
  node.observer?.applied?.(group.id, entry, node.storeOut.writes, firstWrite);
  if (ours !== null) answerOurs(node, ours, applying);
  applying.forwarded?.answer();
  if (node.routes.length > 1)
    group.routing.kept.note(entry, node.storeOut.writes, firstWrite, node.now);
  applying.endReports(node, group, entry, firstWrite);
  // A stream that began during the entry has nothing in it.
  if (group.routing.stream !== null) group.routing.stream.seenIndex = entryIndex(entry);
  for (const other of applying.lost) refuseWaiting(node, other);
  noteApplied(node, group);
  node.effects.entry.isOn = false;
  if (node.effects.entry.isInUse) endEffects(node, group, entry);
}

/** Counts what a start would repeat of the entry. */
function countWork(node: NodeState, applying: Applying, paidWork: number): void {
  const { group, entry, ours, forwarded, firstRead } = applying;
  const reads = ours?.reads?.batch ?? forwarded?.reads ?? null;
  const ofReads = reads === null ? 0 : readWork(reads, node.storeOut.reads, firstRead);
  addWork(group, entry, node.running.work - ofReads - paidWork);
}

/**
 * Removes and returns the proposal that became `entry`. Several wait for an index if this node
 * proposed there, stepped down, and proposed there again in a later term.
 */
function takeOurs({ proposals }: Group, index: LogIndex, entry: Uint8Array): WaitingEntry | null {
  const { waiting, isUnordered } = proposals;
  const searched = isUnordered ? waiting.length : Math.min(1, waiting.length);
  for (let at = 0; at < searched; at++) {
    if (waiting[at]!.index !== index || waiting[at]!.term !== entryTerm(entry)) continue;
    return at === 0 ? takeFirst(waiting) : waiting.splice(at, 1)[0]!;
  }
  return null;
}

/** Removes and returns the other proposals that wait for `index`. */
function takeLost({ proposals }: Group, index: LogIndex): readonly WaitingEntry[] {
  const { waiting } = proposals;
  if (!proposals.isUnordered) {
    return waiting.length > 0 && waiting[0]!.index === index ? [waiting.shift()!] : NO_PROPOSALS;
  }
  const lost: WaitingEntry[] = [];
  proposals.waiting = [];
  for (const other of waiting) (other.index === index ? lost : proposals.waiting).push(other);
  proposals.isUnordered = proposals.waiting.length > 0;
  return lost;
}

function answerOurs(node: NodeState, ours: WaitingEntry, applying: Applying): void {
  const { batch } = applying.group;
  answerAll(node, ours.writes, node.storeOut.writes, applying.firstWrite);
  batch.writes.recycle(ours.writes);
  if (ours.reads === null) return;
  answerAll(node, ours.reads.rows, node.storeOut.reads, applying.firstRead);
  batch.reads.recycle(ours.reads);
}

function refuseWaiting(node: NodeState, waiting: WaitingEntry): void {
  node.counters.proposalsFailed.lost++;
  refuse(node, waiting.writes, 'UNAVAILABLE');
  if (waiting.reads !== null) refuse(node, waiting.reads.rows, 'UNAVAILABLE');
}
