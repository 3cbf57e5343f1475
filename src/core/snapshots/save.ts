/**
 * Streams a local snapshot from the store to the disk.
 *
 * The header's size is known at the start, so the content goes straight to its final offset. The
 * header's fields are known only at the end.
 */
import { assert } from '../../base/assert.ts';
import { crc32c } from '../../base/crc32c.ts';
import type { SnapshotMeta } from '../types.ts';
import { headerBytesOf, makeHeader } from './file-format.ts';
import { identityOf } from './files.ts';
import type { SnapshotsOut } from './out.ts';
import { findFile, type SnapshotsState, wantsBytes } from './state.ts';
import { abandonTempFile, beginTempFile, queueBytes, type TempFileResult } from './temp-file.ts';

export function beginSave(
  state: SnapshotsState,
  out: SnapshotsOut,
  meta: SnapshotMeta,
  valueFiles: ReadonlySet<number> = new Set(),
): void {
  assert(meta.group === state.config.group, 'internal', "another group's snapshot");
  assert(meta.index > 0, 'index-order', 'a snapshot at index 0');
  if (!abandonTempFile(state.own)) {
    // The previous snapshot is almost done, so keep it and fail the new one.
    const detail = { code: 'OVERLOADED', detail: 'another snapshot is being renamed' } as const;
    out.saveFailed = { index: meta.index, failure: detail };
    return;
  }
  state.save = { meta, valueFiles, contentBytes: 0, contentCrc: 0 };
  const writtenBytes = headerBytesOf(meta);
  beginTempFile(state.own, { index: meta.index, writtenBytes, expected: null, importing: null });
}

export function saveBytes(state: SnapshotsState, bytes: Uint8Array): void {
  const { save, own } = state;
  if (save === null || own.tempFile === null) return;
  assert(wantsBytes(state), 'queue-bound', 'snapshot bytes without wantsBytes');
  save.contentBytes += bytes.length;
  save.contentCrc = crc32c(bytes, 0, bytes.length, save.contentCrc);
  queueBytes(own.tempFile, bytes);
}

export function endSave(state: SnapshotsState): void {
  const { save, own } = state;
  if (save === null || own.tempFile === null) return;
  const content = { bytes: save.contentBytes, crc: save.contentCrc };
  const header = makeHeader(save.meta, content, save.valueFiles.size > 0);
  own.tempFile.header = header;
  own.tempFile.expected = identityOf(header);
  own.tempFile.isComplete = true;
}

export function abortSave(state: SnapshotsState): void {
  if (abandonTempFile(state.own)) state.save = null;
}

export function onSaveResult(
  state: SnapshotsState,
  out: SnapshotsOut,
  result: TempFileResult,
): void {
  switch (result.kind) {
    case 'durable':
      out.saved = result.header.meta;
      findFile(state, out.saved.index)!.valueFiles = state.save!.valueFiles;
      state.save = null;
      break;
    case 'abandoned':
      out.saveFailed = { index: state.save!.meta.index, failure: result.failure };
      state.save = null;
      break;
    default:
      break;
  }
}
