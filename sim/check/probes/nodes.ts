/**
 * Probes for whole nodes: startup, disk faults and connections. They also record the unsynced state
 * at a crash and compare it with what the next start recovers.
 */

import { PHASE } from '../../../src/core/engine/transactions/progress.ts';
import { cacheOf, evictionOf } from '../../../src/core/features/eviction/eviction.ts';
import { scriptingOf } from '../../../src/core/features/scripts/services.ts';
import { isJoint, sameMember } from '../../../src/core/members.ts';
import { lastIndex, termAt } from '../../../src/core/raft/log.ts';
import { currentConfiguration, type RaftState } from '../../../src/core/raft/state.ts';
import type { HardState } from '../../../src/core/types.ts';
import { awaitsRepair } from '../../../src/node/apply.ts';
import type { Phase } from '../../../src/node/charts/lifecycle.ts';
import type { Group } from '../../../src/node/group.ts';
import { awaitsRecord } from '../../../src/node/script-effects/follower.ts';
import { MergedSource } from '../../../src/node/spreading/merged-source.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { awaitsValues } from '../../../src/node/values/prefetch.ts';
import type { ProbeLedger } from './ledger.ts';

/** A node's state after its last turn. */
export interface NodeSeen {
  readonly state: NodeState;
  phase: Phase;
  refutations: number;
  slowReaders: number;
  evicted: number;
  isSlowing: boolean;
  /** The old address of the last moved record, in any group. */
  movedFrom: number;
  /** The entries that the log had read back, and when it last had no read or finished one. */
  entriesRead: number;
  readAt: number;
  readRetries: number;
  readFailures: number;
  /** The scripts that the node had run without a record. */
  scriptsRun: number;
}

export const newNodeSeen = (state: NodeState): NodeSeen => ({
  state,
  phase: 'identifying',
  refutations: 0,
  slowReaders: 0,
  evicted: 0,
  isSlowing: false,
  movedFrom: 0,
  entriesRead: 0,
  readAt: 0,
  readRetries: 0,
  readFailures: 0,
  scriptsRun: 0,
});

export function observeNode(state: NodeState, seen: NodeSeen, probes: ProbeLedger): void {
  const { phase, connections, swim, throttle, space, storeOut, groups } = state;
  if (phase !== seen.phase) changedPhase(state, seen, probes);
  if (connections.slowReadersClosed !== seen.slowReaders) {
    seen.slowReaders = connections.slowReadersClosed;
    probes.sometimes('slow-reader-closed', true);
  }
  if (connections.evicted !== seen.evicted) {
    seen.evicted = connections.evicted;
    probes.sometimes('reader-evicted', true);
  }
  probes.sometimes('etcd-range-in-parts', (state.etcd?.reads.largeRanges ?? 0) > 0);
  observeReads(state, seen, probes);
  observeScripts(state, seen, probes);
  if (connections.outlets.all.size > 0) observeStreamed(state, probes);
  if (state.space.memory.spill !== 'off') observeValues(state, probes);
  const { reads } = storeOut;
  for (let row = 0; row < reads.count; row++) probes.sometimes('answer-short', reads.isShort(row));
  if (swim !== null && swim.counters.refutations !== seen.refutations) {
    probes.sometimes('swim-refutation', swim.counters.refutations > seen.refutations);
    seen.refutations = swim.counters.refutations;
  }
  if (throttle.isOn !== seen.isSlowing) {
    seen.isSlowing = !seen.isSlowing;
    probes.sometimes('log-full', seen.isSlowing);
  }
  probes.sometimes('follower-short-of-room', space.shortUntil.size > 0);
  probes.sometimes('blocked-by-disk', space.memory.spill === 'blocked');
  probes.sometimes(
    'ceiling-refused',
    state.groups.some(({ store }) => store.ceilings.memoryRefusals > 0),
  );
  probes.sometimes(
    'input-waited',
    connections.intake.budget.isSpent && connections.intake.hasQueue,
  );
  for (const { store } of groups) {
    probes.sometimes('command-paused', store.scratch.transaction.progress.phase !== PHASE.IDLE);
    probes.sometimes('script-paused', scriptingOf(store).runner?.isPaused === true);
    probes.sometimes('key-evicted', cacheOf(store).evictedKeys > 0);
    probes.sometimes('cache-exhausted', evictionOf(store)?.isExhausted === true);
    const { movedFrom } = store.slab;
    if (movedFrom === 0 || movedFrom === seen.movedFrom) continue;
    seen.movedFrom = movedFrom;
    probes.sometimes('record-moved', true);
  }
}

function observeValues(state: NodeState, probes: ProbeLedger): void {
  const { values, groups } = state;
  probes.sometimes('value-damage-scrubbed', values.scrubFindings > 0);
  probes.sometimes('value-damage-read', awaitsRepair(state));
  probes.sometimes('value-damage-repaired', values.repairs > 0);
  for (const { routing } of values.waits.size > 0 ? state.routes : []) {
    for (const [head, next] of routing.queues.values())
      if (head!.reasons[0]?.name === 'values')
        probes.sometimes('value-awaited', next !== undefined);
  }
  for (const { operation } of values.tasks) {
    const isRemoved = operation?.kind === 'remove' && operation.file.endsWith('.values');
    probes.sometimes('value-file-removed', isRemoved);
  }
  for (const group of groups) {
    const isBehind = group.store.appliedIndex < group.applyThrough;
    const isExported = group.files.files.some(({ exported }) => exported !== null);
    probes.sometimes('value-awaited-by-entry', isBehind && awaitsValues(state, group));
    probes.sometimes('snapshot-exported', isExported);
    probes.sometimes('snapshot-imported', (group.files.receiving?.valueFiles.size ?? 0) > 0);
  }
}

function observeScripts(state: NodeState, seen: NodeSeen, probes: ProbeLedger): void {
  const { all, replayed, compared } = state.effects.entry.counts;
  const hasRun = all - replayed - compared > seen.scriptsRun;
  seen.scriptsRun = all - replayed - compared;
  if (replayed + compared === 0) return;
  probes.sometimes('script-replayed', replayed > 0);
  probes.sometimes('script-compared', compared > 0);
  probes.sometimes('record-missed', hasRun && state.groups.every((it) => it.raft.leading === null));
  for (const group of state.awake) {
    const isBehind = group.store.appliedIndex < group.applyThrough;
    probes.sometimes('record-awaited', isBehind && awaitsRecord(state, group));
  }
}

function observeReads(
  { wal, groups, entries, now, config }: NodeState,
  seen: NodeSeen,
  probes: ProbeLedger,
): void {
  if (wal === null) return;
  const { entriesRead, readRetries, readFailures } = wal.stats;
  probes.sometimes('read-repeated', readRetries > seen.readRetries);
  probes.sometimes('read-failed', readFailures > seen.readFailures);
  if (wal.runningReads === 0) seen.readAt = Number.POSITIVE_INFINITY;
  else seen.readAt = entriesRead === seen.entriesRead ? Math.min(seen.readAt, now) : now;
  seen.entriesRead = entriesRead;
  seen.readRetries = readRetries;
  seen.readFailures = readFailures;
  if (wal.runningReads === 0) return;
  probes.sometimes('read-slow', now - seen.readAt > config.heartbeatMs);
  probes.sometimes('read-for-copy', wal.isFetching);
  probes.sometimes('read-for-repair', entries.repairing.size > 0);
  probes.sometimes(
    'read-pinned',
    wal.pinned.some(({ readsInFlight }) => readsInFlight > 0),
  );
  for (const { logReads } of groups) {
    probes.sometimes('read-for-member', logReads.members.size > 0);
    probes.sometimes('read-for-store', logReads.awaitedBytes > 0);
  }
}

function changedPhase(state: NodeState, seen: NodeSeen, probes: ProbeLedger): void {
  const { phase, recovery, groups } = state;
  const before = seen.phase;
  seen.phase = phase;
  probes.sometimes('damage-found', phase === 'repairing');
  if (before === 'repairing') {
    probes.sometimes('damage-repaired', phase === 'loading' || phase === 'serving');
    probes.sometimes('damage-given-up', phase === 'identifying' || phase === 'recovering');
  }
  if (phase !== 'loading' && phase !== 'serving') return;
  const isBooting = before === 'identifying' || before === 'recovering';
  probes.sometimes('torn-tail-cut', isBooting && recovery?.verdict === 'torn');
  const isLost = groups.some(({ rebuild }) => rebuild?.code === 'SNAPSHOT_DAMAGED');
  probes.sometimes('state-lost', phase === 'serving' && isLost);
  const hasStubs = groups.some(({ store }) => store.slab.cold.stubs > 0);
  probes.sometimes('stubs-loaded', phase === 'serving' && hasStubs);
}

/** The unsynced state of one group when its node crashed. */
export interface Unsynced {
  readonly group: number;
  /** An unsynced vote for another node, or null. */
  readonly vote: HardState | null;
  /** The last log index, if its acknowledgement was waiting for a sync. Otherwise 0. */
  readonly index: number;
  readonly term: number;
}

/** Call this before the crash. */
export function unsyncedOf({ groups }: NodeState, probes: ProbeLedger): Unsynced[] {
  const unsynced: Unsynced[] = [];
  for (const group of groups) {
    const { raft } = group;
    const isLeading = raft.role === 'leader';
    const isChanging = isLeading && isJoint(currentConfiguration(raft));
    probes.sometimes('joint-leader-crashed', isChanging);
    const vote = unsyncedVote(raft);
    const isWaiting = group.unsynced.held.count > 0 && lastIndex(raft.log) > raft.durableIndex;
    if (vote === null && !isWaiting) continue;
    const index = isWaiting ? lastIndex(raft.log) : 0;
    unsynced.push({
      group: group.id,
      vote,
      index,
      term: termAt(raft.log, lastIndex(raft.log)) ?? 0,
    });
  }
  return unsynced;
}

function unsyncedVote({ hardStateTicket, durableTicket, config, ...raft }: RaftState) {
  const { votedFor, currentTerm: term } = raft;
  if (votedFor === null || hardStateTicket <= durableTicket) return null;
  return sameMember(votedFor, config.self) ? null : { term, votedFor };
}

/** Compares the recovered group with its unsynced state at the crash. */
export function observeRecovery(
  { raft }: Group,
  { vote, index, term }: Unsynced,
  probes: ProbeLedger,
): void {
  if (vote !== null) {
    const isThere = raft.currentTerm === vote.term && raft.votedFor?.id === vote.votedFor?.id;
    probes.sometimes('vote-kept-unsent', isThere);
    probes.sometimes('vote-lost-unsynced', !isThere);
  }
  const isThere = index > 0 && lastIndex(raft.log) >= index;
  const isHeld = isThere && termAt(raft.log, index as Parameters<typeof termAt>[1]) === term;
  probes.sometimes('crash-between-persist-and-send', isHeld);
}

function observeStreamed(
  { connections, streamed, groups, now }: NodeState,
  probes: ProbeLedger,
): void {
  for (const { connection, source, readAt } of connections.outlets.all) {
    if (connection.outlet === null) continue;
    probes.sometimes('reply-streamed', true);
    probes.sometimes('reply-awaited-reader', readAt < now);
    probes.sometimes('reply-pulled', streamed.remote.size > 0);
    probes.sometimes('replies-merged', source instanceof MergedSource);
  }
  for (const { reader, keptBytes } of groups.flatMap(({ store }) => store.moments.all))
    probes.sometimes('reply-outlasted-write', !reader.canRestart && keptBytes > 0);
}
