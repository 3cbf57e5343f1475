/**
 * Streams a snapshot file to the caller and verifies it.
 *
 * 1. The caller must not trust the content before `loadDone`, because the CRC check comes last.
 * 2. A file that fails the check is read once more, bypassing the cache, before it counts as
 *    damaged. `loadBegun` tells the caller to discard the content so far.
 */

import { type Failure, failure } from '../../base/errors.ts';
import type { LogIndex } from '../../base/units.ts';
import type { DiskCompletion } from '../disk.ts';
import { snapshotFile } from './names.ts';
import type { SnapshotsOut } from './out.ts';
import { newScan, nextRead, takeRead } from './scan.ts';
import { findFile, type SnapshotsState, submit } from './state.ts';
import type { Load } from './work.ts';

export function beginLoad(state: SnapshotsState, out: SnapshotsOut, index: LogIndex): void {
  const { group } = state.config;
  state.load = null;
  const file = findFile(state, index);
  if (file === null) {
    const name = snapshotFile(group, index);
    endLoad(state, out, index, failure('SNAPSHOT_DAMAGED', `${name} does not exist`));
    return;
  }
  const scan = newScan(file.name, { group, index, isFresh: false });
  state.load = { index, scan };
  readNext(state, out, state.load);
}

function readNext(state: SnapshotsState, out: SnapshotsOut, load: Load): void {
  const operation = nextRead(load.scan, state.config.readBytesMax);
  submit(state, out, operation, { kind: 'load', load });
}

/** Handles a completed read. */
export function loadRead(
  state: SnapshotsState,
  out: SnapshotsOut,
  load: Load,
  completion: DiskCompletion,
): void {
  if (state.load !== load) return;
  const { scan } = load;
  const isFirst = scan.header === null;
  const step = takeRead(scan, completion);
  if (step.kind === 'failed') {
    retryOrFail(state, out, load, step.failure);
    return;
  }
  if (isFirst) out.loadBegun = true;
  out.loaded.push(step.content);
  if (step.isLast) endLoad(state, out, load.index, null);
  else readNext(state, out, load);
}

function retryOrFail(state: SnapshotsState, out: SnapshotsOut, load: Load, failure: Failure): void {
  if (failure.code !== 'SNAPSHOT_DAMAGED' || load.scan.isFresh) {
    endLoad(state, out, load.index, failure);
    return;
  }
  const { group } = state.config;
  load.scan = newScan(load.scan.file, { group, index: load.index, isFresh: true });
  readNext(state, out, load);
}

function endLoad(
  state: SnapshotsState,
  out: SnapshotsOut,
  index: LogIndex,
  failure: Failure | null,
): void {
  const file = findFile(state, index);
  const header = state.load?.scan.header ?? null;
  state.load = null;
  if (file !== null) {
    if (failure === null) file.header = header;
    if (failure !== null) file.status = 'damaged';
    else if (file.status !== 'received') file.status = 'whole';
  }
  const meta = failure === null ? header!.meta : null;
  out.loadDone = { index, meta, failure };
}
