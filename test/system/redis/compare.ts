/** Compares Redis' reply with ours. They must be the same bytes, except as listed here. */

import { latin1 } from '../../../src/core/commands/arguments.ts';
import { type RespReply, textOf } from '../../../src/core/protocol/resp/client.ts';
import { Coverage } from './coverage.ts';
import { isLaterReply } from './later-replies.ts';
import { ABSOLUTE_MS_MIN, type Reference, type Words, WRAPPERS } from './random-commands.ts';
import { TESTS_OF, type TypeTest } from './types/index.ts';

const VIEWS: TypeTest['views'] = Object.assign(
  {},
  ...Object.values(TESTS_OF)
    .flat()
    .map(({ views }) => views),
);

/** These name the server or are random, so only the type of the reply must match. */
const ONLY_TYPE =
  /^(HELLO|TIME|INFO( SERVER|$)|CLIENT ID|COMMAND(?! \w+ ZZ$)|WAIT|RANDOMKEY|MODULE LIST)/;
const TIME_UNITS_MS = new Map([
  ['TTL', 1000],
  ['PTTL', 1],
  ['EXPIRETIME', 1000],
  ['PEXPIRETIME', 1],
]);

export const rawText = ({ bytes }: RespReply): string => latin1(bytes);

/** Valkey's errors of scripts name neither the script nor Redis. */
const asValkeyError = (reply: RespReply): string =>
  rawText(reply)
    .replace(/ script: [0-9a-f]{40}, on /, ' script: on ')
    .replace(' Redis command ', ' command ');

const sortedItems = ({ items }: RespReply): string => JSON.stringify(items.map(rawText).sort());

const isWrapped = (words: Words): boolean => words[0] === 'EVAL' && WRAPPERS.includes(words[1]!);

/** What a run has compared. */
export class Tally {
  inResp3 = 0;
  inMulti = 0;
  inScripts = 0;
  errors = 0;
  failedWatches = 0;
  readonly coverage = new Coverage();
}

/** Follows one connection, to know which commands an EXEC answers. */
export class Comparison {
  #queued: Words[] = [];
  #isResp3 = false;
  readonly #tally: Tally;
  readonly #reference: Reference;

  constructor(tally: Tally, reference: Reference = 'Redis') {
    this.#reference = reference;
    this.#tally = tally;
  }

  /** Call it with each of Redis' replies, before `isSame`. */
  follow(words: Words, theirs: RespReply): void {
    const name = words[0]!.toUpperCase();
    const text = theirs.kind === '+' ? textOf(theirs) : null;
    if (name === 'MULTI' && text === 'OK') this.#queued = [];
    if (text === 'QUEUED') {
      this.#queued.push(words);
      return;
    }
    if (name === 'EXEC') {
      this.#tally.inMulti += theirs.items.length;
      for (const [at, item] of theirs.items.entries()) this.follow(this.#queued[at]!, item);
      if (theirs.kind !== '-' && theirs.items.length === 0 && rawText(theirs) !== '*0\r\n') {
        this.#tally.failedWatches++;
      }
    }
    if (text === 'RESET' || (name === 'HELLO' && theirs.kind !== '-')) {
      this.#isResp3 = theirs.kind === '%';
    }
    if (this.#isResp3) this.#tally.inResp3++;
    if (isWrapped(words)) this.#tally.inScripts++;
    if (theirs.kind === '-') this.#tally.errors++;
    else this.#tally.coverage.note(isWrapped(words) ? words.slice(3) : words);
  }

  /** `slackMs`: how far times that came from a relative expiry may differ. */
  isSame(words: Words, theirs: RespReply, ours: RespReply, slackMs: number): boolean {
    if (isWrapped(words)) {
      // A Lua table loses the order of a RESP3 map or set, so the key gets no promise of one.
      const [name, key, ...rest] = words.slice(3);
      const inner = [name!, words[1]!.includes('setresp') ? '' : key!, ...rest];
      return this.isSame(inner, theirs, ours, slackMs);
    }
    const name = words[0]!.toUpperCase();
    if (Buffer.compare(theirs.bytes, ours.bytes) === 0) return true;
    if (this.#reference === 'Redis 8' && isLaterReply(words, theirs, ours)) return true;
    if (theirs.kind !== ours.kind) return false;
    if (theirs.kind === '-') {
      return this.#reference === 'Valkey' && rawText(theirs) === asValkeyError(ours);
    }
    if (ONLY_TYPE.test(words.join(' ').toUpperCase())) {
      return (theirs.value === null) === (ours.value === null);
    }
    const view = VIEWS[name]?.(theirs, words) ?? null;
    if (view !== null) return view === VIEWS[name]!(ours, words);
    if (theirs.items.length !== ours.items.length) return false;
    if (name === 'EXEC') {
      const isSameItem = (item: RespReply, at: number): boolean =>
        this.isSame(this.#queued[at]!, item, ours.items[at]!, slackMs);
      return theirs.items.length > 0 && theirs.items.every(isSameItem);
    }
    if (name.startsWith('H') && TIME_UNITS_MS.has(name.slice(1))) {
      const asKey = [name.slice(1)];
      const isSameItem = (item: RespReply, at: number): boolean =>
        this.isSame(asKey, item, ours.items[at]!, slackMs);
      return theirs.items.length > 0 && theirs.items.every(isSameItem);
    }
    if (name === 'KEYS') return sortedItems(theirs) === sortedItems(ours);
    if (name !== 'SCAN') return isSameTime(name, theirs, ours, slackMs);
    const [cursor, keys] = ours.items as [RespReply, RespReply];
    return textOf(cursor) === '0' && sortedItems(theirs.items[1]!) === sortedItems(keys);
  }
}

function isSameTime(name: string, theirs: RespReply, ours: RespReply, slackMs: number): boolean {
  const unitMs = TIME_UNITS_MS.get(name) ?? Number.NaN;
  const theirMs = Number(textOf(theirs)) * unitMs;
  const ourMs = Number(textOf(ours)) * unitMs;
  return theirMs > 0 && theirMs < ABSOLUTE_MS_MIN && Math.abs(theirMs - ourMs) <= slackMs;
}
