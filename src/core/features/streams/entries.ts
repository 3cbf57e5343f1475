/** The commands that add, list and remove the entries of a stream. */

import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import type { Arguments } from '../../commands/arguments.ts';
import { countOption, onKey, passCells } from '../../commands/cells/words.ts';
import {
  CELL_PART_BYTES_MAX,
  type Collection,
  type Span,
  spanOf,
} from '../../commands/collection.ts';
import { emits } from '../../commands/events.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { tooLongText, VALUES_OF_PAIRS } from '../../commands/long-words.ts';
import { NOT_AN_INTEGER_TEXT, SYNTAX_ERROR_TEXT, WRONG_TYPE_TEXT } from '../../commands/replies.ts';
import {
  BLIND,
  type CellsAhead,
  CHANGES,
  commands,
  FREES,
  GROWS,
  ONE_KEY,
  READS,
  type Run,
  SHALLOW,
  STREAMED,
} from '../../commands/row.ts';
import { STREAM } from '../../commands/value-types.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { isStorable, LONG_NAME, messageOf, skipIdempotence } from './idempotence.ts';
import {
  copyId,
  formatId,
  ID_BYTES,
  ID_MAX,
  ID_WORK,
  type Id,
  INVALID_ID,
  idText,
  OPTION_WORDS_MAX,
  PART_MAX,
  parseId,
  putIdInView,
  readEnd,
  readId,
  writeIdIn,
} from './ids.ts';
import { Producers } from './producers.ts';
import { POLICY_SYNTAX, VISITING_POLICIES } from './references.ts';
import {
  addedOf,
  deletedIdOf,
  ENTRY_SLACK_BYTES,
  encodeFields,
  entryKey,
  lastIdOf,
  META,
  rankOf,
  topIdOf,
  writeEntries,
} from './stream.ts';
import { Trimming } from './trimming.ts';

const TWO_32 = 0x1_0000_0000;
/** It holds nothing between commands. */
const NEW_KEY = spanOf(new Uint8Array(ID_BYTES));

/** The id that XADD asks for. Null: `*`. */
type Wish = { readonly id: Id; readonly hasSequence: boolean } | null;

function readWish(args: Arguments, word: number): Wish | string {
  if (word === args.count || args.is(word, '*')) return null;
  const text = idText(args, word);
  const hasSequence = !text.endsWith('-*');
  const id = parseId(hasSequence ? text : `${text.slice(0, -1)}0`, 0n);
  return id === null ? INVALID_ID : { id, hasSequence };
}

/** Moves the last id on for a `*`, without big integers. False: it needs a carry. */
function advanceQuickly(stream: Collection, clockMs: number): boolean {
  const { meta } = stream;
  const sequence = meta.getUint32(META.LAST_ID + 12);
  const isLater =
    clockMs > meta.getUint32(META.LAST_ID) * TWO_32 + meta.getUint32(META.LAST_ID + 4);
  if (!isLater && sequence === TWO_32 - 1) return false;
  meta.setUint32(META.LAST_ID + 12, isLater ? 0 : sequence + 1);
  if (!isLater) return true;
  meta.setUint32(META.LAST_ID, Math.floor(clockMs / TWO_32));
  meta.setUint32(META.LAST_ID + 4, clockMs >>> 0);
  meta.setUint32(META.LAST_ID + 8, 0);
  return true;
}

/** Moves the last id on, or returns the text of an error. */
function advance(stream: Collection, wish: Wish): string | null {
  const last = lastIdOf(stream);
  if (last === ID_MAX) {
    return 'ERR The stream has exhausted the last possible ID, unable to add more items';
  }
  let id = wish?.id ?? last + 1n;
  if (wish?.hasSequence === false && id >> 64n === last >> 64n) {
    id = (last & PART_MAX) === PART_MAX ? last : last + 1n;
  }
  if (id <= last) {
    return 'ERR The ID specified in XADD is equal or smaller than the target stream top item';
  }
  putIdInView(stream.meta, META.LAST_ID, id);
  return null;
}

/** Adds an entry and leaves its id in NEW_KEY, or returns the text of an error. */
function append(stream: Collection, wish: Wish, value: Span, keys: KeySpace): string | null {
  if (value.bytes > CELL_PART_BYTES_MAX) {
    if (keys.level < SINCE.largeValues) return 'ERR Elements are too large to be stored';
    if (value.bytes > keys.valueBytesMax + ENTRY_SLACK_BYTES)
      return tooLongText('the fields and values of an entry', keys.valueBytesMax);
  }
  const isQuick = wish === null && advanceQuickly(stream, keys.clockMs);
  const refusal = isQuick ? null : advance(stream, wish);
  if (refusal !== null) return refusal;
  stream.meta.setBigInt64(META.ADDED, addedOf(stream) + 1n);
  copyId(NEW_KEY.source, 0, stream.meta, META.LAST_ID);
  stream.cells.append(NEW_KEY, value);
  return null;
}

const xadd: Run = (args, keys, out) => {
  const trimming = new Trimming();
  let mayCreate = true;
  let option = 0;
  let word = 2;
  while (!args.is(word, '*')) {
    const isFlag = args.is(word, 'NOMKSTREAM');
    let next = isFlag ? word + 1 : trimming.read(args, word, keys.level);
    if (next === word && keys.level >= SINCE.redis8) {
      next = skipIdempotence(args, word, option > 0);
      if (next !== word) option = word;
    }
    if (typeof next === 'string') return out.error(next);
    if (next === word) break;
    mayCreate &&= !isFlag;
    word = next;
  }
  const wish = readWish(args, word);
  if (typeof wish === 'string') return out.error(wish);
  if (option > 0 && wish !== null && !keys.isFollowing) {
    return out.error(
      `${SYNTAX_ERROR_TEXT}, IDMP/IDMPAUTO can be used only with auto-generated IDs`,
    );
  }
  const fault = trimming.fault(false);
  if (fault !== null) return out.error(fault);
  if (args.count - word < 3 || (args.count - word) % 2 === 0) {
    return out.error("ERR wrong number of arguments for 'xadd' command");
  }
  if (wish?.hasSequence === true && wish.id === 0n) {
    return out.error('ERR The ID specified in XADD must be greater than 0-0');
  }
  const stream = keys.collection(args, 1, STREAM);
  if (stream === null) return out.error(WRONG_TYPE_TEXT);
  if (!stream.exists && !mayCreate) return out.null();
  if (option > 0 || trimming.policy !== null) {
    return addSlowly({ stream, trimming, wish, option, first: word + 1 }, args, keys, out);
  }
  const refusal = append(stream, wish, encodeFields(args, word + 1, keys), keys);
  if (refusal !== null) return out.error(refusal);
  if (trimming.trim(stream.cells) > 0) stream.notify('xtrim');
  writeIdIn(out, NEW_KEY);
};

interface Addition {
  readonly stream: Collection;
  readonly trimming: Trimming;
  readonly wish: Wish;
  /** The word IDMP or IDMPAUTO, or 0. */
  readonly option: number;
  /** The word of the first field. */
  readonly first: number;
}

/** The rest of an XADD whose options may take long. */
function* addSlowly(addition: Addition, args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const { stream, trimming, wish, option, first } = addition;
  const message = option === 0 ? null : yield* messageOf(args, option, first, keys);
  if (message !== null && wish === null) {
    if (!isStorable(message) && !keys.isFollowing) return out.error(LONG_NAME);
    const producers = new Producers(stream);
    const known = producers.liveId(message, keys.clockMs);
    // Redis sends its replicas a `*` only for a duplicate, which may have expired on its way here.
    if (known !== 0n || keys.isFollowing) {
      producers.save({ duplicates: producers.settings.duplicates + 1n });
      keys.nameEvents(null);
      return out.string(formatId(known));
    }
  }
  const refusal = append(stream, wish, encodeFields(args, first, keys), keys);
  if (refusal !== null) return out.error(refusal);
  const id = lastIdOf(stream);
  if (message !== null && isStorable(message)) new Producers(stream).add(message, id, keys.clockMs);
  if ((yield* trimming.trimByPolicy(stream, keys)) > 0) stream.notify('xtrim');
  out.string(formatId(id));
}

function* xtrim(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const trimming = new Trimming();
  for (let word = 2; word < args.count;) {
    const next = trimming.read(args, word, keys.level);
    if (typeof next === 'string') return out.error(next);
    if (next === word) return out.error(SYNTAX_ERROR_TEXT);
    word = next;
  }
  const fault = trimming.fault(true);
  if (fault !== null) return out.error(fault);
  const stream = keys.collection(args, 1, STREAM);
  if (stream === null) out.error(WRONG_TYPE_TEXT);
  else out.integer(yield* trimming.trimByPolicy(stream, keys));
}

const xlen = onKey(STREAM, (cells, _, __, out) => out.integer(cells.count));

const range =
  (isDown: boolean): Run =>
  (args, keys, out) => {
    const start = readEnd(args, isDown ? 3 : 2, 'start');
    if (typeof start === 'string') return out.error(start);
    const end = readEnd(args, isDown ? 2 : 3, 'end');
    if (typeof end === 'string') return out.error(end);
    let most: number | null = Number.MAX_SAFE_INTEGER;
    for (let word = 4; word < args.count; word += 2) {
      if (!args.is(word, 'COUNT') || word + 1 === args.count) return out.error(SYNTAX_ERROR_TEXT);
      most = args.integer(word + 1);
      if (most === null) return out.error(NOT_AN_INTEGER_TEXT);
    }
    const stream = keys.collection(args, 1, STREAM);
    if (stream === null) return out.error(WRONG_TYPE_TEXT);
    if (most <= 0) return stream.exists ? out.nullArray() : out.array(0);
    const from = rankOf(stream.cells, start);
    const to = rankOf(stream.cells, end + 1n);
    const count = Math.min(most, Math.max(0, to - from));
    return writeEntries(stream.cells, { rank: isDown ? to - 1 : from, count, isDown }, keys, out);
  };

const rangeAhead =
  (isDown: boolean): CellsAhead =>
  ({ cells }, args) => {
    const start = readEnd(args, isDown ? 3 : 2, 'start');
    const end = readEnd(args, isDown ? 2 : 3, 'end');
    if (typeof start === 'string' || typeof end === 'string') return;
    const [from, to] = [rankOf(cells, start), rankOf(cells, end + 1n)];
    const count = ALL_OR_COUNT.cells(args, to - from);
    passCells(cells, { rank: isDown ? to - 1 : from, count, isDown });
  };

/** The first word from `first` on that is no id, or `end`. */
export function* endOfIds(args: Arguments, first: number, keys: KeySpace, end = args.count) {
  let word = first;
  for (; word < end && readId(args, word) !== null; word++) {
    // The caller reads it again.
    keys.spend(2 * ID_WORK);
    if (keys.isDue) yield;
  }
  return word;
}

/** Returns whether the entry was there. */
export function removeEntry(stream: Collection, id: Id): boolean {
  if (!stream.cells.findKey(entryKey(id))) return false;
  stream.cells.remove();
  if (id > deletedIdOf(stream)) putIdInView(stream.meta, META.DELETED_ID, id);
  return true;
}

function* xdel(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const stream = keys.collection(args, 1, STREAM);
  if (stream === null) return out.error(WRONG_TYPE_TEXT);
  if (!stream.exists) return out.integer(0);
  if ((yield* endOfIds(args, 2, keys)) < args.count) return out.error(INVALID_ID);
  const { cells } = stream;
  const before = cells.count;
  for (let word = 2; word < args.count; word++) {
    removeEntry(stream, readId(args, word)!);
    if (keys.isDue) yield;
  }
  out.integer(before - cells.count);
}

const tooSmall = (what: string, than: string): string =>
  `ERR The ${what} specified in XSETID is smaller than ${than}`;

const xsetid: Run = (args, keys, out) => {
  const id = readId(args, 2);
  if (id === null) return out.error(INVALID_ID);
  if (args.count - 3 > OPTION_WORDS_MAX) return out.error(SYNTAX_ERROR_TEXT);
  let added: bigint | null = null;
  let deleted: Id | null = 0n;
  for (let word = 3; word < args.count; word += 2) {
    if (word + 1 < args.count && args.is(word, 'ENTRIESADDED')) {
      added = args.bigint(word + 1);
      if (added === null) return out.error(NOT_AN_INTEGER_TEXT);
      if (added < 0n) return out.error('ERR entries_added must be positive');
    } else if (word + 1 < args.count && args.is(word, 'MAXDELETEDID')) {
      deleted = readId(args, word + 1);
      if (deleted === null) return out.error(INVALID_ID);
      if (id < deleted) return out.error(tooSmall('ID', 'the provided max_deleted_entry_id'));
    } else return out.error(SYNTAX_ERROR_TEXT);
  }
  const stream = keys.collection(args, 1, STREAM);
  if (stream === null) return out.error(WRONG_TYPE_TEXT);
  if (!stream.exists) return out.error('ERR no such key');
  // Redis 6.2 does not know the highest deleted id, so a group that follows lowers it.
  const isBelowDeleted = id < deletedIdOf(stream);
  if (isBelowDeleted && !keys.isFollowing) {
    return out.error(tooSmall('ID', 'current max_deleted_entry_id'));
  }
  if (id < topIdOf(stream)) return out.error(tooSmall('ID', 'the target stream top item'));
  if (added !== null && added < stream.cells.count) {
    return out.error(tooSmall('entries_added', 'the target stream length'));
  }
  stream.touch();
  putIdInView(stream.meta, META.LAST_ID, id);
  if (added !== null) stream.meta.setBigInt64(META.ADDED, added);
  if (deleted !== 0n) putIdInView(stream.meta, META.DELETED_ID, deleted);
  else if (isBelowDeleted) putIdInView(stream.meta, META.DELETED_ID, id);
  out.raw('+OK\r\n');
};

const TRIMMING = '<MAXLEN | MINID> [= | ~] threshold [LIMIT count]';
const ALL_OR_COUNT = countOption(Number.MAX_SAFE_INTEGER);

// biome-ignore format: a table
export const ENTRY_COMMANDS = commands('stream', SINCE.collections, [
  [`XADD key [NOMKSTREAM] ${POLICY_SYNTAX} [IDMPAUTO pid | IDMP pid iid] [${TRIMMING}] <* | id> field value [field value ...]`, -5, GROWS | SHALLOW | BLIND,
    ONE_KEY, xadd, 'Adds an entry to a stream, and returns its id', { events: emits('t', 'xadd'), mayBeLong: VALUES_OF_PAIRS, visitsPendingWith: VISITING_POLICIES }],
  [`XTRIM key ${TRIMMING} ${POLICY_SYNTAX}`, -4, FREES | SHALLOW | BLIND, ONE_KEY, xtrim,
    'Removes the oldest entries of a stream', { events: emits('t', 'xtrim'), visitsPendingWith: VISITING_POLICIES }],
  ['XDEL key id [id ...]', -3, FREES | SHALLOW | BLIND, ONE_KEY, xdel,
    'Removes entries from a stream', { events: emits('t', 'xdel') }],
  ['XLEN key', 2, READS | SHALLOW, ONE_KEY, xlen, 'Counts the entries of a stream'],
  ['XRANGE key start end [COUNT count]', -4, READS, ONE_KEY, range(false),
    "Returns a stream's entries between two ids", { ...STREAMED, portion: ALL_OR_COUNT, cellsAhead: rangeAhead(false) }],
  ['XREVRANGE key end start [COUNT count]', -4, READS, ONE_KEY, range(true),
    "Returns a stream's entries between two ids, the newest first", { ...STREAMED, portion: ALL_OR_COUNT, cellsAhead: rangeAhead(true) }],
  ['XSETID key last-id [ENTRIESADDED entries-added] [MAXDELETEDID max-deleted-id]', -3, CHANGES | SHALLOW | BLIND,
    ONE_KEY, xsetid, 'Sets the last id and the counters of a stream', { events: emits('t', 'xsetid') }],
]);
