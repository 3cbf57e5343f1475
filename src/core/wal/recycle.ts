/**
 * Keeps the files of dead segments for later segments, or removes them. A new file must be filled
 * with zeros first, so without recycling the disk would write every block of the log twice.
 *
 *   retired ─┬─ rename ─▶ wal-….free ─▶ the next preallocation (segments.ts)
 *            └─ remove
 *
 * 1. A file is kept only while the log's footprint stays within the caller's limit.
 * 2. A kept file loses its segment name, so recovery does not read it. Recovery removes it.
 * 3. The rename needs no sync. After a crash the file has either name, and is dead under both.
 */
import { clearList } from '../../base/lists.ts';
import type { DiskCompletion } from '../disk.ts';
import type { FreeFile, WalOut, WalState } from './state.ts';
import { fail, footprintBytes, freeFileOf, isFreeFile, submit } from './state.ts';

/** Takes a dead file of at most `bytes`, or returns null. */
export function takeDeadFile({ retired, free }: WalState, bytes: number): string | null {
  const at = retired.findIndex((file) => file.bytes <= bytes);
  if (at >= 0) return retired.splice(at, 1)[0]!.file;
  const freeAt = free.findIndex((file) => file.isRenamed);
  return freeAt < 0 ? null : free.splice(freeAt, 1)[0]!.file;
}

/** Keeps or removes each retired file, and removes kept files that exceed the limit. */
export function recycleRetired(state: WalState, out: WalOut): void {
  const { retired, free, recycleBytesMax, config } = state;
  if (retired.length === 0 && free.length === 0) return;
  let excessBytes = footprintBytes(state) - recycleBytesMax;
  for (const { file, bytes } of retired) {
    if (excessBytes > 0 || bytes !== config.segmentBytes) {
      excessBytes -= bytes;
      remove(state, file, out);
      continue;
    }
    const kept: FreeFile = { file: freeFileOf(file), isRenamed: isFreeFile(file) };
    free.push(kept);
    if (kept.isRenamed) continue;
    const rename = { kind: 'rename', source: file, target: kept.file } as const;
    submit(state, out, rename, { kind: 'recycling', kept, source: file });
  }
  clearList(retired);
  for (; excessBytes > 0 && free[0]?.isRenamed === true; excessBytes -= config.segmentBytes) {
    remove(state, free.shift()!.file, out);
  }
}

/** Handles the completion of a rename. On a full disk it can fail, and the file is removed. */
export function onRecycled(
  state: WalState,
  { kept, source }: { readonly kept: FreeFile; readonly source: string },
  { code }: DiskCompletion,
  out: WalOut,
): void {
  if (code === 'OK') {
    kept.isRenamed = true;
  } else if (code === 'EIO') {
    fail(state, out, 'EIO while renaming a dead segment');
  } else {
    state.free.splice(state.free.indexOf(kept), 1);
    remove(state, source, out);
  }
}

function remove(state: WalState, file: string, out: WalOut): void {
  submit(state, out, { kind: 'remove', file }, { kind: 'removal' });
}
