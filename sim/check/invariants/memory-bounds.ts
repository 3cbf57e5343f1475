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

import { ChangeLane } from '../../../src/core/engine/change-lane.ts';
import type { StoreState } from '../../../src/core/engine/state.ts';
import { BLOCK_BYTES, BLOCK_UNITS } from '../../../src/core/engine/table/blocks.ts';
import { PAGE_UNITS } from '../../../src/core/engine/table/slab.ts';
import type { Waiting } from '../../../src/node/route.ts';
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
  // Only a streamed reply shows a connection's columns, which are sized by its longest pipeline.
  'slots',
]);
/** More request columns. Fields with these names are skipped only if they hold numbers. */
const NUMBER_COLUMNS: ReadonlySet<string> = new Set(['connection', 'slot']);

/** Runs periodically, after a turn. */
export function checkCollectionSizes(node: NodeState): void {
  // Until a node serves, `recovery` holds its log.
  const holders = holdersIn(node.phase === 'serving' ? node : { ...node, recovery: null });
  const counted = countedSizes(node);
  const sizeMax = ITEMS_MAX + ITEMS_PER_CLIENT_MAX * node.connections.count;
  for (const value of holders.keys()) {
    if (sizeOf(value) <= sizeMax) continue;
    const size = counted.get(value) ?? sizeOf(value);
    if (size <= sizeMax) continue;
    const path = pathOf(value, holders);
    violate('memory-bound', `node ${node.config.id} has accumulated ${size} items in ${path}`);
  }
}

/**
 * The sizes of the collections in which only some items count.
 *
 * No client waits for an errand, so the number of clients does not bound the parked ones. Their
 * deadline does, and queue-bounds.ts checks their limit. They count as leaked once they are overdue.
 * Request columns are sized by the busiest turn, so only the objects that they still hold count.
 */
function countedSizes(node: NodeState): Map<object, number> {
  const { routes, now, requestTimeout } = node;
  const counts = ({ request, parkedAt }: Waiting): boolean =>
    !(request.requester instanceof Errand) || now - (parkedAt ?? now) > requestTimeout.patienceMs();
  const sizes = new Map<object, number>();
  for (const { routing } of routes) {
    const queues = [...routing.queues.values()];
    for (const queue of queues) sizes.set(queue, queue.filter(counts).length);
    sizes.set(routing.queues, queues.filter((queue) => queue.some(counts)).length);
  }
  const { reply, trace } = node.connections.out.requests;
  for (const column of [reply, trace]) sizes.set(column, column.filter(Boolean).length);
  return sizes;
}

/** Every object that the check reaches, with the object through which it was reached first. */
type Holders = ReadonlyMap<object, object | null>;

function holdersIn(root: object): Holders {
  const holders = new Map<object, object | null>([[root, null]]);
  const reach = (inner: unknown, holder: object): void => {
    if (typeof inner !== 'object' || inner === null || ArrayBuffer.isView(inner)) return;
    // Its columns keep the size of the busiest turn.
    if (inner instanceof ChangeLane && inner.count <= ITEMS_MAX) return;
    if (!holders.has(inner)) holders.set(inner, holder);
  };
  // The iterator of a map also visits the keys that are added meanwhile.
  for (const value of holders.keys()) {
    if (Array.isArray(value)) for (let at = 0; at < value.length; at++) reach(value[at], value);
    else if (value instanceof Map || value instanceof Set) {
      for (const inner of value.values()) reach(inner, value);
    } else {
      for (const name in value) {
        const inner = (value as Record<string, unknown>)[name];
        if (typeof inner === 'object' && !isExempt(name, inner)) reach(inner, value);
      }
    }
  }
  return holders;
}

const isExempt = (name: string, value: unknown): boolean =>
  CONTENT.has(name) ||
  (NUMBER_COLUMNS.has(name) && Array.isArray(value) && typeof value[0] === 'number');

/** An item of a map or a set has the name `*`. */
function pathOf(value: object, holders: Holders): string {
  const holder = holders.get(value) ?? null;
  if (holder === null) return '';
  const name = Object.entries(holder).find(([, inner]) => inner === value)?.[0] ?? '*';
  return `${pathOf(holder, holders)}.${name}`;
}

function sizeOf(value: object): number {
  if (Array.isArray(value)) return value.length;
  return value instanceof Map || value instanceof Set ? value.size : 0;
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
