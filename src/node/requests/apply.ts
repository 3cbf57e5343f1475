/**
 * Applies committed entries to the store in order, and answers their requesters.
 *
 * Before each entry, the confirmed reads that must not see it are evaluated. If the entry at an
 * awaited index has another term, another leader wrote it. Our proposal for that index will then
 * never be applied.
 */
import { assert } from '../../base/assert.ts';
import { logIndex } from '../../base/units.ts';
import { entryTerm } from '../../core/entry.ts';
import { entryAt } from '../../core/raft/log.ts';
import { store } from '../../core/store/step.ts';
import { applyAndAnswer, noteNextEntry } from '../forwarding/outcomes.ts';
import type { Group, WaitingEntry } from '../group.ts';
import { notePart, noteStage, readStopwatch } from '../metrics/stages.ts';
import { noteApplied } from '../repair/hash-checks.ts';
import { rebuildIfQuarantined } from '../repair/rebuild.ts';
import { isTooNew, TOO_NEW } from '../replication/feature-level.ts';
import { failNode, type NodeState } from '../state.ts';
import { retryExpiring } from './expiring-reads.ts';
import { resolveReadRounds, runSafeReads } from './reads.ts';
import { answerAll, refuse } from './requester.ts';

export function applyCommitted(node: NodeState): void {
  for (const group of node.groups) {
    rebuildIfQuarantined(node, group);
    resolveReadRounds(node, group);
    if (group.rebuild !== null) continue;
    if (group.store.appliedIndex < group.applyThrough) applyAll(node, group);
    if (group.rebuild !== null) continue;
    runSafeReads(node, group);
  }
}

function applyAll(node: NodeState, group: Group): void {
  const { store: state, raft } = group;
  assert(
    state.appliedIndex >= raft.log.baseIndex,
    'state-machine-safety',
    'the store is older than the start of its log',
  );
  const since = readStopwatch(node);
  while (group.store.appliedIndex < group.applyThrough) {
    applyNext(node, group);
    noteApplied(node, group);
    if (group.rebuild !== null || node.failure !== null) break;
  }
  if (group.readRounds.expiring.length > 0) retryExpiring(node, group, null);
  notePart(node, 'apply', since);
}

function applyNext(node: NodeState, group: Group): void {
  runSafeReads(node, group);
  const index = logIndex(group.store.appliedIndex + 1);
  const entry = entryAt(group.raft.log, index);
  if (isTooNew(entry)) {
    failNode(node, TOO_NEW);
    return;
  }
  if (group.readRounds.expiring.length > 0) retryExpiring(node, group, entry);
  group.saving.newBytes += entry.length;
  const waiting = takeWaiting(group, index);
  const ours = waiting.find(({ term }) => term === entryTerm(entry)) ?? null;
  const { stream } = group.routing;
  if (stream !== null) noteNextEntry(stream, index);
  if (ours !== null) applyOurs(node, group, entry, ours);
  else if (stream !== null) applyAndAnswer(node, group, stream, entry);
  else store.step(group.store, { kind: 'apply', entry, reads: null }, node.now, node.storeOut);
  for (const other of waiting) if (other !== ours) refuseWaiting(node, other);
}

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

function applyOurs(node: NodeState, group: Group, entry: Uint8Array, waiting: WaitingEntry): void {
  noteStage(node, 'replicate', waiting.proposedAt);
  const { writes, reads } = node.storeOut;
  const firstWrite = writes.count;
  const firstRead = reads.count;
  const batch = waiting.reads?.batch ?? null;
  store.step(group.store, { kind: 'apply', entry, reads: batch }, node.now, node.storeOut);
  answerAll(node, waiting.writes, writes, firstWrite);
  group.batch.writes.recycle(waiting.writes);
  if (waiting.reads === null) return;
  answerAll(node, waiting.reads.rows, reads, firstRead);
  group.batch.reads.recycle(waiting.reads);
}

function refuseWaiting(node: NodeState, waiting: WaitingEntry): void {
  node.counters.proposalsFailed.lost++;
  refuse(node, waiting.writes, 'UNAVAILABLE');
  if (waiting.reads !== null) refuse(node, waiting.reads.rows, 'UNAVAILABLE');
}
