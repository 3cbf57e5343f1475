/**
 * Gives a large snapshot stubs while it arrives, so that the disk holds each value once (ADR 0129).
 *
 * 1. As much as the group's share of the memory stays in the snapshot. Later values go to new value files.
 * 2. Each batch is durable and read back before the snapshot is complete. The store is not touched.
 * 3. The files of a snapshot that is abandoned are dead, and values/garbage.ts removes them.
 */
import { concatBytes } from '../../base/bytes.ts';
import { crc32c, joinCrc32c } from '../../base/crc32c.ts';
import { Batch, mayLeave } from '../../core/engine/cold/spill.ts';
import type { ValueFile } from '../../core/engine/cold/values.ts';
import { type Block, BlockCutter } from '../../core/engine/snapshot/block-cutter.ts';
import {
  BLOCK_HEADER_BYTES,
  BLOCK_KIND,
  BlockSink,
  bodyCrcOf,
  decodeHead,
} from '../../core/engine/snapshot/format.ts';
import { copyItems, itemDatabase, putStub } from '../../core/engine/snapshot/items.ts';
import type { RecordView } from '../../core/engine/table/record.ts';
import { HEADER_BYTES_MAX, makeHeader } from '../../core/snapshots/file-format.ts';
import { identityOf } from '../../core/snapshots/files.ts';
import { type FileIdentity, sameFile } from '../../core/snapshots/message.ts';
import { newScan, takeRead } from '../../core/snapshots/scan.ts';
import type { ImportSteps } from '../../core/snapshots/work.ts';
import type { Group } from '../group.ts';
import type { SnapshotsView } from './view.ts';

/** Rule 1. */
export const keptBytesOf = ({ space, groups }: SnapshotsView): number =>
  space.memory.budgetBytes / groups.length;

export function* importSnapshot(
  node: SnapshotsView,
  { id: group, files, store }: Group,
  expected: FileIdentity,
  valueFiles: Set<number>,
): ImportSteps {
  const { coldValueBytesMin, valueFileBytes, valueBatchBytes, snapshotSizes } = node.config;
  const { writeBytesMax } = snapshotSizes;
  // The transfer waits for each sync, so batches are large. All groups may import at once.
  const batchBytes = Math.max(writeBytesMax, Math.ceil(valueBatchBytes / node.groups.length));
  const [{ file }, keptBytes, cutter] = [files.incoming, keptBytesOf(node), new BlockCutter(group)];
  const scan = newScan(file, { group, index: expected.index, isFresh: false });
  const [content, unwritten] = [{ bytes: 0, crc: 0 }, [] as Uint8Array[]];
  let [level, writtenBytes] = [0, 0];
  let appending: ValueFile | null = null;
  let batch = null as Batch | null;

  const moveOut = (item: RecordView, at: number, sink: BlockSink): boolean => {
    const database = itemDatabase(item.bytes, at);
    if (item.isCold || item.valueBytes < coldValueBytesMin) return false;
    if (!mayLeave({ level, database }, item)) return false;
    if (appending === null || appending.bytes >= valueFileBytes)
      appending = store.slab.cold.addFile();
    valueFiles.add(appending.number);
    batch ??= new Batch(appending, batchBytes + writeBytesMax);
    item.valueCrc = crc32c(item.bytes, item.valueAt, item.valueAt + item.valueBytes);
    putStub(sink, item, at, batch.put(database, item));
    return true;
  };

  /** Returns the block as the snapshot keeps it, or null if it is malformed. */
  const imported = ({ kind, number, bytes, at, end }: Block): Uint8Array | null => {
    if (content.bytes + end - at <= keptBytes) return bytes.subarray(at - BLOCK_HEADER_BYTES, end);
    const sink = new BlockSink(kind);
    return copyItems(bytes.subarray(at, end), sink, moveOut) ? sink.seal(group, number) : null;
  };

  let input = yield 'more';
  while (input.bytes.length < Math.min(HEADER_BYTES_MAX, expected.fileBytes))
    input = { ...input, bytes: concatBytes([input.bytes, (yield 'more').bytes]) };
  for (; ; input = yield 'more') {
    const step = takeRead(scan, input);
    if (step.kind === 'failed' || !sameFile(identityOf(scan.header!), expected)) return null;
    for (const arrived of cutter.cut(step.content)) {
      const { kind, bodyCrc, bytes, at, end } = arrived;
      if (crc32c(bytes, at, end) !== bodyCrc) return null;
      if (kind === BLOCK_KIND.HEAD)
        level = decodeHead(bytes, at, end, group)?.settings.featureLevel ?? 0;
      const block = imported(arrived);
      if (block === null) return null;
      unwritten.push(block);
      content.bytes += block.length;
      const before = crc32c(block, 0, BLOCK_HEADER_BYTES, content.crc);
      content.crc = joinCrc32c(before, bodyCrcOf(block), block.length - BLOCK_HEADER_BYTES);
    }
    if (cutter.fault !== null) return null;
    if (batch !== null && (step.isLast || batch.bytes >= batchBytes)) {
      if (!(yield* batch.write())) return null;
      batch = null;
    }
    if (step.isLast || content.bytes - writtenBytes >= writeBytesMax) {
      const offset = scan.header!.bytes.length + writtenBytes;
      yield { kind: 'write', file, offset, parts: [concatBytes(unwritten.splice(0))], sync: true };
      writtenBytes = content.bytes;
    }
    if (step.isLast) return makeHeader(scan.header!.meta, content, valueFiles.size > 0);
  }
}
