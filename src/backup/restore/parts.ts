/** A collection of a replica, as the parts that src/transfer writes to a cluster. */

import { attempt } from '../../base/attempt.ts';
import { formatDouble } from '../../base/double.ts';
import { I64_MAX } from '../../base/text.ts';
import { dataTypeNamed } from '../../core/apply/data-types.ts';
import { lengthOfBlocks } from '../../core/commands/cells/blocks.ts';
import { type Cells, type Collection, TYPE, viewOf } from '../../core/commands/collection.ts';
import {
  addedOf,
  deletedIdOf,
  formatId,
  Group,
  groupsOf,
  type Id,
  idIn,
  lastIdOf,
  NOBODY,
  Producers,
  UNKNOWN,
  wordsOfEntry,
} from '../../core/features/streams/public.ts';
import { scoreIn } from '../../core/features/zsets/public.ts';
import { type Digest, digestOf } from '../../transfer/follow/digests.ts';
import type {
  HashPart,
  Part,
  PendingEntry,
  StreamGroup,
  StreamPart,
} from '../../transfer/parts.ts';
import { partsOfBlocks } from '../../transfer/string-ranges.ts';
import type { Item } from '../contents.ts';

const PAGE_CELLS = 500;
const PAGE_BYTES = 128 * 1024;

const isLostCell = (cells: Cells): boolean =>
  attempt(() => [cells.key.source, cells.value.source]) === null;

/** `read` gives what is wanted of the current cell. A large cell has a page of its own. */
function* pagesOf<Cell>(
  cells: Cells,
  read: (cells: Cells) => Cell,
  skipsLost = false,
): Generator<Cell[]> {
  let page: Cell[] = [];
  let bytes = 0;
  for (let has = cells.seek(0); has; has = cells.next()) {
    if (skipsLost && isLostCell(cells)) continue;
    const size = cells.key.bytes + cells.value.bytes;
    if (page.length === PAGE_CELLS || (page.length > 0 && bytes + size > PAGE_BYTES)) {
      yield page;
      [page, bytes] = [[], 0];
    }
    page.push(read(cells));
    bytes += size;
  }
  if (page.length > 0) yield page;
}

type Elements = readonly ['hash' | 'list' | 'set' | 'zset', (cells: Cells) => Uint8Array[]];

const scoreOf = ({ value }: Cells): Buffer => Buffer.from(formatDouble(scoreIn(value)));

const ELEMENTS: Readonly<Record<number, Elements>> = {
  [TYPE.HASH]: ['hash', ({ key, value }) => [viewOf(key), viewOf(value)]],
  [TYPE.LIST]: ['list', ({ value }) => [viewOf(value)]],
  [TYPE.SET]: ['set', ({ key }) => [viewOf(key)]],
  [TYPE.ZSET]: ['zset', (cells) => [viewOf(cells.key), scoreOf(cells)]],
};

/** It leaves out the fields that have expired at `now`. */
export function* partsOf(
  collection: Collection,
  now = Number.NEGATIVE_INFINITY,
  skipsLost = false,
): Generator<Part> {
  if (collection.type.code === TYPE.LONG_STRING) return yield* partsOfBlocks(collection);
  if (collection.type.code === TYPE.STREAM) return yield* streamParts(collection, skipsLost);
  const added = dataTypeNamed(collection.type.name);
  if (added?.form === 'whole')
    return yield { type: added.shape.name, value: added.bytesOf(collection) };
  if (added !== null) {
    for (const chunk of added.chunksOf(collection)) yield { type: added.shape.name, chunk };
    return;
  }
  if (collection.expiring !== null) return yield* expiringParts(collection, now, skipsLost);
  const [type, read] = ELEMENTS[collection.type.code]!;
  for (const page of pagesOf(collection.cells, read, skipsLost))
    yield { type, elements: page.flat() };
}

/** What a copy of the key holds in memory. A sparse string counts its zeros too. */
export const heldBytesOf = ({ value, bytes }: Item): number =>
  value instanceof Uint8Array || value.type.code !== TYPE.LONG_STRING
    ? bytes
    : lengthOfBlocks(value);

/** The digest that a cluster's copy of the key has at `now`. */
export function digestOfItem({ value, expiresAt }: Item, now: number): Digest {
  const at = expiresAt === null ? null : BigInt(expiresAt);
  const expiry = at === null ? null : { at, leftMs: at - BigInt(now), readAt: performance.now() };
  return value instanceof Uint8Array
    ? { type: 'string', value: digestOf([{ type: 'string', value }]), expiry }
    : { type: value.type.name, value: digestOf(partsOf(value, now)), expiry };
}

function* expiringParts(
  { cells, expiring }: Collection,
  now: number,
  skipsLost: boolean,
): Generator<HashPart> {
  const read = ({ key, value }: Cells) => ({
    pair: [viewOf(key), viewOf(value)],
    ms: expiring!.expiresAt(key),
  });
  for (const all of pagesOf(cells, read, skipsLost)) {
    const page = all.filter(({ ms }) => ms === null || ms > now);
    const elements = page.flatMap(({ pair }) => pair);
    yield { type: 'hash', elements, expiresAt: page.map(({ ms }) => ms) };
  }
}

export function groupsIn(stream: Collection): Group[] {
  const read = ({ key }: Cells) => Group.current(stream, { ...key });
  return [...pagesOf(groupsOf(stream), read)].flat();
}

const NO_NAME = new Uint8Array(0);

type Pending = PendingEntry & { readonly number: Id };

/** RESTORE and XSETID can leave counters that XSETID refuses. They become the nearest that it takes. */
function countersOf(stream: Collection, topPendingId: Id) {
  const length = BigInt(stream.cells.count);
  const [added, deletedId, ownLastId] = [addedOf(stream), deletedIdOf(stream), lastIdOf(stream)];
  // Behind an entry, a pending one is added and removed with XDEL. The last id cannot go below that.
  const lastId = length > 0n && topPendingId > ownLastId ? topPendingId : ownLastId;
  return {
    lastId: formatId(lastId),
    entriesAdded: `${added < length ? length : added}`,
    maxDeletedId: formatId(deletedId > lastId ? lastId : deletedId),
  };
}

function idempotenceOf(stream: Collection) {
  const producers = new Producers(stream);
  const { from, to } = producers.ranksOf(null);
  const messages = Array.from({ length: to - from }, (_, n) => producers.messageAt(from + n));
  return producers.isUsed ? { idempotence: { ...producers.settings, messages } } : {};
}

function* streamParts(stream: Collection, skipsLost: boolean): Generator<StreamPart> {
  const left: Pending[] = [];
  const groups = groupsIn(stream).map((group) => readGroup(group, left));
  left.sort((a, b) => Number(b.number - a.number));
  const head = { ...countersOf(stream, left[0]?.number ?? 0n), groups, ...idempotenceOf(stream) };
  yield { type: 'stream', head, entries: [], pending: [] };
  const read = ({ key, value }: Cells) => {
    const number = idIn(key);
    return { number, id: formatId(number), fields: wordsOfEntry(value) };
  };
  for (const entries of pagesOf(stream.cells, read, skipsLost)) {
    const last = entries.at(-1)!.number;
    const pending = left.splice(left.findLastIndex(({ number }) => number > last) + 1);
    yield { type: 'stream', head: null, entries, pending };
  }
  yield { type: 'stream', head: null, entries: [], pending: left };
}

/** Adds the group's pending entries to `all`. */
function readGroup(group: Group, all: Pending[]): StreamGroup {
  const { consumers, pending, entriesRead } = group;
  const name = viewOf(group.name);
  const names = new Map<number, Uint8Array>();
  for (let { from: rank, to } = group.ranksIn(consumers); rank < to; rank++) {
    const consumer = group.consumerAt(rank);
    names.set(consumer.number, viewOf(consumer.name));
  }
  for (let { from: rank, to } = group.ranksIn(pending); rank < to; rank++) {
    pending.seek(rank);
    const { consumer, timeMs, count } = group.currentDelivery();
    const number = idIn(pending.key);
    // XCLAIM would ignore a count that has overflowed.
    const delivery = {
      deliveredAt: timeMs,
      isByCluster: true,
      deliveries: `${count < 0n ? I64_MAX : count}`,
    };
    all.push({
      number,
      id: formatId(number),
      group: name,
      consumer: names.get(consumer) ?? NO_NAME,
      ...(consumer === NOBODY ? { release: group.currentStamp } : {}),
      ...delivery,
    });
  }
  const read = entriesRead <= UNKNOWN ? null : `${entriesRead}`;
  const lastId = formatId(group.lastId);
  return { name, lastId, entriesRead: read, consumers: [...names.values()] };
}
