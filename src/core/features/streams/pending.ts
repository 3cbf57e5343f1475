/** Lists, acknowledges and claims the entries that a group has delivered. */
import { I64_MAX } from '../../../base/text.ts';
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import type { Arguments } from '../../commands/arguments.ts';
import { CELL_PER_WORD, costly, countOption } from '../../commands/cells/words.ts';
import { NO_EVENTS } from '../../commands/events.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { LARGE_CONSUMER, refusesPair } from '../../commands/pairs.ts';
import { NOT_AN_INTEGER_TEXT, SYNTAX_ERROR_TEXT, WRONG_TYPE_TEXT } from '../../commands/replies.ts';
import { BLIND, commands, FREES, ONE_KEY, portion, READS, SHALLOW } from '../../commands/row.ts';
import { isFull } from '../../commands/shorter-replies.ts';
import { STREAM } from '../../commands/value-types.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { endOfIds } from './entries.ts';
import { noGroup, quotedName } from './group-commands.ts';
import { type Consumer, type Delivery, Group, NOBODY, oneMore } from './groups.ts';
import {
  formatId,
  formatIdIn,
  type Id,
  INVALID_ID,
  idIn,
  OPTION_WORDS_MAX,
  readEnd,
  readId,
} from './ids.ts';
import { entryKey, writeEntry } from './stream.ts';

/** Decoding a pending entry, and building its keys. */
export const PENDING_WORK = 2 * WORK.KEY;
const CLAIMS_DEFAULT = 100;
const CLAIMS_MAX = I64_MAX / 16n;
/** XAUTOCLAIM looks at so many entries for each that it may claim. */
const VISITS_PER_CLAIM = 10;
/** So many ids of deleted entries fit behind a full reply. */
const DELETED_MAX = 16_384;

export function groupOf(args: Arguments, keys: KeySpace): Group | string {
  const stream = keys.collection(args, 1, STREAM);
  if (stream === null) return WRONG_TYPE_TEXT;
  return Group.find(stream, args.span(2)) ?? noGroup(args, 1, 2);
}

function* xack(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const stream = keys.collection(args, 1, STREAM);
  if (stream === null) return out.error(WRONG_TYPE_TEXT);
  const group = Group.find(stream, args.span(2));
  if (group === null) return out.integer(0);
  if ((yield* endOfIds(args, 3, keys)) < args.count) return out.error(INVALID_ID);
  let count = 0;
  for (let word = 3; word < args.count; word++) {
    if (group.acknowledge(readId(args, word)!)) count++;
    keys.spend(PENDING_WORK);
    if (keys.isDue) yield;
  }
  out.integer(count);
}

function* summarize(group: Group, keys: KeySpace, out: RespWriter): Job {
  const { from, to } = group.pendingRanks();
  out.array(4);
  out.integer(to - from);
  for (const rank of [from, to - 1]) {
    if (from < to && group.pending.seek(rank)) out.string(formatIdIn(group.pending.key));
    else out.null();
  }
  if (from === to) return out.nullArray();
  const consumers = group.ranksIn(group.consumers);
  const { mark } = out;
  let count = 0;
  for (let rank = consumers.from; rank < consumers.to; rank++) {
    if (keys.isDue) yield;
    const { number, name } = group.consumerAt(rank);
    const owned = group.ownedRanks(number);
    if (owned.from === owned.to) continue;
    out.array(2);
    out.span(name);
    out.string(`${owned.to - owned.from}`);
    count++;
  }
  out.insertHeader(mark, 'array', count);
}

interface Listing {
  readonly idleMs: number;
  readonly first: Id;
  readonly last: Id;
  readonly most: number;
  /** The word of the consumer's name, or 0. */
  readonly consumer: number;
}

function readListing(args: Arguments): Listing | string {
  if (args.count < 6 || args.count > 9) return SYNTAX_ERROR_TEXT;
  const word = args.is(3, 'IDLE') ? 5 : 3;
  const idleMs = word === 5 ? args.integer(4) : 0;
  if (idleMs === null) return NOT_AN_INTEGER_TEXT;
  if (word + 3 > args.count) return SYNTAX_ERROR_TEXT;
  const most = args.integer(word + 2);
  if (most === null) return NOT_AN_INTEGER_TEXT;
  const first = readEnd(args, word, 'start');
  if (typeof first === 'string') return first;
  const last = readEnd(args, word + 1, 'end');
  if (typeof last === 'string') return last;
  return { idleMs, first, last, most, consumer: word + 3 < args.count ? word + 3 : 0 };
}

const isIdle = ({ consumer, timeMs }: Delivery, idleMs: number, nowMs: number): boolean =>
  idleMs === 0 || consumer === NOBODY || nowMs - timeMs >= idleMs;

function* xpending(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const listing = args.count === 3 ? null : readListing(args);
  if (typeof listing === 'string') return out.error(listing);
  const group = groupOf(args, keys);
  if (typeof group === 'string') return out.error(group);
  if (listing === null) return yield* summarize(group, keys, out);
  const { first, last, most, idleMs } = listing;
  const owner = listing.consumer > 0 ? group.findConsumer(args.span(listing.consumer)) : null;
  if (listing.consumer > 0 && owner === null) return out.array(0);
  const cells = owner === null ? group.pending : group.owned;
  const { from, to } =
    owner === null ? group.pendingRanks(first, last) : group.ownedRanks(owner.number, first, last);
  const { mark } = out;
  let count = 0;
  for (let rank = from; rank < to && count < most; rank++) {
    keys.spend(PENDING_WORK);
    if (keys.isDue) yield;
    cells.seek(rank);
    const delivery = owner === null ? group.currentDelivery() : group.deliveryOf(idIn(cells.key))!;
    if (!isIdle(delivery, idleMs, keys.clockMs)) continue;
    out.array(4);
    out.string(formatIdIn(cells.key));
    out.span(owner?.name ?? group.nameOf(delivery.consumer));
    out.integer(delivery.consumer === NOBODY ? -1 : Math.max(0, keys.clockMs - delivery.timeMs));
    out.bigint(delivery.count);
    count++;
  }
  out.insertHeader(mark, 'array', count);
}

interface Claim {
  idleMs: number;
  timeMs: number;
  /** Negative: one more than before, unless the reply has only ids. */
  deliveries: bigint;
  isForced: boolean;
  hasOnlyIds: boolean;
}

const usualClaim = (idleMs: number, nowMs: number): Claim => ({
  idleMs: Math.max(0, idleMs),
  timeMs: nowMs,
  deliveries: -1n,
  isForced: false,
  hasOnlyIds: false,
});

interface Claiming {
  readonly claim: Claim;
  readonly group: Group;
  readonly consumer: Consumer;
  readonly keys: KeySpace;
  readonly out: RespWriter;
}

/**
 * Writes the entry if it is claimed. One that was deleted stops being pending. With `mayStop`, one
 * that does not fit into the reply stays as it is.
 */
function claimOne({ claim, group, consumer, keys, out }: Claiming, id: Id, mayStop = false) {
  const { cells } = group.stream;
  keys.spend(2 * PENDING_WORK);
  if (!cells.find(entryKey(id))) return group.acknowledge(id) ? 'deleted' : 'skipped';
  const old = group.deliveryOf(id);
  if (old === null ? !claim.isForced : !isIdle(old, claim.idleMs, keys.clockMs)) return 'skipped';
  const { mark } = out;
  if (claim.hasOnlyIds) out.string(formatIdIn(cells.key));
  else writeEntry(cells, keys, out);
  if (mayStop && isFull(keys)) {
    out.cut(mark);
    return 'stopped';
  }
  const before = old?.count ?? 1n;
  const counted = claim.hasOnlyIds ? before : oneMore(before, keys);
  const count = claim.deliveries < 0n ? counted : claim.deliveries;
  group.deliver(id, { consumer: consumer.number, timeMs: claim.timeMs, count });
  consumer.activeMs = keys.clockMs;
  return 'claimed';
}

/** Reads the options of XCLAIM into `claim`. Returns LASTID, or the text of an error. */
function readClaim(args: Arguments, first: number, claim: Claim, nowMs: number): Id | string {
  let lastId: Id | null = 0n;
  for (let word = first; word < args.count; word++) {
    if (word - first >= OPTION_WORDS_MAX) return SYNTAX_ERROR_TEXT;
    const hasOperand = word + 1 < args.count;
    const option = hasOperand ? args.oneOf(word, ['IDLE', 'TIME', 'RETRYCOUNT']) : null;
    if (option !== null) {
      const value = args.bigint(++word);
      if (value === null) return `ERR Invalid ${option} option argument for XCLAIM`;
      const timeMs = option === 'IDLE' ? nowMs - Number(value) : Number(value);
      if (option === 'RETRYCOUNT') claim.deliveries = value;
      else claim.timeMs = timeMs < 0 || timeMs > nowMs ? nowMs : timeMs;
    } else if (args.is(word, 'FORCE')) claim.isForced = true;
    else if (args.is(word, 'JUSTID')) claim.hasOnlyIds = true;
    else if (hasOperand && args.is(word, 'LASTID')) {
      lastId = readId(args, ++word);
      if (lastId === null) return INVALID_ID;
    } else return `ERR Unrecognized XCLAIM option '${quotedName(args, word)}'`;
  }
  return lastId;
}

function* xclaim(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const group = groupOf(args, keys);
  if (typeof group === 'string') return out.error(group);
  const idleMs = args.integer(4);
  if (idleMs === null) return out.error('ERR Invalid min-idle-time argument for XCLAIM');
  const claim = usualClaim(idleMs, keys.clockMs);
  const end = yield* endOfIds(args, 5, keys);
  const lastId = readClaim(args, end, claim, keys.clockMs);
  if (typeof lastId === 'string') return out.error(lastId);
  if (refusesPair(args, keys, 2)) return out.error(LARGE_CONSUMER);
  if (lastId > group.lastId) {
    group.lastId = lastId;
    group.save();
  }
  const claiming = { claim, group, consumer: group.meet(args.span(3), keys.clockMs), keys, out };
  const { mark } = out;
  let count = 0;
  for (let word = 5; word < end; word++) {
    if (claimOne(claiming, readId(args, word)!) === 'claimed') count++;
    if (keys.isDue) yield;
  }
  group.saveConsumer(claiming.consumer);
  out.insertHeader(mark, 'array', count);
}

function readAutoClaim(args: Arguments, nowMs: number) {
  const idleMs = args.integer(4);
  if (idleMs === null) return 'ERR Invalid min-idle-time argument for XAUTOCLAIM';
  const first = readEnd(args, 5, 'start');
  if (typeof first === 'string') return first;
  const options = { claim: usualClaim(idleMs, nowMs), first, most: CLAIMS_DEFAULT };
  for (let word = 6; word < args.count; word++) {
    if (args.is(word, 'JUSTID')) options.claim.hasOnlyIds = true;
    else if (args.is(word, 'COUNT') && word + 1 < args.count) {
      const count = args.bigint(++word) ?? 0n;
      if (count < 1n || count > CLAIMS_MAX) return 'ERR COUNT must be > 0';
      options.most = args.integer(word)!;
    } else return SYNTAX_ERROR_TEXT;
  }
  return options;
}

function* xautoclaim(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const options = readAutoClaim(args, keys.clockMs);
  if (typeof options === 'string') return out.error(options);
  const group = groupOf(args, keys);
  if (typeof group === 'string') return out.error(group);
  if (refusesPair(args, keys, 2)) return out.error(LARGE_CONSUMER);
  const { claim, first, most } = options;
  const claiming = { claim, group, consumer: group.meet(args.span(3), keys.clockMs), keys, out };
  const { from, to } = group.pendingRanks(first);
  const end = Math.min(to, from + VISITS_PER_CLAIM * most);
  const deleted: Id[] = [];
  const { mark } = out;
  let count = 0;
  // It counts the cells that are gone too.
  let rank = from;
  for (; rank < end && count + deleted.length < most; rank++) {
    group.pending.seek(rank - deleted.length);
    const id = idIn(group.pending.key);
    const hasManyDeleted = deleted.length === DELETED_MAX && keys.level >= SINCE.shorterReplies;
    if (rank > from && (hasManyDeleted || isFull(keys))) break;
    const outcome = claimOne(claiming, id, count + deleted.length > 0);
    if (outcome === 'stopped') break;
    if (outcome === 'claimed') count++;
    else if (outcome === 'deleted') deleted.push(id);
    if (keys.isDue) yield;
  }
  const hasMore = rank < to && group.pending.seek(rank - deleted.length);
  const entriesEnd = out.mark;
  out.array(3);
  out.string(hasMore ? formatIdIn(group.pending.key) : '0-0');
  out.array(count);
  out.moveBefore(mark, entriesEnd);
  group.saveConsumer(claiming.consumer);
  out.array(deleted.length);
  for (const id of deleted) {
    out.string(formatId(id));
    keys.spend(WORK.KEY);
    if (keys.isDue) yield;
  }
}

/** With IDLE it may pass all entries. The summary has a line for each consumer. */
const LISTED = portion((args, count) => {
  const listing = args.count === 3 ? '' : readListing(args);
  if (typeof listing === 'string') return Math.min(count, CLAIMS_DEFAULT);
  return listing.idleMs === 0 ? Math.max(0, Math.min(listing.most, count)) : count;
});

const CLAIMER = 'key group consumer min-idle-time';

// biome-ignore format: a table
export const PENDING_COMMANDS = commands('stream', SINCE.collections, [
  ['XACK key group id [id ...]', -4, FREES | SHALLOW | BLIND, ONE_KEY, xack,
    'Acknowledges stream entries, so that they are no longer pending in a consumer group', { events: NO_EVENTS }],
  ['XPENDING key group [[IDLE min-idle-time] start end count [consumer]]', -3, READS, ONE_KEY, xpending,
    'Counts or lists the entries that are delivered and not acknowledged', { portion: costly(LISTED) }],
  [`XCLAIM ${CLAIMER} id [id ...] [IDLE ms] [TIME unix-time-milliseconds] [RETRYCOUNT count] [FORCE] [JUSTID] ` +
    '[LASTID lastid]', -6, FREES, ONE_KEY, xclaim,
    'Gives pending entries to another consumer', { events: NO_EVENTS, portion: CELL_PER_WORD, echoesCells: true }],
  [`XAUTOCLAIM ${CLAIMER} start [COUNT count] [JUSTID]`, -6, FREES, ONE_KEY, xautoclaim,
    'Finds and claims entries that have been pending for too long',
    { events: NO_EVENTS, portion: costly(countOption(CLAIMS_DEFAULT)) }],
]);
