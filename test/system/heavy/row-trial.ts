/**
 * The heavy inputs for one row of the table of commands. The node's replies tell what it accepts:
 * an input shrinks until it gets no error.
 */
import { COMMAND, type Command, hasFlag } from '../../../src/core/commands/row.ts';
import { encodeCommands, type Word } from '../../../src/core/protocol/resp/client.ts';
import { COMMAND_BYTES_MAX } from '../../../src/core/protocol/resp/parser.ts';
import { PATTERN_BYTES_MAX } from '../../../src/core/transaction.ts';
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../../../src/core/types.ts';
import { demand } from '../harness/verdict.ts';
import {
  dataGroupOf,
  flush,
  isOnCollections,
  MIB,
  scaled,
  shortKey,
  slowPattern,
  storeFor,
  storeLongKeys,
  storeShortKeys,
  valueOfSize,
} from './data.ts';
import { exchange, type Outcome, repeated, type Words } from './exchange.ts';
import { type Form, formsOf, keysOf, type Slot, textOf, withRepeats, wordsOf } from './forms.ts';
import type { Target } from './target.ts';

const INVALID = /syntax|wrong number|unknown|unrecognized|invalid|not an? (integer|valid)/i;
/** The first stands for CLUSTER's unknown subcommands. Only redis-py gets an answer to the second. */
const ALWAYS_UNKNOWN = ['cluster', 'sentinel|masters'];
/** A command that the node answers by itself is cheap, so its pipeline is this many times as long. */
const LOCAL_FACTOR = 30;
const PIPELINE_BYTES_MAX = 64 * MIB;
/** The largest stored value can still grow by this much. */
const ROOM_BYTES = 4096;
const LISTED_KEYS = 20_000;
const MULTI = encodeCommands([['MULTI'], ['SET', 'logged', '1']]);
const EXEC = encodeCommands([['EXEC']]);

export interface Sizes {
  /** The share of the limits on values and commands. */
  readonly scale: number;
  /** The commands in a long pipeline. */
  readonly pipeline: number;
}

export class RowTrial {
  readonly #row: Command<unknown>;
  readonly #target: Target;
  readonly #sizes: Sizes;
  readonly #isLocal: boolean;
  readonly #valueBytes: number;
  /** The forms that end their own connection even with small words. */
  readonly #closing = new Set<Form>();

  constructor(row: Command<unknown>, target: Target, sizes: Sizes) {
    this.#row = row;
    this.#target = target;
    this.#sizes = sizes;
    this.#isLocal = hasFlag(row, COMMAND.LOCAL);
    this.#valueBytes = scaled(VALUE_BYTES_MAX, sizes.scale);
  }

  /** Fails if there is none. */
  async validForms(): Promise<Form[]> {
    const valid: Form[] = [];
    let complaint = 'no form has its arity';
    for (const form of formsOf(this.#row)) {
      await storeFor(dataGroupOf(this.#row), this.#target.address, keysOf(form), 1);
      const { error, lost } = await exchange(this.#target.address, repeated(wordsOf(form), 1));
      if (lost !== null && this.#isLocal) this.#closing.add(form);
      const isValid = error === null || !INVALID.test(error);
      if (isValid || ALWAYS_UNKNOWN.includes(this.#row.name)) valid.push(form);
      else complaint = `${wordsOf(form).join(' ')} gets ${error}`;
    }
    demand(valid.length > 0, `no valid command follows from the row: ${complaint}`);
    return valid;
  }

  async run(forms: readonly Form[]): Promise<void> {
    await this.#sendLongKeys(forms[0]!);
    const enlarged = new Set<string>();
    for (const form of forms) {
      await this.#sendPipeline(form);
      for (const slot of form) {
        if (slot.kind !== 'open' || enlarged.has(slot.name)) continue;
        enlarged.add(slot.name);
        await this.#sendLargestWord(form, slot);
      }
      if (form.some(({ repeats }) => repeats)) await this.#sendMostWords(form);
    }
  }

  async #sendLongKeys(form: Form): Promise<void> {
    if (keysOf(form).length === 0) return;
    const long = form.map((slot) =>
      slot.kind === 'key' ? { ...slot, word: slot.word.padEnd(KEY_BYTES_MAX, 'a') } : slot,
    );
    await this.#prepare(long, 1);
    await this.#send(form, 'the longest keys', wordsOf(long), this.#sizes.pipeline);
  }

  /** On the largest value, and if that is refused, also on the largest that is accepted. */
  async #sendPipeline(form: Form): Promise<void> {
    const words = wordsOf(form);
    const times = this.#sizes.pipeline * (this.#isLocal ? LOCAL_FACTOR : 1);
    let bytes = Math.max(1, this.#valueBytes - ROOM_BYTES);
    await this.#prepare(form, bytes);
    const what = (): string => (keysOf(form).length > 0 ? `values of ${bytes} bytes` : 'as it is');
    let { errorAt } = await this.#send(form, what(), words, times);
    if (errorAt === 0 && keysOf(form).length > 0) {
      while (errorAt === 0 && bytes > 1) {
        bytes >>>= 1;
        await this.#prepare(form, bytes);
        ({ errorAt } = await this.#send(form, what(), words, 1));
      }
      await this.#send(form, what(), words, times);
    }
    // Commands such as EXEC and RESET are not queued.
    if (hasFlag(this.#row, COMMAND.CONTROL)) return;
    if (hasFlag(this.#row, COMMAND.WRITES)) await this.#prepare(form, bytes);
    await this.#sendInMulti(form, what(), words, times);
  }

  /** Tries a value, a pattern, and the last offset in bits and in bytes. */
  async #sendLargestWord(form: Form, slot: Slot): Promise<void> {
    const bytes = this.#valueBytes;
    const candidates: readonly (readonly [string, Word])[] = [
      [`${bytes} bytes`, valueOfSize(bytes)],
      ['a slow pattern', slowPattern(PATTERN_BYTES_MAX)],
      ['the last bit', `${8 * bytes - 64}`],
      ['the last byte', `${bytes - 1}`],
    ];
    for (const [text, candidate] of candidates) {
      const words = form.map((it) => (it === slot ? candidate : it.word));
      const what = `${text} as ${slot.name}`;
      await this.#prepare(form, null);
      if ((await this.#send(form, what, words, 1)).error !== null) continue;
      await this.#prepare(form, bytes);
      const times = Math.floor((PIPELINE_BYTES_MAX * this.#sizes.scale) / candidate.length);
      await this.#send(form, what, words, Math.min(times, this.#sizes.pipeline));
      if (!this.#isLocal) await this.#sendInMulti(form, what, words, 1);
      return;
    }
  }

  /** The repeated part fills the command: on the largest value, on missing keys, on stored keys. */
  async #sendMostWords(form: Form): Promise<void> {
    const distinct = (slot: Slot, time: number): string =>
      slot.kind === 'key' ? shortKey(time) : slot.word;
    await this.#prepare(form, this.#valueBytes);
    await this.#sendLongest(form, 'the same words', ({ word }) => word);
    if (isOnCollections(dataGroupOf(this.#row))) {
      const other = (slot: Slot, time: number) => (slot.kind === 'open' ? `${time}` : slot.word);
      await this.#sendLongest(form, 'other words', other);
    }
    if (!form.some(({ kind, repeats }) => kind === 'key' && repeats)) return;
    await this.#prepare(form, null);
    const times = await this.#sendLongest(form, 'missing keys', distinct);
    await this.#target.watch('storing keys', () => storeShortKeys(this.#target.address, times));
    await this.#sendLongest(form, 'stored keys', distinct, times);
  }

  /** Returns the number of repetitions that was accepted. */
  async #sendLongest(
    form: Form,
    what: string,
    wordOf: (slot: Slot, time: number) => string,
    timesMax = this.#timesThatFit(form, wordOf),
  ): Promise<number> {
    for (let times = timesMax; times > 1; times >>>= 1) {
      const words = withRepeats(form, times, wordOf);
      const { error } = await this.#send(form, `${times} times ${what}`, words, 1);
      if (error === null) return times;
    }
    return 1;
  }

  #timesThatFit(form: Form, wordOf: (slot: Slot, time: number) => string): number {
    const group = form.filter(({ repeats }) => repeats);
    let left = COMMAND_BYTES_MAX * this.#sizes.scale - encodeCommands([wordsOf(form)]).length - 8;
    for (let times = 0; ; times++) {
      for (const slot of group) {
        const { length } = wordOf(slot, times);
        left -= `$${length}\r\n\r\n`.length + length;
      }
      if (left < 0) return times;
    }
  }

  /** Empties the store, and gives the form's keys values of `bytes`. Null: they stay missing. */
  async #prepare(form: Form, bytes: number | null): Promise<void> {
    const { address } = this.#target;
    await this.#target.watch(`${textOf(form)}: storing its keys`, async () => {
      await flush(address);
      if (bytes !== null) await storeFor(dataGroupOf(this.#row), address, keysOf(form), bytes);
      if (!hasFlag(this.#row, COMMAND.SPANS_KEYS)) return;
      await storeLongKeys(address);
      await storeShortKeys(address, scaled(LISTED_KEYS, this.#sizes.scale));
    });
  }

  #send(form: Form, what: string, words: Words, times: number): Promise<Outcome> {
    return this.#exchange(
      form,
      `${times} × ${textOf(form)}, ${what}`,
      repeated(words, times),
      times,
    );
  }

  /** The write puts even a read into the log. */
  #sendInMulti(form: Form, what: string, words: Words, times: number): Promise<Outcome> {
    const pieces = [MULTI, ...repeated(words, times), EXEC];
    return this.#exchange(form, `${times} × ${textOf(form)} in MULTI, ${what}`, pieces, times + 3);
  }

  #exchange(form: Form, what: string, pieces: Uint8Array[], replies: number): Promise<Outcome> {
    return this.#target.watch(what, async () => {
      const outcome = await exchange(this.#target.address, pieces);
      demand(outcome.unavailable === null, `${outcome.unavailable}`);
      demand(outcome.lost === null || this.#closing.has(form), `${outcome.lost}`);
      // Only a local command can turn replies off.
      demand(this.#isLocal || outcome.replies === replies, `${outcome.replies} replies`);
      return outcome;
    });
  }
}
