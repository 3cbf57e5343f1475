/**
 * Tracks the snapshot files and removes obsolete ones.
 *
 * 1. Opening removes temporary files and any file above the newest snapshot mark. Such a file was
 *    renamed just before a crash. Nothing depends on it, because the log is released only after a
 *    durable mark. Keeping it would require verifying it first.
 * 2. A file at or below the mark stays until `release` names a newer one and all reads of it end.
 * 3. Removals are not synced. An old file that reappears after a crash is still valid, and the next
 *    release removes it.
 * 4. Without a mark, opening also removes all value files, because no snapshot names them. It removes the
 *    export files that 0.8.0 may have left.
 */
import { assert } from '../../base/assert.ts';
import type { LogIndex } from '../../base/units.ts';
import { type DiskCompletion, valueFilePrefix } from '../disk.ts';
import type { FileHeader } from './file-format.ts';
import type { FileIdentity } from './message.ts';
import { indexOf, snapshotFile } from './names.ts';
import type { SnapshotsOut } from './out.ts';
import { fail, findFile, isRenaming, type SnapshotsState, submit } from './state.ts';
import type { SnapshotFile } from './work.ts';

const NO_VALUES = { valueFiles: null, exported: null } as const;

export const identityOf = ({ meta, fileBytes, fileCrc }: FileHeader): FileIdentity => ({
  index: meta.index,
  term: meta.term,
  fileBytes,
  fileCrc,
});

export function open(state: SnapshotsState, out: SnapshotsOut, mark: LogIndex): void {
  assert(state.phase === 'closed', 'internal', 'snapshots opened twice');
  state.phase = 'listing';
  submit(state, out, { kind: 'list' }, { kind: 'list', mark });
}

export function listed(
  state: SnapshotsState,
  out: SnapshotsOut,
  completion: DiskCompletion,
  mark: LogIndex,
): void {
  if (completion.code !== 'OK') {
    fail(state, `${completion.code} while listing files`);
    return;
  }
  state.phase = 'clearing';
  // The disk lists in no particular order.
  const names = completion.files.map((file) => file.name).sort();
  const prefix = valueFilePrefix(state.config.group);
  const isUseless = (name: string): boolean =>
    name.startsWith(prefix) && (mark === 0 || name.endsWith('.export'));
  state.foundValueFiles = completion.files
    .filter(({ name }) => name.startsWith(prefix) && !isUseless(name))
    .sort((left, right) => (left.name < right.name ? -1 : 1));
  for (const name of names) {
    if (name === state.own.file || name === state.incoming.file || isUseless(name)) {
      remove(state, out, name);
      continue;
    }
    const index = indexOf(state.config.group, name);
    if (index === 0) continue;
    if (index > mark) remove(state, out, name);
    else {
      const isReplacement = false;
      state.files.push({ name, index, status: 'found', header: null, isReplacement, ...NO_VALUES });
    }
  }
  finishOpening(state, out);
}

function finishOpening(state: SnapshotsState, out: SnapshotsOut): void {
  if (state.phase !== 'clearing' || state.removals.length > 0) return;
  state.phase = 'open';
  out.opened = true;
}

function remove(state: SnapshotsState, out: SnapshotsOut, file: string): void {
  state.removals.push(file);
  submit(state, out, { kind: 'remove', file }, { kind: 'removal', file });
}

export function removed(
  state: SnapshotsState,
  out: SnapshotsOut,
  completion: DiskCompletion,
  file: string,
): void {
  state.removals.splice(state.removals.indexOf(file), 1);
  if (completion.code === 'EIO') fail(state, `EIO while removing ${file}`);
  finishOpening(state, out);
}

/** Registers a durably renamed file, which replaces any file with the same index. */
export function keepFile(
  state: SnapshotsState,
  header: FileHeader,
  status: SnapshotFile['status'],
): void {
  const { group, index } = header.meta;
  const isReplacement = forget(state, index);
  const name = snapshotFile(group, index);
  state.files.push({ name, index, status, header, isReplacement, ...NO_VALUES });
  state.files.sort((left, right) => left.index - right.index);
}

function forget(state: SnapshotsState, index: LogIndex): boolean {
  const at = state.files.findIndex((file) => file.index === index);
  if (at >= 0) state.files.splice(at, 1);
  return at >= 0;
}

export function dropFile(state: SnapshotsState, out: SnapshotsOut, file: SnapshotFile): void {
  forget(state, file.index);
  // If another file is being renamed to this name, a late removal could delete the new file.
  if (!isBeingRenamed(state, file.index)) remove(state, out, file.name);
}

const isBeingRenamed = ({ own, incoming }: SnapshotsState, index: LogIndex): boolean =>
  [own, incoming].some((writer) => isRenaming(writer) && writer.tempFile!.index === index);

export function release(state: SnapshotsState, index: LogIndex): void {
  const file = findFile(state, index);
  assert(file !== null, 'durable-quorum', 'release names a missing snapshot');
  assert(file.status !== 'received', 'durable-quorum', 'release before the install');
  // If this file is damaged or unverified, an older one may be the last good one.
  if (file.status !== 'whole') return;
  if (index > state.releasedIndex) state.releasedIndex = index;
}

export function pin({ pins }: SnapshotsState, index: LogIndex, isPinned: boolean): void {
  if (isPinned) pins.push(index);
  else if (pins.includes(index)) pins.splice(pins.indexOf(index), 1);
}

/** Removes the released files that are not being read. */
export function removeReleased(state: SnapshotsState, out: SnapshotsOut): void {
  const old = state.files.filter((file) => file.index < state.releasedIndex);
  for (const file of old) if (!isBeingRead(state, file)) dropFile(state, out, file);
}

/** Whether a snapshot that is kept, or being written, may have a stub for this value file. */
export function namesValueFile(
  { files, save, receiving }: SnapshotsState,
  number: number,
): boolean {
  if (save?.valueFiles.has(number) || receiving?.valueFiles.has(number)) return true;
  return files.some(
    ({ header, valueFiles }) => header?.hasStubs !== false && valueFiles?.has(number) !== false,
  );
}

export function isBeingRead(state: SnapshotsState, file: SnapshotFile): boolean {
  if (state.load?.index === file.index || state.receiving?.identity.index === file.index)
    return true;
  if (state.pins.includes(file.index) || file.exported !== null) return true;
  return state.transfers.some((transfer) => transfer.file === file);
}
