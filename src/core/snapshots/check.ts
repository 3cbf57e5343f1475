/** Invariants of one group's snapshot files and transfers. */
import { assert } from '../../base/assert.ts';
import { isBeingRead } from './files.ts';
import { headerOf } from './send.ts';
import type { SnapshotsState } from './state.ts';
import type { FileWriter, TempFile, Transfer } from './work.ts';

export function checkSnapshots(state: SnapshotsState): void {
  checkFiles(state);
  checkWriter(state, state.own);
  checkWriter(state, state.incoming);
  checkPending(state);
  const busy = state.transfers.filter(({ file }) => file !== null);
  assert(busy.length <= state.config.sendsMax, 'queue-bound', 'too many receivers at once');
  for (const transfer of busy) checkTransfer(state, transfer);
  const isSaveMade = state.own.tempFile === null || state.save !== null;
  assert(isSaveMade, 'internal', 'temporary file without a save');
  const { receiving } = state;
  const isArriving = receiving?.phase === 'arriving';
  const hasTempFile = state.incoming.tempFile !== null;
  assert(
    isArriving === hasTempFile || state.phase === 'failed',
    'internal',
    'receive without file',
  );
}

function checkFiles(state: SnapshotsState): void {
  let before = 0;
  for (const file of state.files) {
    assert(file.index > before, 'index-order', 'snapshot files out of order');
    before = file.index;
    const isVerified = file.header !== null || file.status === 'found';
    assert(isVerified || file.status === 'damaged', 'durable-quorum', 'an unverified file');
    if (file.header !== null) {
      assert(file.header.meta.index === file.index, 'index-order', 'a file under a wrong name');
    }
  }
  const { releasedIndex } = state;
  const isCovered = releasedIndex === 0 || state.files.some(({ index }) => index >= releasedIndex);
  assert(isCovered, 'durable-quorum', 'the snapshot that a mark names is gone');
  const isKept = state.files.some(
    (file) => file.index < releasedIndex && !isBeingRead(state, file),
  );
  assert(!isKept || state.phase !== 'open', 'memory-bound', 'a released snapshot was kept');
}

function checkWriter(state: SnapshotsState, writer: FileWriter): void {
  const { tempFile } = writer;
  if (tempFile === null) return;
  let queued = tempFile.writingBytes;
  let largest = tempFile.writingBytes;
  for (const part of tempFile.queue) {
    queued += part.length;
    largest = Math.max(largest, part.length);
  }
  assert(queued === tempFile.queuedBytes, 'queue-bound', 'miscounted bytes of a snapshot');
  const bound = state.config.bufferBytesMax + largest;
  assert(queued <= bound, 'queue-bound', 'too much of a snapshot waits for the disk');
  assert(tempFile.isSynced === isPastSync(tempFile), 'durable-quorum', 'stage and sync disagree');
}

function isPastSync({ stage }: TempFile): boolean {
  return stage === 'verify' || stage === 'rename' || stage === 'sync-directory';
}

function checkPending(state: SnapshotsState): void {
  const count = { writer: 0, load: 0, send: 0, list: 0, removal: 0 };
  for (const pending of state.pending.values()) count[pending.kind]++;
  if (state.phase === 'failed') return;
  const busyWriters = Number(state.own.isBusy) + Number(state.incoming.isBusy);
  assert(count.writer === busyWriters, 'effect-order', 'a writer has two operations in flight');
  assert(count.removal === state.removals.length, 'effect-order', 'miscounted removals');
}

function checkTransfer(state: SnapshotsState, transfer: Transfer): void {
  const { ackedBytes, sentBytes, verifiedBytes } = transfer;
  const file = transfer.file!;
  assert(state.files.includes(file), 'availability', 'a file was removed during its transfer');
  const fileBytes = headerOf(transfer)?.fileBytes ?? 0;
  assert(ackedBytes <= sentBytes, 'monotonic', 'acknowledged before it was sent');
  assert(sentBytes <= fileBytes, 'monotonic', 'sent beyond the end');
  assert(verifiedBytes <= fileBytes, 'monotonic', 'verified beyond the end');
  const isWindowed = sentBytes - ackedBytes <= state.config.windowBytesMax;
  assert(isWindowed, 'queue-bound', 'bytes in flight exceed the window');
}
