/**
 * Takes a group's snapshots, sends them to lagging members, and installs those from a leader.
 *
 *   store ──slices──► files ──confirmed, saved──► raft (mark) ──► WAL (release), files (release)
 *   raft (wanted) ──► files ──chunks──► the other node's files ──received──► store ──► raft
 */

import type { Failure } from '../../base/errors.ts';
import { type GroupId, logIndex, millis, ZERO_INDEX } from '../../base/units.ts';
import type { DiskCompletion } from '../../core/disk.ts';
import { DamagedValue } from '../../core/engine/cold/values.ts';
import type { StoreState } from '../../core/engine/state.ts';
import { storedBytes } from '../../core/engine/totals.ts';
import { CHANNEL, type PeerFrameView } from '../../core/protocol/peer-frame.ts';
import { configurationAt } from '../../core/raft/configurations.ts';
import { findProgress } from '../../core/raft/progress.ts';
import { isFromAbandonedHistory } from '../../core/raft/quarantine.ts';
import type { SnapshotsEvent } from '../../core/snapshots/event.ts';
import { type LoadEnd, newSnapshotsOut, type SnapshotsOut } from '../../core/snapshots/out.ts';
import { findFile, isSaving, type SnapshotsState, wantsBytes } from '../../core/snapshots/state.ts';
import { snapshots } from '../../core/snapshots/step.ts';
import type { BeginImport } from '../../core/snapshots/work.ts';
import type { Member, SnapshotMeta } from '../../core/types.ts';
import { failNode, findGroup, wake } from '../common.ts';
import { noteSnapshot } from '../feeds/entries.ts';
import { awaitsConfirmation, type Group, type Incoming, isLeading } from '../group.ts';
import { neededIndex } from '../repair/rebuild.ts';
import { TOO_NEW, UNKNOWN_TYPE } from '../replication/feature-level.ts';
import { stepRaft } from '../replication/step-raft.ts';
import { afterJob, stepStore } from '../requests/store-jobs.ts';
import { isLogLong, keptMax, loggedBytes, maySnapshot } from '../storage/log-limits.ts';
import type { LogSpaceView } from '../storage/view.ts';
import { beginConfirmation, confirmationDeadline, mayFinishSave } from './confirmation.ts';
import { importSnapshot, keptBytesOf } from './import.ts';
import {
  abortInstall,
  adoptState,
  awaitsLog,
  canApplyInstead,
  endWaiting,
  freeState,
  isLoadSuperseded,
  isNeeded,
  isStageOver,
  mayKeepState,
} from './install.ts';
import { beginPace, mustGiveWay, nextSliceBytes } from './pace.ts';
import { CUE_TYPE, cueFollowers, receiveCue } from './stagger.ts';
import type { Loading, SnapshotsView } from './view.ts';

export function snapshotsCompleted(
  node: SnapshotsView,
  id: number,
  completion: DiskCompletion,
): void {
  const event = { kind: 'disk', completion } as const;
  const loading = node.loading.find(({ recovered }) => recovered.group === id);
  const swept = node.placement.vacancies.get(id as GroupId)?.files ?? null;
  if (loading !== undefined) stepLoading(node, loading, event);
  else if (swept !== null) stepMachine(node, swept, event);
  else stepFiles(node, findGroup(node, id as GroupId)!, event);
}

const SLICE_FACTOR_MAX = 4096;
const SAVE_RETRY_MS = 1000;

/** At boot, loads the newest marked snapshot as the initial state. */
function stepLoading(node: SnapshotsView, loading: Loading, event: SnapshotsEvent): void {
  const { files, storeState, recovered } = loading;
  const out = stepMachine(node, files, event);
  if (out.failed !== null) return;
  feedStore(node, storeState, out, false);
  if (out.loadDone !== null) bootLoaded(node, loading, out.loadDone);
  if (!out.opened) return;
  storeState.slab.cold.open(files.foundValueFiles);
  if (recovered.snapshotIndex === ZERO_INDEX || recovered.isDropped === true) loading.isDone = true;
  else stepLoading(node, loading, { kind: 'load', index: recovered.snapshotIndex });
}

function bootLoaded(node: SnapshotsView, loading: Loading, done: LoadEnd): void {
  const valueFiles = loading.storeState.loading?.valueFiles ?? null;
  const failure = done.failure ?? historyFault(loading, done) ?? endLoad(node, loading.storeState);
  const isAlone = node.roster.ids.length === 1;
  if (failure !== null && (failure.code !== 'SNAPSHOT_DAMAGED' || isAlone)) {
    failNode(node, failure);
    return;
  }
  // The log is intact and peers have the state, so rebuild.ts requests it.
  if (failure !== null) stepStore(node, loading.storeState, { kind: 'load-abort' });
  else findFile(loading.files, done.index)!.valueFiles = valueFiles;
  loading.fault = failure;
  loading.isDone = true;
}

/** The file at a mark's index may belong to an abandoned history. Its term then differs. */
function historyFault({ recovered }: Loading, { index, meta }: LoadEnd): Failure | null {
  const term = meta!.term;
  if (term === recovered.snapshotTerm) return null;
  const detail = `the snapshot at ${index} is of term ${term}, not of ${recovered.snapshotTerm}`;
  return { code: 'SNAPSHOT_DAMAGED', detail };
}

function stepMachine(
  node: SnapshotsView,
  files: SnapshotsState,
  event: SnapshotsEvent,
): SnapshotsOut {
  const out = newSnapshotsOut();
  snapshots.step(files, event, node.now, out);
  node.diskRouter.submit('snapshots', files.config.group, out.submissions);
  if (out.failed !== null) failNode(node, out.failed);
  return out;
}

/** Streams the bytes read from the file into the store. */
function feedStore(
  node: SnapshotsView,
  state: StoreState,
  out: SnapshotsOut,
  rebuild: boolean,
): void {
  if (out.loadBegun) stepStore(node, state, { kind: 'load-begin', rebuild });
  for (const bytes of out.loaded) stepStore(node, state, { kind: 'load', bytes });
}

/** Returns null if the store now holds the snapshot's state. */
function endLoad(node: SnapshotsView, state: StoreState): Failure | null {
  node.storeOut.failed = null;
  node.storeOut.loaded = null;
  try {
    stepStore(node, state, { kind: 'load-end' });
  } catch (error) {
    // An index reads some of its own values when it is loaded.
    if (!(error instanceof DamagedValue)) throw error;
    return { code: 'SNAPSHOT_DAMAGED', detail: error.message };
  }
  const fault = node.storeOut.failed;
  if (fault === null) return null;
  if (fault === 'TOO_NEW') return TOO_NEW;
  if (fault === 'UNKNOWN_TYPE') return UNKNOWN_TYPE;
  // Only a file that has passed its CRC check gets here.
  const detail =
    `the snapshot of group ${state.config.group} is on disk as it was written, but does not load (${fault}). ` +
    'The cause is in the version of APEX-KV that wrote it, so keep the data directory and report it';
  return { code: 'SNAPSHOT_DAMAGED', detail };
}

export function stepFiles(node: SnapshotsView, group: Group, event: SnapshotsEvent): void {
  wake(node, group);
  const out = stepMachine(node, group.files, event);
  if (out.failed !== null) return;
  const { saved, received, loadDone, sent, messages, damaged, saveFailed } = out;
  for (const { to, type, parts } of messages) {
    node.peers!.send(to, { channel: CHANNEL.SNAPSHOT, type, group: group.id }, parts);
  }
  feedStore(node, group.store, out, group.rebuild !== null);
  for (const transfer of sent) {
    const { to: member, index, isInstalled } = transfer;
    stepRaft(node, group, { kind: 'snapshot-sent', member, index, isInstalled });
  }
  if (saved !== null) finishSave(node, group, saved);
  if (damaged > 0) group.saving.isDamaged = true;
  if (saveFailed !== null) postpone(node, group, saveFailed.failure);
  if (received !== null) receive(node, group, received);
  if (loadDone !== null) installAfterJob(node, group, loadDone);
}

function installAfterJob(node: SnapshotsView, group: Group, done: LoadEnd): void {
  const { incoming } = group.install;
  afterJob(node, group, () => {
    if (group.install.incoming === incoming) finishInstall(node, group, done.failure);
  });
}

function finishSave(node: SnapshotsView, group: Group, meta: SnapshotMeta): void {
  const { index } = meta;
  if (isFromAbandonedHistory(group.raft, meta)) {
    stepFiles(node, group, { kind: 'discard', index });
    return;
  }
  stepRaft(node, group, { kind: 'snapshot-taken', index, keptMax: keptMax(node, group) });
  group.saving.newBytes -= group.saving.coveredBytes;
  group.saving.coveredBytes = 0;
  group.saving.sliceFactor = 1;
  group.saving.isDamaged = false;
  group.saving.isOutOfSpace = false;
}

/** Schedules a retry after a full disk or a bad write. Earlier snapshots are unaffected. */
function postpone(node: SnapshotsView, group: Group, { code }: Failure): void {
  stepStore(node, group.store, { kind: 'snapshot-abort' });
  group.saving.retryAt = millis(node.now + SAVE_RETRY_MS);
  if (code === 'DISK_FULL') group.saving.isOutOfSpace = true;
  group.saving.isWanted = true;
}

/** A leader's snapshot is complete on disk. Loads it if it is still needed. */
function receive(node: SnapshotsView, group: Group, received: Omit<Incoming, 'stage'>): void {
  const { index } = received.meta;
  if (isNeeded(group, received.meta)) {
    const stage = mayKeepState(node, group) ? 'loading' : 'received';
    group.install.incoming = { ...received, stage };
    if (stage === 'loading') stepFiles(node, group, { kind: 'load', index });
    return;
  }
  if (group.rebuild !== null && index <= group.raft.appliedIndex)
    group.rebuild.minIndex = logIndex(index + 1);
  stepFiles(node, group, { kind: 'rejected', index });
}

/** Ends a stage that has nothing left to wait for (install.ts). */
function continueInstall(node: SnapshotsView, group: Group, incoming: Incoming): void {
  const { meta, stage } = incoming;
  if (stage === 'loaded') finishInstall(node, group, null);
  else if (stage === 'freeing') {
    incoming.stage = 'loading';
    stepFiles(node, group, { kind: 'load', index: meta.index });
  } else if (isNeeded(group, meta) && !canApplyInstead(group, meta)) {
    incoming.stage = 'freeing';
    stopSaving(node, group);
    freeState(node, group);
  } else {
    group.install.incoming = null;
    const kind = canApplyInstead(group, meta) ? 'skipped' : 'rejected';
    stepFiles(node, group, { kind, index: meta.index });
  }
}

function finishInstall(node: SnapshotsView, group: Group, readFailure: Failure | null): void {
  const { incoming } = group.install;
  if (incoming === null) return;
  const { meta } = incoming;
  incoming.stage = 'loaded';
  if (readFailure === null && awaitsLog(group, meta)) return;
  group.install.incoming = null;
  const isUseful = isNeeded(group, meta) && !isLoadSuperseded(group);
  const failure = readFailure ?? (isUseful ? endLoad(node, group.store) : null);
  if (!isUseful || failure !== null) {
    abortInstall(node, group, failure);
    stepFiles(node, group, { kind: 'rejected', index: meta.index });
    if (failure?.code === TOO_NEW.code) failNode(node, failure);
    return;
  }
  endWaiting(node, group, meta);
  noteSnapshot(node, group);
  stopSaving(node, group);
  adoptState(node, group, incoming);
  stepFiles(node, group, { kind: 'installed', index: meta.index });
}

export function receiveSnapshotMessage(
  node: SnapshotsView,
  group: Group,
  view: PeerFrameView,
  from: Member,
): void {
  if (view.type === CUE_TYPE) {
    receiveCue(node, group);
    return;
  }
  const body = view.bytes.subarray(view.bodyAt, view.bodyAt + view.bodyBytes);
  const { currentTerm: term } = group.raft;
  // A rebuilding group accepts any snapshot that its log continues from, even an old one.
  const isRebuilding = group.rebuild !== null;
  const commitIndex = isRebuilding ? logIndex(neededIndex(group) - 1) : group.raft.commitIndex;
  const beginImport: BeginImport = (file, valueFiles) =>
    file.fileBytes > keptBytesOf(node) && group.store.slab.cold.readNow !== null
      ? importSnapshot(node, group, file, valueFiles)
      : null;
  const { type } = view;
  stepFiles(node, group, { kind: 'message', from, type, body, commitIndex, term, beginImport });
}

/** Each turn: sends requested snapshots, releases old files, and saves one slice. */
export function takeSnapshots(node: SnapshotsView): void {
  for (const group of node.awake) {
    if (group.install.targets.length + group.files.transfers.length > 0) sendWanted(node, group);
    // Wait if a leader's snapshot of the same index is being installed. It may have replaced the
    // marked file and is not in effect yet.
    if (
      group.saving.releasable > 0 &&
      group.install.incoming?.meta.index !== group.saving.releasable
    ) {
      const index = group.saving.releasable;
      group.saving.releasable = ZERO_INDEX;
      stepFiles(node, group, { kind: 'release', index });
    }
    if (group.files.phase !== 'open') continue;
    if (isLeading(group)) cueFollowers(node, group);
    if (group.rebuild !== null) stopSaving(node, group);
    if (!isSaving(group.files)) {
      if (!isDue(node, group) || !hasTurn(node, group)) continue;
      beginSave(node, group);
    }
    if (isSaving(group.files)) continueSave(node, group);
  }
}

/** Whether `takeSnapshots` must visit the group in the next turn. */
export function hasSnapshotWork(node: LogSpaceView, group: Group): boolean {
  const { files, saving, install } = group;
  if (isSaving(files) || saving.releasable > 0 || saving.pinned !== null) return true;
  return install.targets.length + files.transfers.length > 0 || isDue(node, group);
}

function sendWanted(node: SnapshotsView, group: Group): void {
  const wanted = group.install.targets;
  group.install.targets = [];
  const term = group.raft.currentTerm;
  if (isLeading(group)) {
    const heardSince = node.now - 2 * node.config.electionTimeoutMs;
    for (const to of wanted) {
      const isHeard = (findProgress(group.raft.leading!, to)?.lastContact ?? 0) >= heardSince;
      stepFiles(node, group, { kind: 'send', to, term, isHeard });
    }
  } else if (group.files.transfers.length > 0) {
    stepFiles(node, group, { kind: 'cancel-sends' });
  }
}

function isDue(node: LogSpaceView, group: Group): boolean {
  const { store, saving } = group;
  if (store.paused !== null || node.now < saving.retryAt) return false;
  if (!isAskedFor(group) && !isLogLong(node, group)) return false;
  return maySnapshot(group) && (!saving.isOutOfSpace || hasSpaceAgain(node, group));
}

/** Whether a damaged file, dead value files, a backup, an operator or the leader's cue (stagger.ts) asks for a snapshot. */
function isAskedFor({ store: { appliedIndex }, raft: { snapshotIndex }, saving }: Group): boolean {
  if (saving.isDamaged || saving.freesSpace) return true;
  if (saving.backupIndex > snapshotIndex && saving.backupIndex <= appliedIndex) return true;
  return appliedIndex > snapshotIndex && (saving.isWanted || saving.cuedAfter === snapshotIndex);
}

/**
 * Groups write their snapshots one after the other, so a node needs the memory for one. The group
 * whose last is oldest goes first. All may go at once if writers wait for them.
 */
function hasTurn(node: SnapshotsView, group: Group): boolean {
  if (node.logCredit.isBehind) return true;
  const goesFirst = (other: Group): boolean => {
    if (isSaving(other.files)) return !awaitsConfirmation(other);
    const isOlder = other.saving.logBytesAtStart < group.saving.logBytesAtStart;
    return isOlder && other.files.phase === 'open' && isDue(node, other);
  };
  const first = node.groups.find(goesFirst);
  if (first !== undefined) wake(node, first);
  return first === undefined;
}

/** A failed attempt fills the disk completely, and takes the log space that deletes need. */
const hasSpaceAgain = ({ space, config }: LogSpaceView, { store }: Group): boolean =>
  space.freeBytes >= storedBytes(store) + config.segmentBytes;

function beginSave(node: SnapshotsView, group: Group): void {
  beginPace(node, group, group.saving.isWanted || group.saving.isDamaged);
  group.saving.isWanted = false;
  group.saving.freesSpace = false;
  group.saving.coveredBytes = group.saving.newBytes;
  group.saving.logBytesAtStart = loggedBytes(node);
  // A save that fails is tried again, so the work need not be kept for it.
  group.saving.unpaidWork = 0;
  const { appliedIndex: index, appliedTerm: term } = group.store;
  const configuration = configurationAt(group.raft, index);
  const meta = { group: group.id, index, term, configuration };
  stepStore(node, group.store, { kind: 'snapshot-begin', meta });
  stepFiles(node, group, {
    kind: 'save-begin',
    meta,
    valueFiles: group.store.snapshot!.valueFiles,
  });
  beginConfirmation(node, group);
}

function continueSave(node: SnapshotsView, group: Group): void {
  if (mustGiveWay(node, group)) {
    stepStore(node, group.store, { kind: 'snapshot-abort' });
    abandon(node, group);
    group.saving.retryAt = millis(node.now + node.config.heartbeatMs);
    return;
  }
  if (!awaitsConfirmation(group)) saveSlice(node, group);
  if (!awaitsConfirmation(group) || !mayFinishSave(node, group)) return;
  group.saving.confirmation = null;
  stepFiles(node, group, { kind: 'save-end' });
}

function saveSlice(node: SnapshotsView, group: Group): void {
  if (!wantsBytes(group.files)) return;
  const bytesMax = nextSliceBytes(node, group);
  if (bytesMax === 0) return;
  const { storeOut: out } = node;
  out.snapshot = null;
  out.snapshotDone = false;
  out.snapshotAbandoned = false;
  stepStore(node, group.store, { kind: 'snapshot-slice', bytesMax });
  const { snapshot, snapshotDone, snapshotAbandoned } = out;
  if (snapshotAbandoned) abandon(node, group);
  if (snapshot !== null) stepFiles(node, group, { kind: 'save', bytes: snapshot });
  if (snapshotDone) group.saving.confirmation!.isWritten = true;
}

/**
 * Aborts the save of a state that is wrong, lost or replaced. The file would be useless, and could
 * overwrite the leader's snapshot of the same index.
 */
function stopSaving(node: SnapshotsView, group: Group): void {
  if (!isSaving(group.files)) return;
  stepStore(node, group.store, { kind: 'snapshot-abort' });
  stepFiles(node, group, { kind: 'save-abort' });
}

/**
 * Too much changed between two slices, so the next attempt uses larger ones. It runs even if writes
 * stop, because the snapshot may have been requested.
 */
function abandon(node: SnapshotsView, group: Group): void {
  stepFiles(node, group, { kind: 'save-abort' });
  group.saving.isWanted = true;
  group.saving.sliceFactor = Math.min(group.saving.sliceFactor * 2, SLICE_FACTOR_MAX);
}

export function tickSnapshots(node: SnapshotsView): void {
  for (const group of node.awake) {
    if (node.now >= snapshots.deadline(group.files)) stepFiles(node, group, { kind: 'tick' });
    const { incoming } = group.install;
    if (incoming !== null && isStageOver(group, incoming)) continueInstall(node, group, incoming);
  }
}

/** A running save continues in the next turn, or when its state is confirmed. */
export function snapshotsDeadline(node: SnapshotsView, group: Group): number {
  const { files, install } = group;
  if (install.incoming !== null && isStageOver(group, install.incoming)) return node.now;
  const deadline = snapshots.deadline(files);
  if (!isSaving(files)) return deadline;
  if (awaitsConfirmation(group)) return Math.min(deadline, confirmationDeadline(node, group));
  return wantsBytes(files) ? Math.min(deadline, group.saving.pace!.dueAt) : deadline;
}
