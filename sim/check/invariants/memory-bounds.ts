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

import { BLOCK_BYTES, BLOCK_UNITS } from '../../../src/core/store/blocks.ts';
import { PAGE_UNITS } from '../../../src/core/store/slab.ts';
import type { StoreState } from '../../../src/core/store/state.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { violate } from '../online/violate.ts';

const PILE_MAX = 400;
/** What a client asks for at once, and more. */
const PILE_PER_CLIENT_MAX = 24;

const CONTENT: ReadonlySet<string> = new Set([
  ...['config', 'ports', 'log', 'store', 'wal', 'files'],
  // Of the log's outbox, until it is used again: what was read, and what one flush writes.
  ...['recovered', 'parts'],
  // A column of requests, as long as the busiest turn was.
  'error',
]);
/** So are these, while they hold numbers; whatever else is called so is looked at. */
const NUMBER_COLUMNS: ReadonlySet<string> = new Set(['connection', 'owner', 'slot']);

interface Pile {
  readonly path: string;
  readonly size: number;
}

/** At the end of a turn, now and then. */
export function checkPiles(node: NodeState): void {
  // Until a node serves, what it has recovered is its log.
  const { path, size } = largestPile(node.phase === 'serving' ? node : { ...node, recovery: null });
  if (size <= PILE_MAX + PILE_PER_CLIENT_MAX * node.connections.count) return;
  violate('memory-bound', `node ${node.config.id} has gathered ${size} things in ${path}`);
}

function largestPile(node: object): Pile {
  const seen = new Set<object>();
  let largest: Pile = { path: '', size: 0 };
  const open: { readonly value: object; readonly path: string }[] = [{ value: node, path: '' }];
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    const { value, path } = next;
    if (seen.has(value) || ArrayBuffer.isView(value)) continue;
    seen.add(value);
    const size = sizeOf(value);
    if (size > largest.size) largest = { path, size };
    for (const [name, inner] of partsOf(value)) {
      if (typeof inner !== 'object' || inner === null || CONTENT.has(name)) continue;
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

/** Entries share a buffer, of which up to half was something else. */
const KEPT_SHARE_MAX = 3;
/** Of these most may have been compacted, or known before: what is sent again brings little that is new. */
const RARE_BUFFERS = 3;
const KEPT_IN_VAIN_MAX = 64 * 1024;

/** At the end of a turn, now and then. */
export function checkViews({ config, groups }: NodeState): void {
  for (const { raft } of groups) {
    const inVain = bytesInVain(raft.log.entries);
    if (inVain.length <= RARE_BUFFERS) continue;
    inVain.sort((left, right) => right - left);
    const bytes = inVain.slice(RARE_BUFFERS).reduce((sum, more) => sum + more, 0);
    if (bytes <= KEPT_IN_VAIN_MAX) continue;
    violate('memory-bound', `node ${config.id}: its entries keep ${bytes} bytes of something else`);
  }
}

/** When a node begins to serve: nobody has sent it anything yet, and what it read is not needed any more. */
export function checkRecovered({ config, groups }: NodeState): void {
  for (const { raft } of groups) {
    const bytes = bytesInVain(raft.log.entries).reduce((sum, more) => sum + more, 0);
    if (bytes === 0) continue;
    violate('memory-bound', `node ${config.id} keeps ${bytes} bytes of what it read its log from`);
  }
}

/** Of each buffer that entries are views of. */
function bytesInVain(entries: readonly Uint8Array[]): number[] {
  const usedBytes = new Map<ArrayBufferLike, number>();
  for (const { buffer, length } of entries) {
    usedBytes.set(buffer, (usedBytes.get(buffer) ?? 0) + length);
  }
  return [...usedBytes].map(([{ byteLength }, used]) =>
    Math.max(0, byteLength - KEPT_SHARE_MAX * used),
  );
}

/** Small ones, of which a page holds many; larger ones; and some that have blocks of their own. */
const SIZES = [20, 100, 700, 7 * BLOCK_UNITS, 8 * BLOCK_UNITS, 6 * BLOCK_UNITS];
const PAGES = 3;

export function checkGivenBack({ slab, config }: StoreState): void {
  const { heldBytes, blocks } = slab;
  const takenBlocks = (): number => blocks.reservedBytes / BLOCK_BYTES - blocks.freeBlocks;
  const before = takenBlocks();
  for (const units of SIZES) {
    const count = Math.ceil((PAGES * PAGE_UNITS) / units);
    const addresses = Array.from({ length: count }, () => slab.take(units));
    for (const address of addresses) slab.give(address);
  }
  slab.check();
  if (slab.heldBytes === heldBytes && takenBlocks() === before) return;
  const message = `group ${config.group} held ${heldBytes} bytes, and holds ${slab.heldBytes}`;
  violate('memory-bound', `${message} when all that came is gone`);
}
