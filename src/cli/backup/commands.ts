/**
 * The commands that write a key of any type, and those that compare one with a backup's.
 *
 * They are ordinary commands, so a cluster checks them like any client's. Each has a bounded size.
 */
import { formatDouble } from '../../base/double.ts';
import { type Cells, type Collection, TYPE, viewOf } from '../../core/commands/collection.ts';
import { Group, groupsOf, UNKNOWN } from '../../core/commands/streams/groups.ts';
import { formatId, formatIdIn, type Id, idIn } from '../../core/commands/streams/ids.ts';
import {
  addedOf,
  deletedIdOf,
  entryKey,
  firstIdOf,
  lastIdOf,
  wordsOfEntry,
} from '../../core/commands/streams/stream.ts';
import { scoreIn } from '../../core/commands/zsets/scores.ts';
import type { Item } from './contents.ts';

export type Words = readonly (string | number | bigint | Uint8Array)[];

const PAGE_CELLS = 512;
const PAGE_BYTES = 128 * 1024;

export const sizeOf = (words: Words): number =>
  words.reduce<number>((sum, word) => sum + (typeof word === 'object' ? word.length : 20) + 4, 8);

/** `read` gives the words of the current cell. A large cell has a page of its own. */
function* pagesOf<Cell>(cells: Cells, read: (cells: Cells) => Cell): Generator<Cell[]> {
  let page: Cell[] = [];
  let bytes = 0;
  for (let has = cells.seek(0); has; has = cells.next()) {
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

const ADDING: Readonly<Record<number, readonly [string, (cells: Cells) => Words]>> = {
  [TYPE.HASH]: ['HSET', ({ key, value }) => [viewOf(key), viewOf(value)]],
  [TYPE.LIST]: ['RPUSH', ({ value }) => [viewOf(value)]],
  [TYPE.SET]: ['SADD', ({ key }) => [viewOf(key)]],
  [TYPE.ZSET]: ['ZADD', ({ key, value }) => [formatDouble(scoreIn(value)), viewOf(key)]],
};

/** They build the collection in `key`, which must be missing. */
export function* buildingCommands(collection: Collection, key: Uint8Array): Generator<Words> {
  if (collection.type.code === TYPE.STREAM) return yield* streamCommands(collection, key);
  const [name, read] = ADDING[collection.type.code]!;
  for (const page of pagesOf(collection.cells, read)) yield [name, key, ...page.flat()];
}

export function* commandsOf({ key, value, expiresAt }: Item): Generator<Words> {
  if (value instanceof Uint8Array) {
    yield expiresAt === null ? ['SET', key, value] : ['SET', key, value, 'PXAT', expiresAt];
    return;
  }
  yield* buildingCommands(value, key);
  if (expiresAt !== null) yield ['PEXPIREAT', key, expiresAt];
}

function groupsIn(stream: Collection): Group[] {
  const read = ({ key }: Cells) => Group.current(stream, { ...key });
  return [...pagesOf(groupsOf(stream), read)].flat();
}

/** A pending entry may have been removed. XCLAIM needs it, so it is added, and removed again. */
function* streamCommands(stream: Collection, key: Uint8Array): Generator<Words> {
  const entries = stream.cells;
  const removed = removedPending(stream);
  if (entries.count + removed.length === 0) yield ['XADD', key, 'MAXLEN', 0, '0-1', '', ''];
  let next = 0;
  for (let has = entries.seek(0); has || next < removed.length; ) {
    if (next < removed.length && (!has || removed[next]! < idIn(entries.key))) {
      yield ['XADD', key, formatId(removed[next++]!), '', ''];
    } else {
      yield ['XADD', key, formatIdIn(entries.key), ...wordsOfEntry(entries.value)];
      has = entries.next();
    }
  }
  for (const group of groupsIn(stream)) yield* groupCommands(group, key);
  // Unlike XDEL, trimming leaves the greatest deleted id as it is.
  const first = firstIdOf(stream);
  if (removed.length > 0)
    yield ['XTRIM', key, ...(first > 0n ? ['MINID', formatId(first)] : ['MAXLEN', 0])];
  for (const id of removed) if (first > 0n && id > first) yield ['XDEL', key, formatId(id)];
  const counters = ['ENTRIESADDED', addedOf(stream), 'MAXDELETEDID', formatId(deletedIdOf(stream))];
  yield ['XSETID', key, formatId(lastIdOf(stream)), ...counters];
}

function removedPending({ cells, sequences }: Collection): Id[] {
  const pending = sequences[3]!;
  const ids = new Set<Id>();
  for (let has = pending.seek(0); has; has = pending.next()) {
    const id = idIn(pending.key);
    if (!cells.find(entryKey(id))) ids.add(id);
  }
  return [...ids].sort((left, right) => (left < right ? -1 : 1));
}

function* groupCommands(group: Group, key: Uint8Array): Generator<Words> {
  const { consumers, pending, entriesRead } = group;
  const name = viewOf(group.name);
  const read = entriesRead === UNKNOWN ? [] : ['ENTRIESREAD', entriesRead];
  yield ['XGROUP', 'CREATE', key, name, formatId(group.lastId), ...read];
  const names = new Map<number, Uint8Array>();
  for (let { from: rank, to } = group.ranksIn(consumers); rank < to; rank++) {
    const consumer = group.consumerAt(rank);
    names.set(consumer.number, viewOf(consumer.name));
    yield ['XGROUP', 'CREATECONSUMER', key, name, viewOf(consumer.name)];
  }
  for (let { from: rank, to } = group.ranksIn(pending); rank < to; rank++) {
    pending.seek(rank);
    const { consumer, timeMs, count } = group.currentDelivery();
    const options = ['TIME', timeMs, 'RETRYCOUNT', count, 'FORCE', 'JUSTID'];
    yield ['XCLAIM', key, name, names.get(consumer)!, 0, formatIdIn(pending.key), ...options];
  }
}

/** A command that reads, and its reply if the key is as in the backup. */
export interface Probe {
  readonly words: Words;
  /** As the client's raw replies, with Uint8Array for Buffer. */
  readonly reply: unknown;
  /** The part of the reply to compare. */
  readonly part?: (reply: unknown) => unknown;
}

const LENGTHS = ['', 'HLEN', 'LLEN', 'SCARD', 'ZCARD', 'XLEN'];

/** For a key of the right type. */
export function* probesOf({ key, value }: Item): Generator<Probe> {
  if (value instanceof Uint8Array) return yield { words: ['GET', key], reply: value };
  const { cells, type } = value;
  yield { words: [LENGTHS[type.code]!, key], reply: BigInt(cells.count) };
  let rank = 0;
  for (const page of pagesOf(cells, (cell) => ({
    key: { ...cell.key },
    value: { ...cell.value },
  }))) {
    const names = page.map((cell) => viewOf(cell.key));
    const values = page.map((cell) => viewOf(cell.value));
    const scores = () => page.map((cell) => scoreIn(cell.value));
    const ids = () => page.map((cell) => Buffer.from(formatIdIn(cell.key)));
    if (type.code === TYPE.HASH) yield { words: ['HMGET', key, ...names], reply: values };
    else if (type.code === TYPE.ZSET) yield { words: ['ZMSCORE', key, ...names], reply: scores() };
    else if (type.code === TYPE.SET) {
      yield { words: ['SMISMEMBER', key, ...names], reply: names.map(() => 1n) };
    } else if (type.code === TYPE.LIST) {
      yield { words: ['LRANGE', key, rank, rank + page.length - 1], reply: values };
    } else {
      const reply = ids().map((id, at) => [id, wordsOfEntry(page[at]!.value)]);
      yield { words: ['XRANGE', key, reply[0]![0] as Buffer, '+', 'COUNT', page.length], reply };
    }
    rank += page.length;
  }
  if (type.code === TYPE.STREAM) yield groupsProbe(value, key);
}

/** Groups count as equal if they have the same position and number of pending entries. */
function groupsProbe(stream: Collection, key: Uint8Array): Probe {
  const reply = groupsIn(stream).map((group) => {
    const { from, to } = group.ranksIn(group.pending);
    return [viewOf(group.name), BigInt(to - from), Buffer.from(formatId(group.lastId))];
  });
  const fieldsOf = (group: Map<Buffer, unknown>): unknown[] => {
    const fields = new Map([...group].map(([name, value]) => [`${name}`, value]));
    return ['name', 'pending', 'last-delivered-id'].map((name) => fields.get(name));
  };
  const part = (groups: unknown) => (Array.isArray(groups) ? groups.map(fieldsOf) : groups);
  return { words: ['XINFO', 'GROUPS', key], reply, part };
}

export function isSameReply(left: unknown, right: unknown): boolean {
  if (left instanceof Uint8Array && right instanceof Uint8Array) {
    return Buffer.compare(left, right) === 0;
  }
  if (!Array.isArray(left) || !Array.isArray(right)) return left === right;
  return left.length === right.length && left.every((item, at) => isSameReply(item, right[at]));
}
