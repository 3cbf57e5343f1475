/**
 * How a leader's snapshot replaces a replica's state, with memory for only one of them (ADR 0085).
 *
 *   received ─no job is paused─► freeing ─all is free─► loading ─► loaded ─► installed
 *
 * 1. The old state is freed only once the file is durable and verified. A small one stays, and
 *    serves until the new one is complete.
 * 2. Freeing changes nothing on disk. The old snapshot and the log stay until the new snapshot's
 *    mark is durable, so a start after a crash finds one state or the other.
 * 3. Meanwhile the replica counts as being rebuilt (repair/rebuild.ts): it appends and votes, but
 *    applies nothing, reads nothing and does not campaign.
 * 4. A correct replica whose log has the snapshot's last entry may be the only one that can be
 *    elected. It keeps its large state, and applies the entries instead.
 * 5. If the load fails, the state is lost, and the replica asks its leader for a snapshot.
 */

import type { Failure } from '../../base/errors.ts';
import { storedBytes } from '../../core/engine/totals.ts';
import { termAt } from '../../core/raft/log.ts';
import { isJoined } from '../../core/raft/quarantine.ts';
import { isSnapshotUseful } from '../../core/raft/snapshot.ts';
import type { SnapshotMeta } from '../../core/types.ts';
import { type Group, type Incoming, isCatchingUp } from '../group.ts';
import { refuseUnrunReads } from '../reads/leader-reads.ts';
import { noteInstalled } from '../repair/hash-checks.ts';
import { beginRebuild, rebuildIfQuarantined } from '../repair/rebuild.ts';
import { stepRaft } from '../replication/step-raft.ts';
import { endUnknown, refuse } from '../requests/replies.ts';
import { stepStore } from '../requests/store-jobs.ts';
import type { SnapshotsView } from './view.ts';

/** Rule 1. All groups may load at once, so each has an equal share of the limit. */
export const mayKeepState = ({ config, groups }: SnapshotsView, { store }: Group): boolean =>
  store.vacated === null && storedBytes(store) * groups.length <= config.oldStateBytesMax;

/** Whether the replica's log has the snapshot's last entry, so that it can keep its state (rule 4). */
export const canApplyInstead = ({ raft }: Group, { index, term }: SnapshotMeta): boolean =>
  !raft.isQuarantined && termAt(raft.log, index) === term;

/**
 * A new leader may have sent and committed the snapshot's entries during the load. Raft accepts the
 * snapshot once they are durable, which is much sooner than another snapshot could arrive.
 */
export const awaitsLog = ({ raft, store }: Group, { index }: SnapshotMeta): boolean =>
  store.vacated !== null && raft.appliedIndex < index && index <= raft.commitIndex;

/** The stage `loading` ends with the disk's last read instead. */
export function isStageOver(group: Group, { stage, meta }: Incoming): boolean {
  if (stage === 'received') return group.store.paused === null;
  if (stage === 'freeing') return group.store.retired.length === 0;
  return stage === 'loaded' && !awaitsLog(group, meta);
}

/** Takes the state out of service. storage/reclaim.ts then frees it in slices. */
export function freeState(node: SnapshotsView, group: Group): void {
  rebuildIfQuarantined(node, group);
  if (group.rebuild === null) {
    beginRebuild(node, group, 'UNAVAILABLE', 'this node is loading a snapshot from its leader');
    group.rebuild!.isCatchUp = true;
  }
  stepStore(node, group.store, { kind: 'vacate' });
}

/**
 * Ends the load, and asks for another snapshot if the state is lost (rule 5). Without a `failure`,
 * the snapshot no longer fits the log.
 */
export function abortInstall(node: SnapshotsView, group: Group, failure: Failure | null): void {
  stepStore(node, group.store, { kind: 'load-abort' });
  if (!isCatchingUp(group)) return;
  const detail = failure?.detail ?? "the received snapshot does not match the new leader's log";
  beginRebuild(node, group, 'SNAPSHOT_DAMAGED', detail);
}

/** The store holds the snapshot's state. Raft and the group go on from there. */
export function adoptState(node: SnapshotsView, group: Group, { meta, from }: Incoming): void {
  const stamp = group.store.logTime;
  const { wall } = node;
  if (isSnapshotUseful(group.raft, meta.index)) {
    stepRaft(node, group, { kind: 'snapshot-installed', meta, stamp, from, wall });
    group.applyThrough = meta.index;
  } else {
    stepRaft(node, group, { kind: 'state-rebuilt', meta, stamp });
    group.applyThrough = group.raft.appliedIndex;
    // The state is older than the one before, until the log has been applied again.
    group.freshness.currentAt = null;
  }
  group.rebuild = null;
  group.saving.isOutOfSpace = false;
  group.install.lastIndex = meta.index;
  noteInstalled(node, group);
  group.saving.unpaidWork = 0;
  group.saving.newBytes = 0;
  group.saving.coveredBytes = 0;
}

/** Whether a snapshot is ahead of our log, or restores a lost state. */
export function isNeeded({ raft, rebuild }: Group, meta: SnapshotMeta): boolean {
  return isSnapshotUseful(raft, meta.index) || (rebuild !== null && isJoined(raft, meta));
}

/** Whether a rebuild began during a normal load. Only a rebuild's load may move the state back. */
export const isLoadSuperseded = ({ rebuild, store }: Group): boolean =>
  rebuild !== null && store.loading?.rebuild === false;

/**
 * Ends the requests that wait for entries that the snapshot covers, because this node will never
 * apply those. Confirmed reads are refused too: the new state may include later writes of their own
 * connections.
 */
export function endWaiting(node: SnapshotsView, group: Group, meta: SnapshotMeta): void {
  const { waiting } = group.proposals;
  refuseUnrunReads(node, group);
  const { safe } = group.readRounds;
  group.readRounds.safe = safe.filter(({ index }) => index > meta.index);
  for (const { index, reads } of safe) {
    if (index <= meta.index) refuse(node, reads.rows, 'UNAVAILABLE');
  }
  group.proposals.waiting = waiting.filter(({ index }) => index > meta.index);
  for (const { index, writes, reads } of waiting) {
    if (index > meta.index) continue;
    endUnknown(writes);
    if (reads !== null) refuse(node, reads.rows, 'UNAVAILABLE');
  }
}
