/**
 * Writes a snapshot to a temporary file and makes it durable, one disk operation at a time.
 *
 *   clear → create → write … → seal → sync → verify … → rename → sync-directory → durable
 *
 * 1. clear: removes the file of an earlier attempt, because `create` does not truncate.
 * 2. seal: writes the header after the content, unless the file has arrived with it and stays as it is.
 * 3. verify: reads the file back, bypassing the cache. The log below a snapshot gets discarded, so
 *    a misdirected write must show now, not at the next start.
 * 4. The rename follows the sync, and the report follows the directory sync. A crash keeps the old
 *    files, and the new one is either complete or still under its temporary name.
 * 5. A full disk abandons the file. A failed write or sync stops the node, because the disk's
 *    content is then unknown.
 * 6. The file is synced and read back in small pieces, because the log's flushes queue behind each
 *    in the device.
 */
import { assert, unreachable } from '../../base/assert.ts';
import { type Failure, failure } from '../../base/errors.ts';
import type { DiskCompletion, DiskOperation } from '../disk.ts';
import type { FileHeader } from './file-format.ts';
import { identityOf, keepFile } from './files.ts';
import { sameFile } from './message.ts';
import { snapshotFile } from './names.ts';
import type { SnapshotsOut } from './out.ts';
import { newScan, nextRead, takeRead } from './scan.ts';
import { fail, isRenaming, type SnapshotsConfig, type SnapshotsState, submit } from './state.ts';
import type { FileWriter, Pending, TempFile } from './work.ts';

/** The result of a disk completion, for save.ts or receive.ts. */
export type TempFileResult =
  | { readonly kind: 'none' }
  | { readonly kind: 'written' }
  | { readonly kind: 'durable'; readonly header: FileHeader }
  | { readonly kind: 'abandoned'; readonly failure: Failure };

const VERIFY_READS = 256;
const NO_RESULT: TempFileResult = { kind: 'none' };

/** Starts a file in the writer. Any previous one must have been abandoned. */
export function beginTempFile(
  writer: FileWriter,
  begin: Pick<TempFile, 'index' | 'writtenBytes' | 'expected' | 'importing'>,
): void {
  assert(writer.tempFile === null, 'internal', 'two files in one writer');
  writer.tempFile = {
    ...begin,
    stage: 'clear',
    queue: [],
    queuedBytes: 0,
    writingBytes: 0,
    unsyncedBytes: 0,
    isComplete: false,
    isSynced: false,
    header: null,
    scan: null,
  };
}

export function queueBytes(tempFile: TempFile, bytes: Uint8Array): void {
  assert(!tempFile.isComplete, 'internal', 'bytes after the end');
  if (bytes.length === 0) return;
  tempFile.queue.push(bytes);
  tempFile.queuedBytes += bytes.length;
}

/** Returns false if the rename has already started. */
export function abandonTempFile(writer: FileWriter): boolean {
  if (isRenaming(writer)) return false;
  writer.tempFile = null;
  return true;
}

/** Submits the next operation, unless one is in flight. */
export function advanceWriter(state: SnapshotsState, out: SnapshotsOut, writer: FileWriter): void {
  if (writer.isBusy) return;
  const { tempFile } = writer;
  const operation = tempFile === null ? clear(writer) : nextOperation(state, writer, tempFile);
  if (operation === null) return;
  writer.isBusy = true;
  submit(state, out, operation, { kind: 'writer', writer, tempFile, operation });
}

function clear(writer: FileWriter): DiskOperation | null {
  if (!writer.mayHaveFile) return null;
  writer.mayHaveFile = false;
  return { kind: 'remove', file: writer.file };
}

function nextOperation(
  state: SnapshotsState,
  writer: FileWriter,
  tempFile: TempFile,
): DiskOperation | null {
  const { file } = writer;
  switch (tempFile.stage) {
    case 'clear':
      if (writer.mayHaveFile) return clear(writer);
      tempFile.stage = 'create';
      writer.mayHaveFile = true;
      return { kind: 'create', file, bytes: 0 };
    case 'create':
      assert(false, 'internal', 'a stage passed without its completion');
      return null;
    case 'write':
      return nextWrite(state, writer, tempFile);
    case 'seal':
      return { kind: 'write', file, offset: 0, parts: [tempFile.header!.bytes], sync: false };
    case 'sync':
      return { kind: 'sync', file };
    case 'verify':
      return nextRead(tempFile.scan!, verifyBytes(state.config, tempFile));
    case 'rename':
      return rename(state, writer, tempFile);
    case 'sync-directory':
      return { kind: 'sync-directory' };
    default:
      return unreachable(tempFile.stage);
  }
}

function nextWrite(
  state: SnapshotsState,
  writer: FileWriter,
  tempFile: TempFile,
): DiskOperation | null {
  const step = tempFile.importing?.step;
  if (step?.done === false) return step.value === 'more' ? null : step.value;
  if (tempFile.queue.length === 0) {
    if (!tempFile.isComplete) return null;
    tempFile.stage = tempFile.header === null ? 'sync' : 'seal';
    return nextOperation(state, writer, tempFile);
  }
  if (writer.kind === 'own' && !hasPiece(state.config, tempFile)) return null;
  const parts = takeParts(tempFile, state.config.writeBytesMax);
  const sync = tempFile.unsyncedBytes + tempFile.writingBytes >= state.config.unsyncedBytesMax;
  tempFile.unsyncedBytes = sync ? 0 : tempFile.unsyncedBytes + tempFile.writingBytes;
  return { kind: 'write', file: writer.file, offset: tempFile.writtenBytes, parts, sync };
}

/** Gives the import the queued bytes that it asks for. */
export function feedImport(writer: FileWriter): TempFileResult {
  const tempFile = writer.tempFile!;
  const importing = tempFile.importing!;
  if (importing.step.value !== 'more' && !importing.step.done) return NO_RESULT;
  while (importing.step.value === 'more' && tempFile.queue.length > 0) {
    const bytes = tempFile.queue.shift()!;
    tempFile.queuedBytes -= bytes.length;
    tempFile.writtenBytes += bytes.length;
    importing.step = importing.steps.next({ ticket: 0, code: 'OK', bytes, files: [] });
  }
  const { done, value: header } = importing.step;
  if (done && header === null) return mismatch(writer);
  if (done) [tempFile.header, tempFile.expected] = [header, identityOf(header!)];
  return { kind: 'written' };
}

function mismatch(writer: FileWriter, reason?: Failure): TempFileResult {
  writer.tempFile = null;
  reason ??= failure('SNAPSHOT_DAMAGED', `${writer.file} is not the expected snapshot`);
  return { kind: 'abandoned', failure: reason };
}

/** A local snapshot arrives in small slices. Collecting them saves a write and a turn for each. */
function hasPiece(config: SnapshotsConfig, { isComplete, queuedBytes }: TempFile): boolean {
  return isComplete || queuedBytes >= Math.min(config.unsyncedBytesMax, config.bufferBytesMax);
}

/** Clients wait while a piece is read and checked. A large file still takes few round trips. */
function verifyBytes(config: SnapshotsConfig, { writtenBytes }: TempFile): number {
  const pieceBytes = Math.max(config.unsyncedBytesMax, Math.ceil(writtenBytes / VERIFY_READS));
  return Math.min(pieceBytes, config.readBytesMax);
}

/** Dequeues as many parts as fit one write, and at least one. */
function takeParts(tempFile: TempFile, bytesMax: number): Uint8Array[] {
  assert(tempFile.writingBytes === 0, 'effect-order', 'two writes of one file');
  let count = 0;
  for (const part of tempFile.queue) {
    if (count > 0 && tempFile.writingBytes + part.length > bytesMax) break;
    tempFile.writingBytes += part.length;
    count++;
  }
  return tempFile.queue.splice(0, count);
}

function rename(
  state: SnapshotsState,
  writer: FileWriter,
  tempFile: TempFile,
): DiskOperation | null {
  assert(tempFile.isSynced, 'durable-quorum', 'snapshot renamed before its sync');
  const target = snapshotFile(state.config.group, tempFile.index);
  // The disk completes in any order, so a pending removal could delete the new file.
  if (state.removals.includes(target)) return null;
  // Two concurrent renames to one name would leave its content unknown.
  const other = writer === state.own ? state.incoming : state.own;
  if (other.tempFile?.index === tempFile.index && isRenaming(other)) return null;
  return { kind: 'rename', source: writer.file, target };
}

/** Handles the completion of the writer's disk operation. */
export function onWriterCompletion(
  state: SnapshotsState,
  { writer, tempFile, operation }: Extract<Pending, { readonly kind: 'writer' }>,
  completion: DiskCompletion,
): TempFileResult {
  writer.isBusy = false;
  if (isFatal(operation, completion)) {
    fail(state, `${completion.code} in ${tempFile?.stage ?? 'clear'} of ${writer.file}`);
    return NO_RESULT;
  }
  if (tempFile === null || writer.tempFile !== tempFile) return NO_RESULT;
  if (completion.code === 'ENOSPC') {
    writer.tempFile = null;
    return { kind: 'abandoned', failure: failure('DISK_FULL', `no space for ${writer.file}`) };
  }
  return nextStage(state, writer, tempFile, completion);
}

function isFatal({ kind }: DiskOperation, { code }: DiskCompletion): boolean {
  if (code === 'OK' || kind === 'read') return false;
  if (kind === 'sync' || kind === 'sync-directory') return true;
  if (kind === 'remove' && code === 'ENOENT') return false;
  return code !== 'ENOSPC';
}

function nextStage(
  state: SnapshotsState,
  writer: FileWriter,
  tempFile: TempFile,
  completion: DiskCompletion,
): TempFileResult {
  switch (tempFile.stage) {
    case 'clear':
      return NO_RESULT;
    case 'create':
      tempFile.stage = 'write';
      return NO_RESULT;
    case 'write':
      if (tempFile.importing !== null) {
        tempFile.importing.step = tempFile.importing.steps.next(completion);
        return feedImport(writer);
      }
      tempFile.writtenBytes += tempFile.writingBytes;
      tempFile.queuedBytes -= tempFile.writingBytes;
      tempFile.writingBytes = 0;
      return { kind: 'written' };
    case 'seal':
      tempFile.stage = 'sync';
      return NO_RESULT;
    case 'sync':
      beginVerify(state, writer, tempFile);
      return NO_RESULT;
    case 'verify':
      return verified(writer, tempFile, completion);
    case 'rename':
      writer.mayHaveFile = false;
      tempFile.stage = 'sync-directory';
      return NO_RESULT;
    case 'sync-directory':
      return finishTempFile(state, writer, tempFile);
    default:
      return unreachable(tempFile.stage);
  }
}

function beginVerify(state: SnapshotsState, writer: FileWriter, tempFile: TempFile): void {
  const { group } = state.config;
  tempFile.isSynced = true;
  tempFile.stage = 'verify';
  tempFile.scan = newScan(writer.file, { group, index: tempFile.index, isFresh: true });
}

function verified(
  writer: FileWriter,
  tempFile: TempFile,
  completion: DiskCompletion,
): TempFileResult {
  const scan = tempFile.scan!;
  const step = takeRead(scan, completion);
  if (step.kind === 'content' && !step.isLast) return NO_RESULT;
  const isValid = step.kind === 'content' && sameFile(identityOf(scan.header!), tempFile.expected!);
  if (isValid) {
    tempFile.stage = 'rename';
    return NO_RESULT;
  }
  return mismatch(writer, step.kind === 'failed' ? step.failure : undefined);
}

function finishTempFile(
  state: SnapshotsState,
  writer: FileWriter,
  tempFile: TempFile,
): TempFileResult {
  const { header } = tempFile.scan!;
  assert(header !== null, 'durable-quorum', 'a snapshot was not read back');
  writer.tempFile = null;
  keepFile(state, header, writer.kind === 'own' ? 'whole' : 'received');
  return { kind: 'durable', header };
}
