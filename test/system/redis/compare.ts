/** Compares Redis' reply with ours. They must be the same bytes, except as listed here. */
import { latin1 } from '../../../src/core/commands/arguments.ts';
import { type RespReply, textOf } from '../../../src/core/protocol/resp/client.ts';
import { ABSOLUTE_MS_MIN, type Words, WRAPPERS } from './random-commands.ts';
import { TYPE_TESTS, type TypeTest } from './types/index.ts';

const VIEWS: TypeTest['views'] = Object.assign({}, ...TYPE_TESTS.map(({ views }) => views));

/** These name the server or are random, so only the type of the reply must match. */
const ONLY_TYPE = /^(HELLO|TIME|INFO( SERVER|$)|CLIENT ID|COMMAND(?! \w+ ZZ$)|WAIT|RANDOMKEY)/;
const TIME_UNITS_MS = new Map([
  ['TTL', 1000],
  ['PTTL', 1],
  ['EXPIRETIME', 1000],
  ['PEXPIRETIME', 1],
]);

export const rawText = ({ bytes }: RespReply): string => latin1(bytes);

const sortedItems = ({ items }: RespReply): string => JSON.stringify(items.map(rawText).sort());

/** Follows one connection, to know which commands an EXEC answers. */
export class Comparison {
  #queued: Words[] = [];

  /** `slackMs`: how far times that came from a relative expiry may differ. */
  isSame(words: Words, theirs: RespReply, ours: RespReply, slackMs: number): boolean {
    if (words[0] === 'EVAL' && WRAPPERS.includes(words[1]!)) {
      // A Lua table loses the order of a RESP3 map or set, so the key gets no promise of one.
      const [name, key, ...rest] = words.slice(3);
      const inner = [name!, words[1]!.includes('setresp') ? '' : key!, ...rest];
      return this.isSame(inner, theirs, ours, slackMs);
    }
    const name = words[0]!.toUpperCase();
    const text = rawText(theirs);
    if (name === 'MULTI' && text === '+OK\r\n') this.#queued = [];
    if (text === '+QUEUED\r\n') this.#queued.push(words);
    if (text === rawText(ours)) return true;
    if (theirs.kind !== ours.kind || theirs.kind === '-') return false;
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
