/**
 * Gives a peer or a backup a full snapshot in place of one with stubs (core/engine/cold/export.ts).
 *
 * 1. The export is a file of its own, which nothing depends on. It is removed at a start, and when
 *    nobody has read it for a while. Its snapshot is pinned as long.
 * 2. It is abandoned before it takes the disk space that the log and the next snapshot need.
 * 3. If it meets damage, the node takes another snapshot and scrubs the file. No export begins while a value
 *    is damaged, so the node first repairs its own.
 */
import { crc32c } from '../../base/crc32c.ts';
import { ZERO_INDEX } from '../../base/units.ts';
import type { DiskOperation } from '../../core/disk.ts';
import { exportSnapshot } from '../../core/engine/cold/export.ts';
import { valueFileName } from '../../core/engine/cold/file-format.ts';
import { coldBytes, storedBytes } from '../../core/engine/totals.ts';
import { type FileHeader, makeHeader } from '../../core/snapshots/file-format.ts';
import { findFile, fullFileOf } from '../../core/snapshots/state.ts';
import type { SnapshotFile } from '../../core/snapshots/work.ts';
import type { Group } from '../group.ts';
import { pinSnapshot, stepFiles } from '../snapshots/snapshots.ts';
import { spareDiskBytes } from '../storage/disk-space.ts';
import type { Replica, Steps } from './state.ts';
import { startTask } from './tasks.ts';
import type { ValuesView } from './view.ts';

/** An export stays for so many times `valueSettleMs` after its last use. */
const KEPT_FACTOR = 2;
const RETRY_MS = 1000;
/** A read and a write are this share of a batch. */
const PIECES_PER_BATCH = 4;

/** Starts the export that a transfer or a backup waits for. One runs at a time. */
export function serveExports(node: ValuesView, group: Group, replica: Replica): void {
  const { files, saving, store } = group;
  const forPeer = files.transfers.find(
    (it) => it.isHeard && it.file?.exported === null && it.file.header!.hasStubs,
  );
  const file =
    forPeer?.file ?? (saving.exportIndex > 0 ? findFile(files, saving.exportIndex) : null);
  saving.exportIndex = ZERO_INDEX;
  if (file?.status !== 'whole' || fullFileOf(file) !== null || node.now < replica.exportAt) return;
  if ([...replica.exports].some(({ exported }) => exported === null)) return;
  if (store.slab.cold.damaged.size > 0) return;
  if (spareDiskBytes(node) < storedBytes(store) + coldBytes(store)) return;
  startTask(node, replica, keepExported(node, group, replica, file));
}

function* keepExported(
  node: ValuesView,
  group: Group,
  replica: Replica,
  file: SnapshotFile,
): Steps {
  const { files } = group;
  const name = valueFileName(group.id, ++node.values.exportCount, 'export');
  replica.exports.add(file);
  pinSnapshot(node, group, file.index, true);
  const header = yield* writeExport(node, replica, file, name);
  if (typeof header === 'string') {
    const { files: valueFiles } = group.store.slab.cold;
    for (const each of valueFiles.values()) if (each.name === header) replica.suspects.add(each);
    if (files.files.includes(file)) stepFiles(node, group, { kind: 'unexportable', file });
  } else if (header !== null) {
    stepFiles(node, group, { kind: 'exported', file, exported: { name, header } });
    // A backup pins the index, and so does each export of a file with that index.
    const isRead = (): boolean =>
      files.transfers.some((it) => it.isHeard && it.file === file) ||
      files.pins.filter((index) => index === file.index).length >
        [...replica.exports].filter(({ index }) => index === file.index).length;
    const keptMs = KEPT_FACTOR * node.config.valueSettleMs;
    // A reader keeps the export, however long the node has waited for this slice.
    for (let usedAt = node.now; ; yield 'next-slice') {
      if (isRead()) usedAt = node.now;
      else if (node.now - usedAt >= keptMs) break;
      else if (!isCurrent(replica, file) || spareDiskBytes(node) < 0) break;
    }
    stepFiles(node, group, { kind: 'exported', file, exported: null });
  }
  if (header === null || typeof header === 'string') replica.exportAt = node.now + RETRY_MS;
  yield { kind: 'remove', file: name };
  pinSnapshot(node, group, file.index, false);
  replica.exports.delete(file);
}

const isCurrent = ({ files, store }: Replica, file: SnapshotFile): boolean =>
  files.files.includes(file) && file.status === 'whole' && !store.slab.cold.isClosing;

/** Returns the export's header, the name of a damaged file, or null if the export was abandoned. */
function* writeExport(
  node: ValuesView,
  replica: Replica,
  snapshot: SnapshotFile,
  file: string,
): Steps<FileHeader | string | null> {
  const { meta, bytes: head } = snapshot.header!;
  const pieceBytes = Math.ceil(node.config.valueBatchBytes / PIECES_PER_BATCH);
  const steps = exportSnapshot({
    group: meta.group,
    file: snapshot.name,
    contentAt: head.length,
    pieceBytes,
  });
  const write = (offset: number, bytes: Uint8Array): DiskOperation =>
    // Dirty pages would pile up, and the log's flushes would queue behind them.
    ({ kind: 'write', file, offset, parts: [bytes], sync: true });
  const content = { bytes: 0, crc: 0 };
  if ((yield { kind: 'create', file, bytes: 0 }).code !== 'OK') return null;
  let step = steps.next();
  while (step.done !== true) {
    if (!isCurrent(replica, snapshot) || spareDiskBytes(node) < 0) return null;
    const { value } = step;
    if (value.kind === 'read') {
      step = steps.next((yield { ...value, fresh: true }).bytes);
      continue;
    }
    if ((yield write(head.length + content.bytes, value.bytes)).code !== 'OK') return null;
    content.bytes += value.bytes.length;
    content.crc = crc32c(value.bytes, 0, value.bytes.length, content.crc);
    step = steps.next(value.bytes);
  }
  if (step.value !== null) return step.value;
  const header = makeHeader(meta, content);
  const isWritten = (yield write(0, header.bytes)).code === 'OK';
  return isWritten && isCurrent(replica, snapshot) ? header : null;
}
