/**
 * Writes a snapshot to a temporary file and makes it durable, one disk operation at a time.
 *
 *   clear → create → write … → seal → sync → verify … → rename → sync-directory → durable
 *
 * 1. clear: removes the file of an earlier attempt, because `create` does not truncate.
 * 2. seal: writes a local snapshot's header after its content. An incoming file includes its
 *    header.
 * 3. verify: reads the file back, bypassing the cache. The log below a snapshot gets discarded, so
 *    a misdirected write must show now, not at the next start.
 * 4. The rename follows the sync, and the report follows the directory sync. A crash keeps the old
 *    files, and the new one is either complete or still under its temporary name.
 * 5. A full disk abandons the file. A failed write or sync stops the node, because the disk's
 *    content is then unknown.
 */
import { assert, unreachable } from '../../base/assert.ts';
import { type Failure, failure } from '../../base/errors.ts';
import type { LogIndex } from '../../base/units.ts';
import type { DiskCompletion, DiskOperation } from '../disk.ts';
import type { FileHeader } from './file-format.ts';
import { identityOf, keepFile } from './files.ts';
import { type FileIdentity, sameFile } from './message.ts';
import { snapshotFile } from './names.ts';
import type { SnapshotsOut } from './out.ts';
import { newScan, nextRead, takeRead } from './scan.ts';
import { fail, isNaming, type SnapshotsState, submit } from './state.ts';
import type { Landing, Lane } from './work.ts';

/** The result of a disk completion, for save.ts or receive.ts. */
export type LandingNews =
  | { readonly kind: 'none' }
  | { readonly kind: 'written' }
  | { readonly kind: 'landed'; readonly header: FileHeader }
  | { readonly kind: 'given-up'; readonly failure: Failure };

const NO_NEWS: LandingNews = { kind: 'none' };

/** Starts a file in the lane. Any previous one must have been abandoned. */
export function beginLanding(
  lane: Lane,
  begin: {
    readonly index: LogIndex;
    /** Where the first queued byte goes. */
    readonly offset: number;
    readonly expected: FileIdentity | null;
  },
): void {
  assert(lane.landing === null, 'internal', 'two files in one lane');
  lane.landing = {
    index: begin.index,
    stage: 'clear',
    queue: [],
    queuedBytes: 0,
    writingBytes: 0,
    writtenBytes: begin.offset,
    unsyncedBytes: 0,
    isComplete: false,
    isSynced: false,
    expected: begin.expected,
    header: null,
    scan: null,
  };
}

export function queueBytes(landing: Landing, bytes: Uint8Array): void {
  assert(!landing.isComplete, 'internal', 'bytes after the end');
  if (bytes.length === 0) return;
  landing.queue.push(bytes);
  landing.queuedBytes += bytes.length;
}

/** Returns false if the rename has already started. */
export function giveUpLanding(lane: Lane): boolean {
  if (isNaming(lane)) return false;
  lane.landing = null;
  return true;
}

/** Submits the next operation, unless one is in flight. */
export function advanceLane(state: SnapshotsState, out: SnapshotsOut, lane: Lane): void {
  if (lane.isBusy) return;
  const { landing } = lane;
  const operation = landing === null ? clear(lane) : nextOperation(state, lane, landing);
  if (operation === null) return;
  lane.isBusy = true;
  submit(state, out, operation, { kind: 'lane', lane, landing });
}

function clear(lane: Lane): DiskOperation | null {
  if (!lane.isLittered) return null;
  lane.isLittered = false;
  return { kind: 'remove', file: lane.file };
}

function nextOperation(state: SnapshotsState, lane: Lane, landing: Landing): DiskOperation | null {
  const { file } = lane;
  switch (landing.stage) {
    case 'clear':
      if (lane.isLittered) return clear(lane);
      landing.stage = 'create';
      lane.isLittered = true;
      return { kind: 'create', file, bytes: 0 };
    case 'create':
      assert(false, 'internal', 'a stage passed without its completion');
      return null;
    case 'write':
      return nextWrite(state, lane, landing);
    case 'seal':
      return { kind: 'write', file, offset: 0, parts: [landing.header!.bytes], sync: false };
    case 'sync':
      return { kind: 'sync', file };
    case 'verify':
      return nextRead(landing.scan!, state.config.readBytesMax);
    case 'rename':
      return rename(state, lane, landing);
    case 'sync-directory':
      return { kind: 'sync-directory' };
    default:
      return unreachable(landing.stage);
  }
}

function nextWrite(state: SnapshotsState, lane: Lane, landing: Landing): DiskOperation | null {
  if (landing.queue.length === 0) {
    if (!landing.isComplete) return null;
    landing.stage = landing.header === null ? 'sync' : 'seal';
    return nextOperation(state, lane, landing);
  }
  const parts = takeParts(landing, state.config.writeBytesMax);
  const sync = landing.unsyncedBytes + landing.writingBytes >= state.config.unsyncedBytesMax;
  landing.unsyncedBytes = sync ? 0 : landing.unsyncedBytes + landing.writingBytes;
  return { kind: 'write', file: lane.file, offset: landing.writtenBytes, parts, sync };
}

/** Dequeues as many parts as fit one write, and at least one. */
function takeParts(landing: Landing, bytesMax: number): Uint8Array[] {
  assert(landing.writingBytes === 0, 'effect-order', 'two writes of one file');
  let count = 0;
  for (const part of landing.queue) {
    if (count > 0 && landing.writingBytes + part.length > bytesMax) break;
    landing.writingBytes += part.length;
    count++;
  }
  return landing.queue.splice(0, count);
}

function rename(state: SnapshotsState, lane: Lane, landing: Landing): DiskOperation | null {
  assert(landing.isSynced, 'durable-quorum', 'snapshot renamed before its sync');
  const target = snapshotFile(state.config.group, landing.index);
  // The disk completes in any order, so a pending removal could delete the new file.
  if (state.removals.includes(target)) return null;
  // Two concurrent renames to one name would leave its content unknown.
  const other = lane === state.own ? state.incoming : state.own;
  if (other.landing?.index === landing.index && isNaming(other)) return null;
  return { kind: 'rename', source: lane.file, target };
}

/** Handles the completion of the lane's disk operation. */
export function landingDone(
  state: SnapshotsState,
  lane: Lane,
  landing: Landing | null,
  completion: DiskCompletion,
): LandingNews {
  lane.isBusy = false;
  const stage = landing?.stage ?? 'clear';
  if (isFatal(stage, completion)) {
    fail(state, `${completion.code} in ${stage} of ${lane.file}`);
    return NO_NEWS;
  }
  if (landing === null || lane.landing !== landing) return NO_NEWS;
  if (completion.code === 'ENOSPC') {
    lane.landing = null;
    return { kind: 'given-up', failure: failure('DISK_FULL', `no space for ${lane.file}`) };
  }
  return nextStage(state, lane, landing, completion);
}

function isFatal(stage: Landing['stage'], { code }: DiskCompletion): boolean {
  if (code === 'OK' || stage === 'verify') return false;
  if (stage === 'sync' || stage === 'sync-directory') return true;
  if (stage === 'clear' && code === 'ENOENT') return false;
  return code !== 'ENOSPC';
}

function nextStage(
  state: SnapshotsState,
  lane: Lane,
  landing: Landing,
  completion: DiskCompletion,
): LandingNews {
  switch (landing.stage) {
    case 'clear':
      return NO_NEWS;
    case 'create':
      landing.stage = 'write';
      return NO_NEWS;
    case 'write':
      landing.writtenBytes += landing.writingBytes;
      landing.queuedBytes -= landing.writingBytes;
      landing.writingBytes = 0;
      return { kind: 'written' };
    case 'seal':
      landing.stage = 'sync';
      return NO_NEWS;
    case 'sync':
      beginVerify(state, lane, landing);
      return NO_NEWS;
    case 'verify':
      return verified(lane, landing, completion);
    case 'rename':
      lane.isLittered = false;
      landing.stage = 'sync-directory';
      return NO_NEWS;
    case 'sync-directory':
      return landed(state, lane, landing);
    default:
      return unreachable(landing.stage);
  }
}

function beginVerify(state: SnapshotsState, lane: Lane, landing: Landing): void {
  const { group } = state.config;
  landing.isSynced = true;
  landing.stage = 'verify';
  landing.scan = newScan(lane.file, { group, index: landing.index, isFresh: true });
}

function verified(lane: Lane, landing: Landing, completion: DiskCompletion): LandingNews {
  const scan = landing.scan!;
  const step = takeRead(scan, completion);
  if (step.kind === 'content' && !step.isLast) return NO_NEWS;
  const isRight = step.kind === 'content' && sameFile(identityOf(scan.header!), landing.expected!);
  if (isRight) {
    landing.stage = 'rename';
    return NO_NEWS;
  }
  lane.landing = null;
  const reason =
    step.kind === 'failed'
      ? step.failure
      : failure('SNAPSHOT_DAMAGED', `${lane.file} is not the expected snapshot`);
  return { kind: 'given-up', failure: reason };
}

function landed(state: SnapshotsState, lane: Lane, landing: Landing): LandingNews {
  const { header } = landing.scan!;
  assert(header !== null, 'durable-quorum', 'a snapshot was not read back');
  lane.landing = null;
  keepFile(state, header, lane.kind === 'own' ? 'whole' : 'received');
  return { kind: 'landed', header };
}
