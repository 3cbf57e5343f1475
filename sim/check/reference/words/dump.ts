/**
 * DUMP and RESTORE. They share the codec with the real store, whose own tests compare it with real
 * servers. What is checked here is the way between a payload's parts and a key.
 */

import { complete } from '../../../../src/core/budget/job.ts';
import { UNMETERED } from '../../../../src/core/budget/meter.ts';
import { SINCE } from '../../../../src/core/capabilities.ts';
import { latin1 } from '../../../../src/core/commands/arguments.ts';
import { spanOf, viewOf } from '../../../../src/core/commands/collection.ts';
import { JSON_TYPE } from '../../../../src/core/features/json/document.ts';
import { compactText } from '../../../../src/core/features/json/parse.ts';
import { moduleIdOf } from '../../../../src/core/rdb/modules.ts';
import type { Part, ValueType } from '../../../../src/core/rdb/parts.ts';
import type { Value, WholeGroup } from '../../../../src/core/rdb/writer.ts';
import { bytesOf } from '../commands.ts';
import type { Draft } from '../draft.ts';
import { NEVER, typeOf } from '../key-space.ts';
import { partsOf, payloadOf } from '../payloads.ts';
import { BLOOM_TYPE, chunksAt } from './bloom.ts';
import { OpenHash } from './hash-value.ts';
import { documentAt, storeDocument } from './json.ts';
import { LIST_ROWS } from './lists.ts';
import {
  ErrorReply,
  fail,
  integer,
  OK,
  type Rows,
  type Run,
  SYNTAX,
  upper,
  wrongType,
} from './row.ts';
import { SET_ROWS, setAt } from './sets.ts';
import { SortedSet, zsetAt } from './sorted-set.ts';
import { type Group, releasedOf, Stream, streamAt } from './stream.ts';
import { byProducer, change, memoryOf, setMessage } from './stream-producers.ts';

const BAD_FORMAT = 'Bad data format';

function run(draft: Draft, name: string, ...words: string[]): unknown {
  return (LIST_ROWS[name] ?? SET_ROWS[name])![2](draft, ...words);
}

const counted = <Item>(items: readonly Item[]) => ({ count: items.length, items });
const byName = <Item>(map: ReadonlyMap<string, Item>) =>
  [...map].sort(([left], [right]) => (left < right ? -1 : 1));

function wholeGroupOf([name, group]: [string, Group]): WholeGroup {
  const { last, read, pending, consumers } = group;
  const owners = byName(consumers).map(([owner, { seen, active }]) => ({
    name: bytesOf(owner),
    seenMs: seen,
    activeMs: active < 0 ? null : active,
    owned: counted(pending.filter((it) => it.consumer === owner).map((it) => it.id)),
  }));
  return {
    name: bytesOf(name),
    lastId: last,
    entriesRead: read ?? -1n,
    pending: counted(pending.map((it) => ({ ...it, timeMs: it.time }))),
    consumers: counted(owners),
    released: counted(releasedOf(group).map((it) => it.id)),
  };
}

function streamValueOf(stream: Stream): Value {
  const { entries, first, last, deleted, added, groups, memory } = stream;
  const isPlain = memory === null && [...groups.values()].flatMap(releasedOf).length === 0;
  const producers = byProducer(stream).map(([name, own]) => ({
    name: bytesOf(name),
    ...counted(own.map((it) => ({ message: bytesOf(it.name), id: it.id }))),
  }));
  return {
    type: 'stream',
    entries: counted(entries.map(({ id, words }) => ({ id, words: words.map(bytesOf) }))),
    entryBytes: Object.assign(new Stream(), { entries }).bytes,
    ...{ firstId: first, lastId: last, deletedId: deleted, added },
    groups: counted(byName(groups).map(wholeGroupOf)),
    ...(isPlain ? {} : { idempotence: { ...memoryOf(stream), producers: counted(producers) } }),
  };
}

function hashValueOf(draft: Draft, key: string): Value {
  const hash = new OpenHash(draft, key);
  const fields = hash.entries.map(([name, value]) => {
    const deadline = hash.value.deadlineOf(name);
    const expiresAtMs = deadline === NEVER ? null : draft.expiryTime({ deadline });
    return { name: bytesOf(name), value: bytesOf(value), expiresAtMs };
  });
  const hasTimes = fields.some(({ expiresAtMs }) => expiresAtMs !== null);
  return { type: 'hash', hasTimes, ...counted(fields) };
}

function collectionAt(draft: Draft, key: string, type: string): Value {
  if (type === 'hash') return hashValueOf(draft, key);
  if (type === BLOOM_TYPE)
    return { type, id: moduleIdOf('apexbloom', 1), strings: chunksAt(draft, key) };
  if (type === 'stream') return streamValueOf(streamAt(draft, key)!);
  if (type === JSON_TYPE)
    return { type, id: moduleIdOf(type, 3), strings: [bytesOf(documentAt(draft, key)!)] };
  if (type === 'set') return { type, ...counted(setAt(draft, key).keys.map(bytesOf)) };
  if (type === 'list') {
    return { type, ...counted((run(draft, 'LRANGE', key, '0', '-1') as string[]).map(bytesOf)) };
  }
  if (type !== 'zset') wrongType();
  const { members } = zsetAt(draft, key);
  return { type, ...counted(members.map(([name, score]) => ({ member: bytesOf(name), score }))) };
}

const dump: Run = (draft, key) => {
  const value = draft.find(key)?.value;
  if (value === undefined) return null;
  if (typeof value !== 'string') return latin1(payloadOf(collectionAt(draft, key, typeOf(value))));
  return latin1(payloadOf({ type: 'string', value: bytesOf(value) }));
};

function streamOf(parts: readonly Part[]): Stream {
  const stream = new Stream();
  let group: Group | null = null;
  for (const part of parts) {
    if (part.kind === 'entry') {
      stream.entries = [...stream.entries, { id: part.id, words: part.words.map(latin1) }];
    } else if (part.kind === 'counters') {
      Object.assign(stream, { last: part.lastId, deleted: part.deletedId, added: part.added });
    } else if (part.kind === 'group') {
      const read = part.entriesRead === -1n ? null : part.entriesRead;
      group = { last: part.lastId, read, consumers: new Map(), pending: [] };
      stream.groups.set(latin1(part.name), group);
    } else if (part.kind === 'consumer') {
      group!.consumers.set(latin1(part.name), { seen: part.seenMs, active: part.activeMs ?? -1 });
    } else if (part.kind === 'produced') {
      setMessage(stream, {
        producer: latin1(part.producer),
        name: latin1(part.message),
        id: part.id,
      });
    } else if (part.kind === 'window') change(stream, part);
    else if (part.kind === 'pending') {
      const { id, timeMs: time, deliveries } = part;
      const added =
        part.consumer === null
          ? { id, time: 0, deliveries, consumer: null, release: group!.pending.length }
          : { id, time, deliveries, consumer: latin1(part.consumer) };
      group!.pending = [...group!.pending, added].sort((left, right) => Number(left.id - right.id));
    }
  }
  return stream;
}

/** A part's field, member or element. It is empty for a part of a stream. */
function wordOf(part: Part): string {
  if (part.kind === 'field') return latin1(part.name);
  if (part.kind === 'scored') return latin1(part.member);
  return part.kind === 'element' ? latin1(part.value) : '';
}

function compacted(json: string): string {
  const text = complete(compactText(spanOf(bytesOf(json)), UNMETERED));
  return typeof text === 'string' ? fail(`${BAD_FORMAT}: ${text.slice(4)}`) : latin1(viewOf(text));
}

/** The key is missing. */
function fill(draft: Draft, key: string, type: ValueType, parts: readonly Part[]): void {
  const words = parts.map(wordOf);
  if (type === 'string') draft.put(key, words[0]!, NEVER);
  else if (type === JSON_TYPE) storeDocument(draft, key, compacted(words[0]!));
  else if (type === 'stream') draft.put(key, streamOf(parts), NEVER);
  else if (type === 'zset') {
    const members = parts.map((it, at) => [words[at]!, 'score' in it ? it.score : 0] as const);
    draft.put(key, SortedSet.EMPTY.with(draft, members), NEVER);
  } else if (type === 'hash') fillHash(draft, key, parts);
  else run(draft, type === 'list' ? 'RPUSH' : 'SADD', key, ...words);
}

function fillHash(draft: Draft, key: string, parts: readonly Part[]): void {
  new OpenHash(draft, key).change((hash) => {
    for (const { name, value, expiresAtMs } of parts.filter((it) => it.kind === 'field')) {
      hash.set(latin1(name), latin1(value));
      if (expiresAtMs !== null)
        hash.expire(latin1(name), draft.deadline(BigInt(expiresAtMs), true));
    }
  });
}

function optionsIn(words: string[]): Set<string> {
  const options = new Set<string>();
  while (words.length > 0) {
    const option = upper(words.shift());
    if (option === 'IDLETIME' && words.length > 0 && !options.has('FREQ')) {
      if (integer(words.shift()!) < 0n) fail('Invalid IDLETIME value, must be >= 0');
    } else if (option === 'FREQ' && words.length > 0 && !options.has('IDLETIME')) {
      const frequency = integer(words.shift()!);
      if (frequency < 0n || frequency > 255n) fail('Invalid FREQ value, must be >= 0 and <= 255');
    } else if (option !== 'REPLACE' && option !== 'ABSTTL') fail(SYNTAX);
    options.add(option);
  }
  return options;
}

const restore: Run = (draft, key, timeWord, payload, ...rest) => {
  const options = optionsIn(rest);
  if (!options.has('REPLACE') && draft.find(key) !== null) {
    throw new ErrorReply('BUSYKEY Target key name already exists.');
  }
  const time = integer(timeWord);
  // A group that follows another server judges no time as past.
  const now = draft.time === 0 ? -1 : draft.clockMs;
  if (time < 0n) fail('Invalid TTL value, must be >= 0');
  const read =
    partsOf(bytesOf(payload), draft.level < SINCE.redis8) ??
    fail('DUMP payload version or checksum are wrong');
  // The store may have built pages before it finds the payload invalid or expired, and keeps the first of all pages.
  draft.noteCollection();
  if (typeof read === 'string' || read.parts.length === 0) fail(BAD_FORMAT);
  if (read.parts.some((it) => 'id' in it && it.id === 0n)) fail(BAD_FORMAT);
  const { type } = read;
  const parts = read.parts.filter((it) => it.kind !== 'field' || (it.expiresAtMs ?? NEVER) > now);
  const names = new Set(parts.map(wordOf));
  if (type !== 'list' && type !== 'stream' && names.size < parts.length) fail(BAD_FORMAT);
  if (type === JSON_TYPE && draft.level < SINCE.json) fail(BAD_FORMAT);
  if (type === JSON_TYPE) compacted(wordOf(parts[0]!));
  const isAbsolute = options.has('ABSTTL');
  draft.remove(key);
  if (time > 0n && isAbsolute && time <= now) return OK;
  fill(draft, key, type, parts);
  const stored = draft.find(key);
  if (time > 0n && stored !== null) draft.put(key, stored.value, draft.deadline(time, isAbsolute));
  return OK;
};

export const DUMP_ROWS: Rows = {
  DUMP: [2, 'read', dump, SINCE.dumps],
  RESTORE: [-4, 'write', restore, SINCE.dumps],
  'RESTORE-ASKING': [-4, 'write', restore, SINCE.dumps],
};
