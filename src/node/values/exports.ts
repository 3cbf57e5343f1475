/**
 * Gives a peer or a backup a full snapshot in place of one with stubs (core/engine/cold/export.ts).
 *
 * 1. An export is only a plan in memory. Each reader makes the blocks that it is about to send.
 * 2. It keeps its snapshot, and so the value files, until nobody has read it for a while.
 * 3. If a reader meets damage, the node takes another snapshot and scrubs the file. No export begins
 *    while a value is damaged, so the node first repairs its own.
 */
import { concatBytes } from '../../base/bytes.ts';
import { crc32c, joinCrc32c } from '../../base/crc32c.ts';
import { countWhile } from '../../base/lists.ts';
import { ZERO_INDEX } from '../../base/units.ts';
import { makeBlock, type PlannedBlock, planExport } from '../../core/engine/cold/export.ts';
import { BLOCK_HEADER_BYTES, putBlockHeader } from '../../core/engine/snapshot/format.ts';
import { makeHeader } from '../../core/snapshots/file-format.ts';
import { findFile, fullFileOf } from '../../core/snapshots/state.ts';
import type { FullFile, Piece, SnapshotFile } from '../../core/snapshots/work.ts';
import type { Group } from '../group.ts';
import { stepFiles } from '../snapshots/snapshots.ts';
import type { Replica, Steps } from './state.ts';
import { startTask } from './tasks.ts';
import type { ValuesView } from './view.ts';

/** An export stays for so many times `valueSettleMs` after its last use. */
const KEPT_FACTOR = 2;
const RETRY_MS = 1000;
/** A read is this share of a batch. */
const READS_PER_BATCH = 8;
const BLOCKS_PER_TURN = 8;

/** Starts the export that a transfer or a backup waits for. One is planned at a time. */
export function serveExports(node: ValuesView, group: Group, replica: Replica): void {
  const { files, saving, store } = group;
  const forPeer = files.transfers.find((it) => it.isHeard && it.file && !fullFileOf(it.file));
  const file = forPeer?.file ?? findFile(files, saving.exportIndex);
  saving.exportIndex = ZERO_INDEX;
  if (file?.status !== 'whole' || fullFileOf(file) !== null || node.now < replica.exportAt) return;
  if (files.files.some(({ exported }) => exported === 'planning')) return;
  if (store.slab.cold.damaged.size > 0) return;
  startTask(node, replica, keepExported(node, group, replica, file));
}

function* keepExported(
  node: ValuesView,
  group: Group,
  replica: Replica,
  file: SnapshotFile,
): Steps {
  const { files, store } = group;
  const isCurrent = (): boolean =>
    files.files.includes(file) && file.status === 'whole' && !store.slab.cold.isClosing;
  const isRead = (): boolean =>
    files.pins.includes(file.index) || files.transfers.some((it) => it.isHeard && it.file === file);
  let isDamaged = false;
  const onDamage = (name: string): void => {
    for (const each of store.slab.cold.files.values())
      if (each.name === name) replica.suspects.add(each);
    replica.exportAt = node.now + RETRY_MS;
    isDamaged = true;
  };
  stepFiles(node, group, { kind: 'exported', file, exported: 'planning' });
  const exported = yield* plan(node, file, isCurrent, onDamage);
  if (exported !== null) stepFiles(node, group, { kind: 'exported', file, exported });
  // A reader keeps the export, however long the node has waited for this slice.
  for (let usedAt = node.now; !isDamaged && isCurrent(); yield 'next-slice') {
    if (isRead()) usedAt = node.now;
    else if (node.now - usedAt >= KEPT_FACTOR * node.config.valueSettleMs) break;
  }
  if (isDamaged && isCurrent()) stepFiles(node, group, { kind: 'unexportable', file });
  stepFiles(node, group, { kind: 'exported', file, exported: null });
}

/** Null: the snapshot is damaged or no longer current. */
function* plan(
  { config }: ValuesView,
  { name, header: own }: SnapshotFile,
  isCurrent: () => boolean,
  onDamage: (file: string) => void,
): Steps<FullFile | null> {
  const length = Math.ceil(config.valueBatchBytes / READS_PER_BATCH);
  const steps = planExport(own!.meta.group, { file: name, offset: own!.bytes.length, length });
  const blocks: { readonly block: PlannedBlock; readonly at: number }[] = [];
  const content = { bytes: 0, crc: 0 };
  const head = new Uint8Array(BLOCK_HEADER_BYTES);
  let step = steps.next();
  while (step.done !== true && isCurrent()) {
    if (step.value.kind === 'read') {
      step = steps.next((yield { ...step.value, fresh: false }).bytes);
      continue;
    }
    const { block } = step.value;
    blocks.push({ block, at: content.bytes });
    putBlockHeader(head, block);
    const before = crc32c(head, 0, head.length, content.crc);
    content.crc = joinCrc32c(before, block.bodyCrc, block.bodyBytes);
    content.bytes += head.length + block.bodyBytes;
    if (block.items !== null && blocks.length % BLOCKS_PER_TURN === 0) yield 'next-turn';
    step = steps.next();
  }
  if (step.value === false) onDamage(name);
  if (step.value !== true) return null;
  const header = makeHeader(own!.meta, content);
  const pieceAt = (offset: number): Piece => {
    const wanted = offset - header.bytes.length;
    const count = countWhile(blocks.length, (n) => blocks[n]!.at <= wanted);
    const { block, at } = blocks[Math.max(0, count - 1)]!;
    const make = (read: Uint8Array): Uint8Array | null => {
      const bytes = makeBlock(block, read);
      if (bytes === null) onDamage(block.source.file);
      if (bytes === null || wanted >= 0) return bytes?.subarray(wanted - at) ?? null;
      return concatBytes([header.bytes.subarray(offset), bytes]);
    };
    return { source: block.source, make };
  };
  return { header, pieceAt };
}
