/** Sends a peer the entries that its damaged log has lost, from memory or from this node's log. */
import { readEntryHeader } from '../../core/entry.ts';
import { CHANNEL } from '../../core/protocol/peer-frame.ts';
import { REPAIR_TYPE } from '../../core/repair/codec.ts';
import type { Member, MissingEntry } from '../../core/types.ts';
import { heldEntry } from '../../core/wal/recovery/repair.ts';
import { findGroup } from '../common.ts';
import { readFromWal } from '../entries/reads.ts';
import type { RepairView } from './view.ts';

/** Limits the entry bytes sent in response to one request. */
const ANSWER_BYTES_MAX = 4 * 1024 * 1024;

/** A request that arrives while the last one is being read is dropped. The peer repeats it. */
export function supplyPeer(node: RepairView, to: Member, wanted: readonly MissingEntry[]): void {
  const { repairing } = node.entries;
  if (repairing.has(to.id)) return;
  const onDisk: MissingEntry[] = [];
  let bytes = 0;
  for (const missing of wanted) {
    const held = heldEntry(node.wal!, missing);
    if (held === null) continue;
    if (!send(node, to, missing, held.bytes ?? inMemory(node, missing))) onDisk.push(missing);
    bytes += held.recordBytes;
    if (bytes >= ANSWER_BYTES_MAX) break;
  }
  readNext(node, to, onDisk);
}

function inMemory(node: RepairView, { group, index }: MissingEntry): Uint8Array | undefined {
  const log = findGroup(node, group)?.raft.log;
  return log?.entries[index - log.unloadedIndex - 1];
}

function readNext(node: RepairView, to: Member, wanted: MissingEntry[]): void {
  const missing = wanted.shift();
  if (missing === undefined) {
    node.entries.repairing.delete(to.id);
    return;
  }
  node.entries.repairing.add(to.id);
  const range = { group: missing.group, first: missing.index, countMax: 1, bytesMax: 0 };
  readFromWal(node, range, ([entry]) => {
    send(node, to, missing, entry);
    readNext(node, to, wanted);
  });
}

/** Returns false, and sends nothing, unless `entry` is the missing one. */
function send(
  node: RepairView,
  to: Member,
  missing: MissingEntry,
  entry: Uint8Array | undefined,
): boolean {
  if (entry === undefined) return false;
  const header = readEntryHeader(entry, 0, entry.length);
  if (header?.term !== missing.term || header.bodyCrc !== missing.bodyCrc) return false;
  const head = { channel: CHANNEL.REPAIR, type: REPAIR_TYPE.ENTRY, group: missing.group };
  node.peers!.send(to, head, [entry]);
  return true;
}
