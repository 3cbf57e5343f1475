/** The commands of streams. */

import { SINCE } from '../../../../src/core/capabilities.ts';
import { follows } from './follow.ts';
import { fail, integer, NULL_ARRAY, OK, type Rows, type Run, SYNTAX, upper } from './row.ts';
import {
  endIn,
  entryReply,
  ID_MAX,
  idIn,
  idText,
  PART,
  Stream,
  startIn,
  streamAt,
} from './stream.ts';
import { STREAM_GROUP_ROWS } from './stream-groups.ts';
import { STREAM_INFO_ROWS } from './stream-info.ts';
import {
  change,
  liveId,
  memoryOf,
  nameOfFields,
  remember,
  STREAM_PRODUCER_ROWS,
} from './stream-producers.ts';
import { STREAM_READ_ROWS } from './stream-reads.ts';
import { dropReferences, isNeeded, POLICY, STREAM_SETTLING_ROWS } from './stream-settling.ts';

function naturalIn(word: string, option: string): number {
  return integer(word) < 0n ? fail(`The ${option} argument must be >= 0.`) : Number(word);
}

class Trimming {
  mayCreate = true;
  /** The operands of IDMP or IDMPAUTO. */
  names: string[] = [];
  #policy = '';
  #isByLength = false;
  #excess: ((stream: Stream) => number) | null = null;
  #isRough = false;
  #limit: number | null = null;

  /** Takes the options from the start of `words`. */
  constructor(words: string[], isAdding: boolean, level: number) {
    for (;;) {
      if (level >= SINCE.redis8 && this.#readLater(words, isAdding)) continue;
      const option = upper(words[0]);
      if (isAdding && option === 'NOMKSTREAM') this.mayCreate = false;
      else if (words.length < 2 || !['MAXLEN', 'MINID', 'LIMIT'].includes(option)) return;
      words.shift();
      if (option === 'LIMIT') this.#limit = naturalIn(words.shift()!, option);
      else if (option !== 'NOMKSTREAM') this.#readThreshold(words, option);
    }
  }

  #readLater(words: string[], isAdding: boolean): boolean {
    const option = upper(words[0]);
    if (this.#policy === '' && POLICY.test(option)) {
      this.#policy = upper(words.shift());
      return true;
    }
    const count = { IDMP: 3, IDMPAUTO: 2 }[option];
    if (!isAdding || count === undefined || words.length < count) return false;
    if (this.names.length > 0) fail(`${SYNTAX}, IDMP/IDMPAUTO specified multiple times`);
    this.names = words.splice(0, count).slice(1);
    const empty = ['producer', 'idempotent'][this.names.indexOf('')];
    return empty === undefined || fail(`${SYNTAX}, ${option} requires a non-empty ${empty} ID`);
  }

  #readThreshold(words: string[], option: string): void {
    if (this.#excess !== null) {
      fail(`${SYNTAX}, MAXLEN and MINID options at the same time are not compatible`);
    }
    if (words.length > 1 && /^[~=]$/.test(words[0]!)) this.#isRough = words.shift() === '~';
    this.#isByLength = option === 'MAXLEN';
    const word = words.shift()!;
    const least = option === 'MINID' ? idIn(word) : 0n;
    const most = option === 'MAXLEN' ? naturalIn(word, option) : Number.POSITIVE_INFINITY;
    this.#excess = ({ entries }) =>
      entries.filter(({ id }, at) => id < least || entries.length - at > most).length;
  }

  check(isRequired: boolean): void {
    if (this.#excess === null && this.#limit) {
      fail(`${SYNTAX}, LIMIT cannot be used without specifying a trimming strategy`);
    }
    if (this.#excess === null && isRequired)
      fail(`${SYNTAX}, XTRIM must be called with a trimming strategy`);
    if (this.#limit !== null && !this.#isRough) {
      fail(`${SYNTAX}, LIMIT cannot be used without the special ~ option`);
    }
  }

  trim(stream: Stream): number {
    const { entries, block } = stream;
    let count = this.#excess?.(stream) ?? 0;
    const candidates = this.#isByLength ? entries : entries.slice(0, count);
    if (this.#isRough && this.#limit !== 0) count = Math.min(count, this.#limit ?? 10_000);
    if (this.#policy === 'DELREF' || this.#policy === 'ACKED') {
      const gone = candidates
        .filter(({ id }) => this.#policy === 'DELREF' || !isNeeded(stream, id))
        .slice(0, count);
      for (const { id } of gone) dropReferences(stream, id);
      stream.entries = entries.filter((entry) => !gone.includes(entry));
      return gone.length;
    }
    if (this.#isRough && count < entries.length) count = block * Math.floor(count / block);
    stream.entries = entries.slice(count);
    return count;
  }
}

const xadd: Run = (draft, key, ...words) => {
  const trimming = new Trimming(words, true, draft.level);
  const wish = words.shift() ?? '*';
  const given = wish === '*' ? BigInt(draft.clockMs) * PART : idIn(wish.replace(/-\*$/, '-0'));
  const [producer, givenName] = trimming.names;
  if (producer && wish !== '*' && !follows(draft)) {
    fail(`${SYNTAX}, IDMP/IDMPAUTO can be used only with auto-generated IDs`);
  }
  trimming.check(false);
  if (words.length === 0 || words.length % 2 === 1)
    fail("wrong number of arguments for 'xadd' command");
  if (given === 0n && !wish.endsWith('*'))
    fail('The ID specified in XADD must be greater than 0-0');
  const stream = streamAt(draft, key) ?? (trimming.mayCreate ? new Stream() : null);
  if (stream === null) return null;
  const name = producer ? (givenName ?? nameOfFields(words)) : '';
  const known = producer ? liveId(draft, stream, producer, name) : undefined;
  if (producer && wish === '*' && (known || follows(draft))) {
    change(stream, { duplicates: BigInt.asIntN(64, memoryOf(stream).duplicates + 1n) });
    draft.rewrite(key, stream);
    return idText(known ?? 0n);
  }
  const { last } = stream;
  if (last === ID_MAX)
    fail('The stream has exhausted the last possible ID, unable to add more items');
  const isNext =
    wish === '*' ||
    (wish.endsWith('*') && (last + 1n) / PART === given / PART && last / PART === given / PART);
  const id = isNext && given <= last ? last + 1n : given;
  if (id <= last)
    fail('The ID specified in XADD is equal or smaller than the target stream top item');
  stream.entries = [...stream.entries, { id, words }];
  stream.last = id;
  stream.added = BigInt.asIntN(64, stream.added + 1n);
  if (producer) remember(draft, stream, { producer, name, id });
  trimming.trim(stream);
  draft.rewrite(key, stream);
  return idText(id);
};

const xtrim: Run = (draft, key, ...words) => {
  const trimming = new Trimming(words, false, draft.level);
  if (words.length > 0) fail(SYNTAX);
  trimming.check(true);
  const stream = streamAt(draft, key) ?? new Stream();
  const count = trimming.trim(stream);
  if (count > 0) draft.rewrite(key, stream);
  return count;
};

const xdel: Run = (draft, key, ...words) => {
  const stream = streamAt(draft, key);
  if (stream === null) return 0;
  const ids = words.map((word) => idIn(word));
  const gone = stream.entries.filter(({ id }) => ids.includes(id));
  if (gone.length === 0) return 0;
  stream.entries = stream.entries.filter((entry) => !gone.includes(entry));
  if (gone.at(-1)!.id > stream.deleted) stream.deleted = gone.at(-1)!.id;
  draft.rewrite(key, stream);
  return gone.length;
};

const range =
  (isReversed: boolean): Run =>
  (draft, key, one, other, ...rest) => {
    const [start, end] = [startIn(isReversed ? other : one), endIn(isReversed ? one : other)];
    let count = Number.POSITIVE_INFINITY;
    while (rest.length > 0) {
      if (upper(rest.shift()) !== 'COUNT') fail(SYNTAX);
      count = Number(integer(rest.shift() ?? fail(SYNTAX)));
    }
    const entries = streamAt(draft, key)?.entries.filter(({ id }) => id >= start && id <= end);
    if (entries === undefined) return [];
    return count <= 0
      ? NULL_ARRAY
      : (isReversed ? entries.reverse() : entries).slice(0, count).map(entryReply);
  };

const xsetid: Run = (draft, key, word, ...rest) => {
  const id = idIn(word);
  const isBelow = (what: string, than: string) =>
    fail(`The ${what} specified in XSETID is smaller than ${than}`);
  let added: bigint | null = null;
  let deleted = 0n;
  while (rest.length > 0) {
    const [option, operand] = [upper(rest.shift()), rest.shift() ?? fail(SYNTAX)];
    if (option === 'ENTRIESADDED') added = integer(operand);
    else deleted = option === 'MAXDELETEDID' ? idIn(operand) : fail(SYNTAX);
    if (added !== null && added < 0n) fail('entries_added must be positive');
    if (id < deleted) isBelow('ID', 'the provided max_deleted_entry_id');
  }
  const stream = streamAt(draft, key) ?? fail('no such key');
  if (id < stream.deleted && !follows(draft)) isBelow('ID', 'current max_deleted_entry_id');
  if (stream.entries.some((entry) => entry.id > id)) isBelow('ID', 'the target stream top item');
  if (added !== null && added < stream.entries.length)
    isBelow('entries_added', 'the target stream length');
  stream.last = id;
  stream.added = added ?? stream.added;
  stream.deleted = deleted || stream.deleted;
  if (stream.deleted > id) stream.deleted = id;
  draft.rewrite(key, stream);
  return OK;
};

export const STREAM_ROWS: Rows = {
  XADD: [-5, 'write', xadd],
  XTRIM: [-4, 'free', xtrim],
  XDEL: [-3, 'free', xdel],
  XSETID: [-3, 'write', xsetid],
  XLEN: [2, 'read', (draft, key) => streamAt(draft, key)?.entries.length ?? 0],
  XRANGE: [-4, 'read', range(false)],
  XREVRANGE: [-4, 'read', range(true)],
  ...STREAM_READ_ROWS,
  ...STREAM_GROUP_ROWS,
  ...STREAM_INFO_ROWS,
  ...STREAM_SETTLING_ROWS,
  ...STREAM_PRODUCER_ROWS,
};
