/** The reads that compare a cluster's key with a backup's. Each has a bounded size. */
import {
  type Cells,
  type Collection,
  TYPE,
  viewOf,
} from '../../core/commands/collections/collection.ts';
import { formatId, formatIdIn } from '../../core/commands/streams/ids.ts';
import { wordsOfEntry } from '../../core/commands/streams/stream.ts';
import { scoreIn } from '../../core/commands/zsets/scores.ts';
import type { Item } from '../contents.ts';
import { groupsIn, pagesOf } from './parts.ts';
import type { Words } from './target.ts';

/** A command that reads, and its reply if the key is as in the backup. */
export interface Probe {
  readonly words: Words;
  /** As the client's raw replies, with Uint8Array for Buffer. */
  readonly reply: unknown;
  /** The part of the reply to compare. */
  readonly part?: (reply: unknown) => unknown;
  /** It also holds in a cluster whose feature level lacks the command. */
  readonly isOptional?: boolean;
}

const LENGTHS = ['', '', 'LLEN', 'SCARD', 'ZCARD', 'XLEN'];

/** For a key of the right type. */
export function* probesOf({ key, value }: Item): Generator<Probe> {
  if (value instanceof Uint8Array) return yield { words: ['GET', key], reply: value };
  const { cells, type } = value;
  if (type.code === TYPE.HASH) return yield* hashProbes(value, key);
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
    if (type.code === TYPE.ZSET) yield { words: ['ZMSCORE', key, ...names], reply: scores() };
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

/** Fields that have expired since the backup must be gone. */
function* hashProbes({ cells, expiring }: Collection, key: Uint8Array): Generator<Probe> {
  const now = Date.now();
  const read = (cell: Cells) => ({
    name: viewOf(cell.key),
    value: viewOf(cell.value),
    expiresAt: expiring?.expiresAt(cell.key) ?? null,
  });
  let count = 0;
  for (const page of pagesOf(cells, read)) {
    const fields = page.filter(({ expiresAt }) => expiresAt === null || expiresAt > now);
    if (fields.length === 0) continue;
    count += fields.length;
    const names = fields.map(({ name }) => name);
    yield { words: ['HMGET', key, ...names], reply: fields.map(({ value }) => value) };
    yield {
      words: ['HPEXPIRETIME', key, 'FIELDS', names.length, ...names],
      reply: fields.map(({ expiresAt }) => BigInt(expiresAt ?? -1)),
      isOptional: expiring === null,
    };
  }
  yield { words: ['HLEN', key], reply: BigInt(count) };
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
