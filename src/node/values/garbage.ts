/**
 * Returns the space of value files, and scrubs them.
 *
 * 1. A file is *dead* once no stub names it. It is removed when no snapshot that is kept or being
 *    written, and no moment of a long read, names it either. Enough dead files make a snapshot due.
 * 2. A file that stays less than half live has its live values copied to the newest file. It is given
 *    some time first, because the head of a queue empties by itself. Values that have only returned to memory count as live.
 * 3. Otherwise the files are scrubbed in turn, slowly. repair.ts takes each damaged value that a sweep finds.
 * 4. A file that is suspected of damage goes first, because a busy store may always have a sparse file.
 */
import type { DiskCompletion } from '../../core/disk.ts';
import { DAMAGED_MAX, noteDamage } from '../../core/engine/cold/damage.ts';
import { BATCH_ALIGN_BYTES, valueFileName } from '../../core/engine/cold/file-format.ts';
import { Sweep } from '../../core/engine/cold/sweep.ts';
import type { ValueFile } from '../../core/engine/cold/values.ts';
import type { RecordView } from '../../core/engine/table/record.ts';
import { storedBytes } from '../../core/engine/totals.ts';
import { isBeingRead, namesValueFile } from '../../core/snapshots/files.ts';
import { isSaving, newestInstalled } from '../../core/snapshots/state.ts';
import { wake } from '../common.ts';
import type { Group } from '../group.ts';
import { hasRoomForValues, mayWrite, openBatch, sealBatch } from './spill.ts';
import type { Replica, Steps } from './state.ts';
import { inTurns, sleepUntil, startTask } from './tasks.ts';
import type { ValuesView } from './view.ts';

/** One read of a sweep is this share of a batch. */
const READS_PER_BATCH = 16;
/** The scrub rests for so many periodic slices after each read, and for so many times `valueSettleMs` after a pass. */
const SCRUB_REST_SLICES = 8;
const SCRUB_PASS_REST = 6;

export function reviewFiles(node: ValuesView, group: Group, replica: Replica): void {
  const { store, files } = replica;
  if (store.paused !== null || store.loading !== null || files.phase !== 'open') return;
  const all = [...store.slab.cold.files.values()];
  const batches = [...replica.sealed, replica.open];
  const idle = all.filter((file) => !batches.some((batch) => batch?.file === file));
  const dead = idle.filter(({ liveBytes }) => liveBytes === 0);
  if (dead.includes(replica.appending!)) replica.appending = null;
  const named = new Set(dead.filter(({ number }) => namesValueFile(files, number)));
  const removable = dead.filter((file) => !named.has(file) && !store.moments.needFile(file.number));
  if (removable.length > 0 && !replica.isRemoving)
    startTask(node, replica, remove(replica, removable));
  if (isSnapshotWorthwhile(node, replica, named)) {
    group.saving.freesSpace = true;
    wake(node, group);
  }
  for (const file of replica.suspects) if (file.liveBytes === 0) replica.suspects.delete(file);
  const live = idle.filter(({ liveBytes }) => liveBytes > 0);
  const sparse = longestSparse(node, replica, live);
  if (replica.isSweeping || group.rebuild !== null) return;
  const hasRoom = 4 * store.slab.cold.damaged.size < DAMAGED_MAX;
  const suspect = live.find((file) => hasRoom && replica.suspects.has(file)) ?? null;
  if (suspect === null && sparse !== null && hasRoomForValues(node) && !store.slab.cold.isChecking)
    startTask(node, replica, sweep(node, replica, sparse, true));
  else {
    const file = suspect ?? nextToScrub(node, replica, live);
    if (file !== null) startTask(node, replica, sweep(node, replica, file, false));
  }
}

function* remove(replica: Replica, files: readonly ValueFile[]): Steps {
  const { cold } = replica.store.slab;
  replica.isRemoving = true;
  for (const file of files) {
    // This keeps the events of watchers from opening it again.
    file.bytes = 0;
    // A file that stays, or returns after a crash, is found dead at the next start.
    yield { kind: 'remove', file: file.name };
    if (file.isMarked)
      yield { kind: 'remove', file: valueFileName(cold.group, file.number, 'damaged') };
    cold.files.delete(file.number);
  }
  replica.isRemoving = false;
}

function isSnapshotWorthwhile(node: ValuesView, replica: Replica, dead: Set<ValueFile>): boolean {
  const { store, files } = replica;
  const newest = newestInstalled(files);
  // A snapshot of the same index would replace the file under its reader.
  if (newest === null || isSaving(files) || isBeingRead(files, newest)) return false;
  const costBytes = storedBytes(store);
  let bytes = 0;
  for (const file of dead) if (newest.valueFiles?.has(file.number) === true) bytes += file.bytes;
  const isShort = node.space.level !== 'ample';
  return bytes >= Math.max(node.config.valueFileBytes / 8, isShort ? 0 : costBytes / 2);
}

/** Rule 2. Padding alone never makes a file sparse, and the newest file may first grow a little. */
function longestSparse(node: ValuesView, replica: Replica, live: ValueFile[]): ValueFile | null {
  const { sparseSince, appending, store } = replica;
  const damaged = new Set(store.slab.cold.damaged.values().map(({ file }) => file));
  const { valueFileBytes, valueSettleMs } = node.config;
  const isSparse = (file: ValueFile): boolean =>
    2 * (file.liveBytes + (file.takesCopies ? file.copiedBytes : 0)) + 2 * BATCH_ALIGN_BYTES <
      file.bytes &&
    (file !== appending || 8 * file.bytes >= valueFileBytes) &&
    !damaged.has(file.number);
  const sparse = new Set(live.filter(isSparse));
  for (const file of sparseSince.keys()) if (!sparse.has(file)) sparseSince.delete(file);
  for (const file of sparse) if (!sparseSince.has(file)) sparseSince.set(file, node.now);
  for (const [file, since] of sparseSince) if (node.now - since >= valueSettleMs) return file;
  return null;
}

function nextToScrub(node: ValuesView, replica: Replica, live: ValueFile[]): ValueFile | null {
  if (node.now < replica.scrubAt) return null;
  const later = live.filter(({ number }) => number > replica.scrubbed);
  const file = later.sort((left, right) => left.number - right.number)[0] ?? null;
  replica.scrubbed = file?.number ?? 0;
  if (file === null) replica.scrubAt = node.now + SCRUB_PASS_REST * node.config.valueSettleMs;
  return file;
}

/** It gives up if something more urgent comes up. */
function* sweep(node: ValuesView, replica: Replica, file: ValueFile, isMoving: boolean): Steps {
  const { store, suspects } = replica;
  const { cold } = store.slab;
  const { valueBatchBytes, reclaimMs } = node.config;
  const isSuspect = suspects.delete(file);
  replica.isSweeping = true;
  if (isMoving && replica.appending === file) replica.appending = null;
  const pass = new Sweep(file);
  const mustEnd = (): boolean =>
    store.loading !== null || cold.isClosing || (isMoving && !hasRoomForValues(node));
  const batchOf = isMoving ? () => openBatch(node, replica, valueBatchBytes >>> 2) : null;
  while (!pass.isDone && !mustEnd()) {
    const read = pass.nextRead(Math.ceil(valueBatchBytes / READS_PER_BATCH / 8) * 8);
    const { bytes }: DiskCompletion = yield read;
    while (isMoving && !mayWrite(node, replica)) yield 'next-slice';
    if (mustEnd()) break;
    pass.take(store, bytes, read.length, batchOf);
    if (isMoving && (replica.open?.bytes ?? 0) >= valueBatchBytes) sealBatch(node, replica);
    // A scrub hurries if its file is a suspect, and while garbage or a suspect waits for it.
    const isAwaited = isSuspect || replica.sparseSince.size > 0 || suspects.size > 0;
    if (!isMoving && !isAwaited) yield* sleepUntil(node, node.now + SCRUB_REST_SLICES * reclaimMs);
  }
  if (isMoving) sealBatch(node, replica);
  while (store.retired.length > 0 && !mustEnd()) yield 'next-slice';
  // The rest of a file with more damage waits for the repair of these values.
  const isFull = (): boolean => 2 * cold.damaged.size >= DAMAGED_MAX;
  const note = (stub: RecordView, database: number): boolean => {
    if (mustEnd() || isFull()) return true;
    const { size } = cold.damaged;
    noteDamage(store, stub, database);
    node.values.scrubFindings += cold.damaged.size - size;
    return false;
  };
  if (pass.isDone && !mustEnd()) yield* inTurns(pass.findMissing(store, note));
  if (isFull()) suspects.add(file);
  pass.end();
  replica.isSweeping = false;
  replica.sparseSince.delete(file);
}
