/**
 * memory-bound: a node leaks no memory.
 *
 * 1. No collection grows with uptime, in any role. The log, the store and the files have their own
 *    bounds.
 * 2. Log entries retain little more than their own size. An entry is a view, so it keeps its whole
 *    buffer alive, such as a frame or a segment.
 * 3. Freed store memory can be reused for records of any size. At the end of a run the check
 *    allocates and frees records of several sizes.
 */

import { ChangeLane } from '../../../src/core/store/change-lane.ts';
import type { StoreState } from '../../../src/core/store/state.ts';
import { BLOCK_BYTES, BLOCK_UNITS } from '../../../src/core/store/table/blocks.ts';
import { PAGE_UNITS } from '../../../src/core/store/table/slab.ts';
import type { Parked } from '../../../src/node/group.ts';
import { Errand } from '../../../src/node/spreading/spread.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { violate } from '../online/violate.ts';

const ITEMS_MAX = 400;
/** More than the requests that one client has open. */
const ITEMS_PER_CLIENT_MAX = 24;

const CONTENT: ReadonlySet<string> = new Set([
  ...['config', 'ports', 'log', 'store', 'wal', 'files'],
  // The WAL's outbox keeps the recovered data and the last flush until it is reused.
  ...['recovered', 'parts'],
  // Entries that were read back have a limit in bytes (entry-memory.ts).
  'ahead',
  // Request columns, sized by the busiest turn.
  ...['error', 'requester'],
]);
/** More request columns. Fields with these names are skipped only if they hold numbers. */
const NUMBER_COLUMNS: ReadonlySet<string> = new Set(['connection', 'slot']);
/** Request columns, sized by the busiest turn. Only the objects that they still hold count. */
const OBJECT_COLUMN = /^\.connections\.out\.requests\.(reply|trace)$/;

interface Collection {
  readonly path: string;
  readonly size: number;
}

/** Runs periodically, after a turn. */
export function checkCollectionSizes(node: NodeState): void {
  // Until a node serves, `recovery` holds its log.
  const { path, size } = largestCollection(
    node.phase === 'serving' ? node : { ...node, recovery: null },
    parkedCounts(node),
  );
  if (size <= ITEMS_MAX + ITEMS_PER_CLIENT_MAX * node.connections.count) return;
  violate('memory-bound', `node ${node.config.id} has accumulated ${size} items in ${path}`);
}

/**
 * No client waits for an errand, so the number of clients does not bound the parked ones. Their
 * deadline does, and queue-bounds.ts checks their limit. They count as leaked once they are overdue.
 */
function parkedCounts({ routes, now, requestTimeout }: NodeState): Map<object, number> {
  const counts = ({ requester, since }: Parked): boolean =>
    !(requester instanceof Errand) || now - since > requestTimeout.patienceMs();
  return new Map(routes.map(({ routing: { parked } }) => [parked, parked.filter(counts).length]));
}

function largestCollection(node: object, counted: ReadonlyMap<object, number>): Collection {
  const seen = new Set<object>();
  let largest: Collection = { path: '', size: 0 };
  const open: { readonly value: object; readonly path: string }[] = [{ value: node, path: '' }];
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    const { value, path } = next;
    if (seen.has(value) || ArrayBuffer.isView(value)) continue;
    seen.add(value);
    const size =
      counted.get(value) ??
      sizeOf(OBJECT_COLUMN.test(path) ? (value as unknown[]).filter(Boolean) : value);
    if (size > largest.size) largest = { path, size };
    for (const [name, inner] of partsOf(value)) {
      if (typeof inner !== 'object' || inner === null || CONTENT.has(name)) continue;
      // Its columns keep the size of the busiest turn.
      if (inner instanceof ChangeLane && inner.count <= ITEMS_MAX) continue;
      if (NUMBER_COLUMNS.has(name) && Array.isArray(inner) && typeof inner[0] === 'number')
        continue;
      open.push({ value: inner, path: `${path}.${name}` });
    }
  }
  return largest;
}

function sizeOf(value: object): number {
  if (Array.isArray(value)) return value.length;
  return value instanceof Map || value instanceof Set ? value.size : 0;
}

function partsOf(value: object): Iterable<[string, unknown]> {
  if (value instanceof Map) return [...value.values()].map((inner) => ['*', inner]);
  if (value instanceof Set) return [...value].map((inner) => ['*', inner]);
  return Object.entries(value);
}

/** Entries share a buffer, and up to half of it may be other data. */
const KEPT_SHARE_MAX = 3;
/** This many buffers may be mostly unused, after compaction or a retransmission. */
const RARE_BUFFERS = 3;
const WASTED_BYTES_MAX = 64 * 1024;

/** Runs periodically, after a turn. */
export function checkRetainedBuffers({ config, groups }: NodeState): void {
  for (const { raft } of groups) {
    const wasted = wastedBytes(raft.log.entries);
    if (wasted.length <= RARE_BUFFERS) continue;
    wasted.sort((left, right) => right - left);
    const bytes = wasted.slice(RARE_BUFFERS).reduce((sum, more) => sum + more, 0);
    if (bytes <= WASTED_BYTES_MAX) continue;
    violate('memory-bound', `node ${config.id}: its entries retain ${bytes} unused bytes`);
  }
}

/** Runs when a node starts serving. All its entries then come from recovery. */
export function checkRecoveryBuffersFreed({ config, groups }: NodeState): void {
  for (const { raft } of groups) {
    const { entries, controlEntries } = raft.log;
    const bytes = wastedBytes([...entries, ...controlEntries]).reduce((sum, more) => sum + more, 0);
    if (bytes === 0) continue;
    violate('memory-bound', `node ${config.id} retains ${bytes} bytes of recovery buffers`);
  }
}

/** The bytes above the allowance in each buffer that the entries retain. */
function wastedBytes(entries: readonly Uint8Array[]): number[] {
  const usedBytes = new Map<ArrayBufferLike, number>();
  for (const { buffer, length } of entries) {
    usedBytes.set(buffer, (usedBytes.get(buffer) ?? 0) + length);
  }
  return [...usedBytes].map(([{ byteLength }, used]) =>
    Math.max(0, byteLength - KEPT_SHARE_MAX * used),
  );
}

/** Small records that share a page, larger ones, and some that need their own blocks. */
const SIZES = [20, 100, 700, 7 * BLOCK_UNITS, 8 * BLOCK_UNITS, 6 * BLOCK_UNITS];
const PAGES = 3;

export function checkSlabReuse({ slab, config }: StoreState): void {
  const { heldBytes, blocks } = slab;
  const takenBlocks = (): number => blocks.reservedBytes / BLOCK_BYTES - blocks.freeBlocks;
  const before = takenBlocks();
  for (const units of SIZES) {
    const count = Math.ceil((PAGES * PAGE_UNITS) / units);
    const addresses = Array.from({ length: count }, () => slab.allocate(units));
    for (const address of addresses) slab.free(address);
  }
  slab.check();
  if (slab.heldBytes === heldBytes && takenBlocks() === before) return;
  const message = `group ${config.group} held ${heldBytes} bytes, and holds ${slab.heldBytes}`;
  violate('memory-bound', `${message} after freeing all new records`);
}
