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
 */

import { assert } from '../base/assert.ts';
import { type LogIndex, logIndex } from '../base/units.ts';
import { entryTerm } from '../core/entry.ts';
import { entryAt } from '../core/raft/log.ts';
import { beginReports } from './feeds/entries.ts';
import { hasFollowerReads, runFollowerReads } from './forwarding/follower-reads.ts';
import { answeringForwarded, noteNextEntry } from './forwarding/outcomes.ts';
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
import type { Answering } from './requests/requester.ts';
import { answerAll, refuse } from './requests/requester.ts';
import { resumeJob, runJob } from './requests/store-jobs.ts';
import { failNode, type NodeState } from './state.ts';

export function applyCommitted(node: NodeState): void {
  const { awake: groups, pausedJob, storeBudget } = node;
  for (const group of groups) {
    if (pausedJob?.group !== group) rebuildIfQuarantined(node, group);
    resolveReadRounds(node, group);
  }
  if (!hasStoreWork(node) || node.failure !== null) return;
  const isApplying = groups.some(hasEntry);
  const since = isApplying ? readStopwatch(node) : 0;
  if (pausedJob !== null) resumeJob(node, pausedJob);
  else {
    const first = node.firstGroup;
    for (let n = 0; n < groups.length; n++) runJobs(node, groups[(first + n) % groups.length]!);
    if (storeBudget.isSpent) node.firstGroup = (first + 1) % groups.length;
  }
  if (isApplying) notePart(node, 'apply', since);
}

export const hasStoreWork = ({ pausedJob, awake }: NodeState): boolean =>
  pausedJob !== null || awake.some(hasJob);

const hasEntry = ({ store, applyThrough }: Group): boolean => store.appliedIndex < applyThrough;

function hasJob(group: Group): boolean {
  if (group.rebuild !== null) return false;
  if (hasStaleReads(group) || group.readRounds.retry !== null || hasSafeReads(group)) return true;
  return hasEntry(group) || hasFollowerReads(group) || isRetryDue(group, false);
}

function runJobs(node: NodeState, group: Group): void {
  const { readRounds } = group;
  while (node.pausedJob === null && node.failure === null && hasJob(group)) {
    if (node.storeBudget.isSpent) return;
    if (hasStaleReads(group)) runStaleReads(node, group);
    else if (readRounds.retry !== null) retryNext(node, group, readRounds.retry);
    else if (hasSafeReads(group)) runSafeReads(node, group);
    else if (hasFollowerReads(group)) runFollowerReads(node, group);
    else if (hasEntry(group)) applyNext(node, group);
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
  const index = logIndex(store.appliedIndex + 1);
  const entry = entryAt(raft.log, index);
  if (isTooNew(entry)) failNode(node, TOO_NEW);
  else if (isRetryDue(group, true)) beginRetry(group, entry);
  else applyEntry(node, group, index, entry);
}

function applyEntry(node: NodeState, group: Group, index: LogIndex, entry: Uint8Array): void {
  group.saving.newBytes += entry.length;
  const waiting = takeWaiting(group, index);
  const ours = waiting.find(({ term }) => term === entryTerm(entry)) ?? null;
  const { stream } = group.routing;
  if (stream !== null) noteNextEntry(stream, index);
  const { reads, answer } =
    ours !== null
      ? answeringOurs(node, group, ours)
      : stream !== null
        ? answeringForwarded(node, stream, entry)
        : NO_ANSWERS;
  const firstRow = node.storeOut.writes.count;
  const endReports = beginReports(node, group);
  runJob(node, group, { kind: 'apply', entry, reads }, () => {
    node.observer?.applied?.(group.id, entry, node.storeOut.writes, firstRow);
    answer();
    if (node.routes.length > 1) group.routing.kept.note(node, entry, firstRow);
    endReports(node, group, entry, firstRow);
    // A stream that began during the entry has nothing in it.
    if (group.routing.stream !== null) group.routing.stream.seenIndex = index;
    for (const other of waiting) if (other !== ours) refuseWaiting(node, other);
    noteApplied(node, group);
  });
}

const NO_ANSWERS: Answering = { reads: null, answer: () => {} };

const NO_PROPOSALS: readonly WaitingEntry[] = [];

/**
 * Removes and returns the proposals that wait for `index`. There are several if this node proposed
 * at that index, stepped down, and proposed there again in a later term. Only the committed entry
 * shows which of them failed.
 */
function takeWaiting(group: Group, index: number): readonly WaitingEntry[] {
  const { waiting } = group.proposals;
  if (waiting.length === 0) return NO_PROPOSALS;
  if (!group.proposals.isUnordered)
    return waiting[0]!.index === index ? [waiting.shift()!] : NO_PROPOSALS;
  group.proposals.waiting = waiting.filter((entry) => entry.index !== index);
  group.proposals.isUnordered = group.proposals.waiting.length > 0;
  return waiting.filter((entry) => entry.index === index);
}

function answeringOurs(node: NodeState, group: Group, waiting: WaitingEntry): Answering {
  noteStage(node, 'replicate', waiting.proposedAt);
  const { writes, reads } = node.storeOut;
  const firstWrite = writes.count;
  const firstRead = reads.count;
  const answer = (): void => {
    answerAll(node, waiting.writes, writes, firstWrite);
    group.batch.writes.recycle(waiting.writes);
    if (waiting.reads === null) return;
    answerAll(node, waiting.reads.rows, reads, firstRead);
    group.batch.reads.recycle(waiting.reads);
  };
  return { reads: waiting.reads?.batch ?? null, answer };
}

function refuseWaiting(node: NodeState, waiting: WaitingEntry): void {
  node.counters.proposalsFailed.lost++;
  refuse(node, waiting.writes, 'UNAVAILABLE');
  if (waiting.reads !== null) refuse(node, waiting.reads.rows, 'UNAVAILABLE');
}
