/** XREAD and XREADGROUP. They check BLOCK, but never wait. */

import { I64_MAX } from '../../../base/text.ts';
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import type { Arguments } from '../../commands/arguments.ts';
import { costly, passCells } from '../../commands/cells/words.ts';
import type { Cells, Collection } from '../../commands/collection.ts';
import { NO_EVENTS } from '../../commands/events.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { LARGE_CONSUMER, refusesPair } from '../../commands/pairs.ts';
import { NOT_AN_INTEGER_TEXT, SYNTAX_ERROR_TEXT, WRONG_TYPE_TEXT } from '../../commands/replies.ts';
import {
  type CellsAhead,
  COMMAND,
  commands,
  FREES,
  type KeyWords,
  portion,
  READS,
  type Run,
  STREAMED,
} from '../../commands/row.ts';
import { FIRST_ENTRY_SHARE, isFull } from '../../commands/shorter-replies.ts';
import { STREAM } from '../../commands/value-types.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { noGroup } from './group-commands.ts';
import { type Consumer, Group, oneMore } from './groups.ts';
import { CLAIMED_MAX, findIdle } from './idle.ts';
import { formatId, ID_MAX, ID_WORK, type Id, INVALID_ID, idIn, idText, parseId } from './ids.ts';
import { Progress } from './progress.ts';
import { atMost, entryKey, lastIdOf, rankOf, topIdOf, writeEntry } from './stream.ts';

const DELIVERY_WORK = 2 * WORK.KEY;
/** What a pending entry counts towards the quota, and a consumer without its name. */
const PENDING_BYTES = 118;
const CONSUMER_BYTES = 84;
/** The first word of each option, and how many follow it. */
const OPERANDS = { BLOCK: 1, COUNT: 1, STREAMS: 1, GROUP: 2, NOACK: 0, CLAIM: 1 } as const;
const OPTIONS = ['COUNT', 'STREAMS', 'GROUP', 'BLOCK', 'NOACK', 'CLAIM'] as const;
const NONE: readonly Id[] = [];

export interface ReadRequest {
  /** -1: no BLOCK. 0: no time limit. */
  blockMs: number;
  /** The idle time from which it claims pending entries. -1: no CLAIM. */
  claimMs: number;
  /** The value of the option COUNT, or 0 for no limit. */
  count: number;
  /** The word of the group's name, which the consumer's follows. 0: none. */
  group: number;
  needsAck: boolean;
  /** The word of the first key. The ids follow the keys. */
  streams: number;
  keys: number;
}

function optionIn(args: Arguments, word: number, level: number) {
  const option = args.oneOf(word, OPTIONS);
  if (option === 'CLAIM' && level < SINCE.redis8) return null;
  return option !== null && word + OPERANDS[option] < args.count ? option : null;
}

function findStreams(args: Arguments, level = SINCE.redis8): number {
  for (let word = 1; ;) {
    const option = optionIn(args, word, level);
    if (option === null) return 0;
    if (option === 'STREAMS') return word;
    word += 1 + OPERANDS[option];
  }
}

function readTimeout(args: Arguments, word: number, keys: KeySpace | null): number | string {
  if (keys?.isInScript === true) {
    return `ERR ${args.quoted(0)} command is not allowed with BLOCK option from scripts`;
  }
  const ms = args.integer(word);
  if (ms === null) return 'ERR timeout is not an integer or out of range';
  if (ms < 0) return 'ERR timeout is negative';
  if (keys === null) return ms;
  const { clockMs } = keys;
  const isClamped = ms === Number.MAX_SAFE_INTEGER;
  const isTooLong = isClamped && args.bigint(word)! + BigInt(clockMs) > I64_MAX;
  return isTooLong ? 'ERR timeout is out of range' : ms;
}

/** The options, or the text of an error. Outside the store, `keys` is null. */
export function readRequest(
  args: Arguments,
  isGroup: boolean,
  keys: KeySpace | null = null,
): ReadRequest | string {
  const request = {
    blockMs: -1,
    claimMs: -1,
    count: 0,
    group: 0,
    needsAck: true,
    streams: 0,
    keys: 0,
  };
  for (let word = 1; request.streams === 0;) {
    const option = optionIn(args, word, keys?.level ?? SINCE.redis8);
    if (option === null) return SYNTAX_ERROR_TEXT;
    if (option === 'STREAMS') request.streams = word + 1;
    else if (option === 'COUNT') {
      const count = args.integer(word + 1);
      if (count === null) return NOT_AN_INTEGER_TEXT;
      request.count = Math.max(0, count);
    } else if (option === 'BLOCK') {
      const ms = readTimeout(args, word + 1, keys);
      if (typeof ms === 'string') return ms;
      request.blockMs = ms;
    } else if (!isGroup) {
      return `ERR The ${option} option is only supported by XREADGROUP. You called XREAD instead.`;
    } else if (option === 'CLAIM') {
      const ms = args.integer(word + 1);
      if (ms === null) return 'ERR min-idle-time is not an integer or out of range';
      if (ms < 0) return 'ERR min-idle-time must be a positive integer';
      request.claimMs = ms;
    } else if (option === 'GROUP') request.group = word + 1;
    else request.needsAck = false;
    word += 1 + OPERANDS[option];
  }
  if ((args.count - request.streams) % 2 === 1) {
    const [name, id] = isGroup ? ['xreadgroup', '>'] : ['xread', '$'];
    return `ERR Unbalanced '${name}' list of streams: for each stream key an ID or '${id}' must be specified.`;
  }
  request.keys = (args.count - request.streams) / 2;
  return isGroup && request.group === 0 ? 'ERR Missing GROUP option for XREADGROUP' : request;
}

const meaningless = (id: string): string =>
  `ERR The ${id} ID is meaningless in the context of XREADGROUP: you want to read the history of this ` +
  `consumer by specifying a proper ID, or use the > ID to get new messages. The ${id} ID would just ` +
  'return an empty result set.';
const NEW_WITHOUT_GROUP =
  'ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.';

interface Source {
  readonly word: number;
  readonly stream: Collection;
  /** As in Redis, `>` is the greatest id. */
  readonly after: Id;
}

function readSource(
  args: Arguments,
  keys: KeySpace,
  request: ReadRequest,
  word: number,
): Source | string {
  const stream = keys.sourceCollection(args, word, STREAM);
  if (stream === null) return WRONG_TYPE_TEXT;
  const isGroup = request.group > 0;
  if (isGroup && Group.find(stream, args.span(request.group)) === null) {
    return `${noGroup(args, word, request.group)} in XREADGROUP with GROUP option`;
  }
  if (isGroup && refusesPair(args, keys, request.group)) return LARGE_CONSUMER;
  keys.spend(ID_WORK);
  const text = idText(args, word + request.keys);
  if (text === '$') return isGroup ? meaningless(text) : { word, stream, after: lastIdOf(stream) };
  if (text === '+' && keys.level >= SINCE.redis8) {
    return isGroup ? meaningless(text) : { word, stream, after: topIdOf(stream) - 1n };
  }
  if (text === '>') return isGroup ? { word, stream, after: ID_MAX } : NEW_WITHOUT_GROUP;
  const after = parseId(text, 0n);
  return after === null ? INVALID_ID : { word, stream, after };
}

interface Reading {
  readonly args: Arguments;
  readonly keys: KeySpace;
  readonly out: RespWriter;
  readonly request: ReadRequest;
  /** How many streams the reply has. */
  served: number;
  hasEntries: boolean;
  /** How many more entries may become pending. */
  pendingLeft: number;
}

/** The entries that one stream has for the reply. */
interface Part {
  readonly word: number;
  readonly cells: Cells;
  readonly rank: number;
  readonly count: number;
  /** These entries come before the `count` cells from `rank` on. */
  readonly claimed: readonly Id[];
  /** Both act on the current cell. `take` follows if the reply keeps what `write` wrote. */
  write(isClaimed: boolean): void;
  take(isClaimed: boolean): void;
}

/** Writes as many as fit, and returns their number. If none does, the stream is left out. */
function* writePart(reading: Reading, part: Part): Job<number> {
  const { args, keys, out } = reading;
  const { cells, claimed } = part;
  const count = claimed.length + part.count;
  const start = out.mark;
  if (!out.isResp3) out.array(2);
  out.span(args.span(part.word));
  const header = out.mark;
  out.array(count);
  const first = out.mark;
  let taken = 0;
  for (; taken < count; taken++) {
    const isClaimed = taken < claimed.length;
    if (isClaimed) cells.find(entryKey(claimed[taken]!));
    else if (taken === claimed.length) cells.seek(part.rank);
    else cells.next();
    const { mark } = out;
    part.write(isClaimed);
    if (taken > 0 ? isFull(keys) : reading.hasEntries && isFull(keys, FIRST_ENTRY_SHARE)) {
      out.cut(taken > 0 ? mark : start);
      if (taken === 0) return 0;
      out.recount(header, first, taken);
      break;
    }
    part.take(isClaimed);
    reading.hasEntries = true;
    if (keys.isDue) yield;
  }
  reading.served++;
  return taken;
}

const hasEntries = ({ stream: { cells }, after }: Source): boolean =>
  rankOf(cells, after + 1n) < cells.count;

function* readPlainly(reading: Reading, { word, stream: { cells }, after }: Source): Job {
  const rank = rankOf(cells, after + 1n);
  const count = atMost(cells.count - rank, reading.request.count);
  if (count === 0) return;
  const write = () => writeEntry(cells, reading.keys, reading.out);
  yield* writePart(reading, { word, cells, rank, count, claimed: NONE, write, take() {} });
}

function* deliverNew(reading: Reading, word: number, group: Group, consumer: Consumer): Job {
  const { keys, out, request } = reading;
  const { cells } = group.stream;
  const rank = rankOf(cells, group.lastId + 1n);
  const claims = request.claimMs >= 0;
  const claimed = claims
    ? yield* findIdle(group, request.claimMs, atMost(CLAIMED_MAX, request.count), keys)
    : NONE;
  const wanted = atMost(claimed.length + cells.count - rank, request.count) - claimed.length;
  const count = Math.min(wanted, reading.pendingLeft);
  if (claimed.length + count === 0) return;
  const progress = new Progress(group.stream);
  const delivery = { consumer: consumer.number, timeMs: keys.clockMs, count: 1n };
  const write = (isClaimed: boolean): void => {
    writeEntry(cells, keys, out, claims ? 2 : 0);
    if (!claims) return;
    const old = isClaimed ? group.deliveryOf(idIn(cells.key)) : null;
    out.integer(old === null ? 0 : Math.max(0, keys.clockMs - old.timeMs));
    out.bigint(old?.count ?? 0n);
  };
  const take = (isClaimed: boolean): void => {
    const id = idIn(cells.key);
    if (isClaimed) {
      group.deliver(id, { ...delivery, count: oneMore(group.deliveryOf(id)!.count, keys) });
    } else {
      progress.advance(group, id);
      if (request.needsAck) group.deliver(id, delivery);
    }
    keys.spend(DELIVERY_WORK);
  };
  const taken = yield* writePart(reading, { word, cells, rank, count, claimed, write, take });
  if (taken === 0) return;
  reading.pendingLeft -= Math.max(0, taken - claimed.length);
  if (request.needsAck || claimed.length > 0) consumer.activeMs = keys.clockMs;
  group.save();
}

/** Delivers the consumer's pending entries again. A deleted one has no fields. */
function* deliverAgain(reading: Reading, source: Source, group: Group, consumer: number): Job {
  const { keys, out, request } = reading;
  const { cells } = group.stream;
  const { from: rank, to } = group.ownedRanks(consumer, source.after + 1n);
  let id = 0n;
  let exists = false;
  const write = (): void => {
    id = idIn(group.owned.key);
    keys.spend(DELIVERY_WORK);
    exists = cells.find(entryKey(id));
    if (exists) writeEntry(cells, keys, out);
    else {
      out.array(2);
      out.string(formatId(id));
      out.nullArray();
    }
  };
  const take = (): void => {
    if (!exists) return;
    group.deliver(id, {
      consumer,
      timeMs: keys.clockMs,
      count: oneMore(group.deliveryOf(id)!.count, keys),
    });
  };
  const count = atMost(to - rank, request.count);
  yield* writePart(reading, {
    word: source.word,
    cells: group.owned,
    rank,
    count,
    claimed: NONE,
    write,
    take,
  });
}

/** As many as the quota takes beside a new consumer in each stream, but at least one. */
function pendingMax(args: Arguments, keys: KeySpace, request: ReadRequest): number {
  const isLimited = request.group > 0 && request.needsAck && keys.level >= SINCE.shorterReplies;
  if (!isLimited) return Number.POSITIVE_INFINITY;
  const consumerBytes = request.keys * (CONSUMER_BYTES + 2 * args.bytes[request.group + 1]!);
  return Math.max(1, Math.floor((keys.spareBytes - consumerBytes) / PENDING_BYTES));
}

function* readAsConsumer(reading: Reading, source: Source): Job {
  const { args, keys, request } = reading;
  const group = Group.find(source.stream, args.span(request.group))!;
  const consumer = group.meet(args.span(request.group + 1), keys.clockMs);
  if (source.after === ID_MAX) yield* deliverNew(reading, source.word, group, consumer);
  else yield* deliverAgain(reading, source, group, consumer.number);
  group.saveConsumer(consumer);
}

const read = (isGroup: boolean): Run =>
  function* (args, keys, out): Job {
    const request = readRequest(args, isGroup, keys);
    if (typeof request === 'string') return out.error(request);
    const sources: Source[] = [];
    while (sources.length < request.keys) {
      const source = readSource(args, keys, request, request.streams + sources.length);
      if (typeof source === 'string') return out.error(source);
      sources.push(source);
      if (keys.isDue) yield;
    }
    const pendingLeft = pendingMax(args, keys, request);
    const reading = { args, keys, out, request, served: 0, hasEntries: false, pendingLeft };
    const { mark } = out;
    const kind = out.isResp3 ? 'map' : 'array';
    if (keys.isStreamed) out[kind](sources.filter(hasEntries).length);
    for (const source of sources) {
      yield* (isGroup ? readAsConsumer : readPlainly)(reading, source);
      if (keys.isDue) yield;
    }
    if (reading.served === 0) out.nullArray();
    else if (!keys.isStreamed) out.insertHeader(mark, kind, reading.served);
  };

const afterStreams = (from: number, find = findStreams): KeyWords => [
  0,
  0,
  0,
  { word: 'STREAMS', from, isList: true, find },
];

const withoutClaim = (from: number) => ({
  keys: afterStreams(from, (args) => findStreams(args, SINCE.redis8 - 1)),
});

const portionOf = (isGroup: boolean) =>
  portion((args, count) => {
    const request = readRequest(args, isGroup);
    return typeof request === 'string' ? 0 : atMost(count, request.count);
  });

/** It covers the entries after an id, and the new ones of a group. */
const entriesAhead =
  (isGroup: boolean): CellsAhead =>
  (stream, args, word) => {
    const request = readRequest(args, isGroup);
    if (typeof request === 'string') return;
    const text = idText(args, word + request.keys);
    const group = isGroup && text === '>' ? Group.find(stream, args.span(request.group)) : null;
    const after = isGroup ? (group?.lastId ?? null) : parseId(text, 0n);
    if (after === null) return;
    const { cells } = stream;
    // A group's progress depends on the first entry.
    if (isGroup) cells.seek(0);
    passCells(cells, {
      rank: rankOf(cells, after + 1n),
      count: atMost(cells.count, request.count),
    });
  };

const LIMITS = '[COUNT count] [BLOCK milliseconds]';
const STREAMS = 'STREAMS key [key ...] id [id ...]';

// biome-ignore format: a table
export const READING_COMMANDS = commands('stream', SINCE.collections, [
  [`XREAD ${LIMITS} ${STREAMS}`, -4, READS | COMMAND.BLOCKS, afterStreams(1), read(false),
    'Returns the entries after an id, from several streams', { ...STREAMED, portion: portionOf(false), cellsAhead: entriesAhead(false), beforeRedis8: withoutClaim(1) }],
  [`XREADGROUP GROUP group consumer ${LIMITS} [CLAIM min-idle-time] [NOACK] ${STREAMS}`, -7, FREES | COMMAND.BLOCKS, afterStreams(4), read(true),
    'Delivers new entries to a consumer, or its pending ones again',
    { events: NO_EVENTS, portion: costly(portionOf(true)), cellsAhead: entriesAhead(true), visitsPendingWith: ['CLAIM'], beforeRedis8: withoutClaim(4) }],
]);
