/**
 * The heavy inputs for one row of the table of commands.
 *
 * 1. The node's replies tell what it accepts: an input shrinks until it gets no error. An error that
 *    calls the command malformed fails the trial.
 * 2. A pipeline's length follows from the CPU time that a shorter one has cost the node.
 */
import { COMMAND, type Command, hasFlag } from '../../../src/core/commands/row.ts';
import { encodeCommands, type Word } from '../../../src/core/protocol/resp/client.ts';
import { COMMAND_BYTES_MAX } from '../../../src/core/protocol/resp/parser.ts';
import { PATTERN_BYTES_MAX } from '../../../src/core/transaction.ts';
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../../../src/core/types.ts';
import { demand } from '../harness/verdict.ts';
import {
  dataGroupOf,
  documentOfSize,
  isOnCollections,
  isOnDocuments,
  MIB,
  shortKey,
  slowPattern,
  storeFor,
  valueOfSize,
} from './data.ts';
import { ask, exchange, type Outcome, repeated, succeed, type Words } from './exchange.ts';
import {
  type Form,
  keysOf,
  SCRIPT,
  type Slot,
  textOf,
  type WordOf,
  withRepeats,
  wordsOf,
} from './forms.ts';
import { Stock } from './stock.ts';
import { type TimedNode, TURN_MS_MAX } from './timed-node.ts';
import { isMalformed, validFormsOf } from './valid-forms.ts';

export const PIPELINE_COMMANDS_MAX = 300;
/** With the longest keys, so many commands are more input than one turn takes. */
const FEW_COMMANDS = 40;
/** A command that the node answers by itself is cheap, so its pipeline is this many times as long. */
const LOCAL_FACTOR = 30;
const PIPELINE_BYTES_MAX = 64 * MIB;
const PIPELINE_WORK_MS = 2000;
/** A node that ran a pipeline of this much work without a pause would be well over the limit. */
const BRIEF_PIPELINE_WORK_MS = 1.5 * TURN_MS_MAX;
/** The largest stored string can still grow by this much. */
const ROOM_BYTES = 4096;
/** These rows name no key, but begin the build of an index over all of them. */
const BUILDING = ['ft.create', 'ft.alter'];
const MULTI = encodeCommands([['MULTI'], ['SET', 'logged', '1']]);
const EXEC = encodeCommands([['EXEC']]);
const BAD_WORDS =
  /syntax|wrong number|unknown|unbalanced|invalid|must match|not an? (integer|valid)/i;
const TOO_LONG =
  /TOO_LARGE|WORK_LIMIT|would be larger|longer than|too (many|large|long|big)|at most|exceeds/i;
/** A command that needs its key gets such an error while the key is missing. */
const MISSING_KEY = /^NOGROUP|no such key|key to exist|key that doesn't exist|created at the root/i;

const sameWord: WordOf = ({ word }) => word;
const otherKey: WordOf = (slot, time) => (slot.kind === 'key' ? shortKey(time) : slot.word);
const canDiffer = ({ kind, name, word, repeats }: Slot): boolean =>
  repeats && kind === 'open' && ['1', '*'].includes(word) && !/^l\w+itude$/.test(name);
const otherWord: WordOf = (slot, time) => (canDiffer(slot) ? `${time + 1}` : slot.word);

/** The names of the slots that repeat. */
const repeatedPartOf = (form: Form): string => textOf(form.filter(({ repeats }) => repeats));

/** Which forms get heavy input. A seed chooses among the others. */
export type Breadth =
  /** One form. */
  | 'one'
  /** Each form gets a pipeline. Of those with the same repeated part, one is filled up. */
  | 'each'
  /** Each form gets everything. */
  | 'all';

export class RowTrial {
  readonly #row: Command<unknown>;
  readonly #node: TimedNode;
  readonly #stock: Stock;
  readonly #forms: readonly Form[];
  readonly #group: string;
  readonly #isLocal: boolean;
  /** The forms that end their own connection even with small words. */
  readonly #closing = new Set<Form>();
  /** The forms that the node refuses even on small values, because of its state. */
  readonly #refused = new Set<Form>();

  constructor(row: Command<unknown>, node: TimedNode) {
    this.#row = row;
    this.#node = node;
    this.#stock = new Stock(node);
    this.#forms = validFormsOf(row, node.address);
    this.#group = dataGroupOf(row);
    this.#isLocal = hasFlag(row, COMMAND.LOCAL);
  }

  /** Sends each form with small words, also with a few repetitions. Fails if one is malformed. */
  async checkForms(): Promise<void> {
    const { address } = this.#node;
    demand(this.#forms.length > 0, 'no form of the row has its arity');
    if (this.#row.name.startsWith('evalsha')) {
      await succeed(address, repeated(['SCRIPT', 'LOAD', SCRIPT], 1));
    }
    const faults: string[] = [];
    for (const form of this.#forms) {
      for (const times of repeatedPartOf(form) === '' ? [1] : [1, 3]) {
        await succeed(address, repeated(['FLUSHDB'], 1));
        await storeFor(this.#group, address, keysOf(form), 1);
        const words = times === 1 ? await this.#wordsOf(form) : withRepeats(form, times, sameWord);
        const { error, lost } = await exchange(address, repeated(words, 1));
        if (lost !== null && this.#isLocal) this.#closing.add(form);
        if (error === null) continue;
        this.#refused.add(form);
        if (isMalformed(this.#row, error)) faults.push(`${words.join(' ')} gets ${error}`);
      }
    }
    demand(faults.length === 0, `correct these forms in valid-forms.ts:\n${faults.join('\n')}`);
  }

  async run(breadth: Breadth, seed: number): Promise<void> {
    await this.checkForms();
    const first = seed % this.#forms.length;
    const rotated = [...this.#forms.slice(first), ...this.#forms.slice(0, first)];
    const forms = breadth === 'one' ? rotated.slice(0, 1) : rotated;
    const enlarged = new Set<string>();
    const filled = new Set<string>(['']);
    await this.#sendLongKeys(forms[0]!, breadth === 'each' ? FEW_COMMANDS : PIPELINE_COMMANDS_MAX);
    for (const form of forms) {
      const isLong = breadth === 'all' || form === forms[0];
      await this.#sendPipelines(form, isLong ? PIPELINE_WORK_MS : BRIEF_PIPELINE_WORK_MS);
      for (const slot of form) {
        if (slot.kind !== 'open' || enlarged.has(slot.name)) continue;
        enlarged.add(slot.name);
        await this.#sendLargestWord(form, slot);
      }
      if (filled.has(repeatedPartOf(form))) continue;
      if (breadth !== 'all') filled.add(repeatedPartOf(form));
      await this.#sendMostWords(form);
    }
  }

  async #sendLongKeys(form: Form, times: number): Promise<void> {
    if (keysOf(form).length === 0) return;
    const long = form.map((slot) =>
      slot.kind === 'key' ? { ...slot, word: slot.word.padEnd(KEY_BYTES_MAX, 'a') } : slot,
    );
    await this.#prepare(long, 1);
    await this.#send(form, 'the longest keys', await this.#wordsOf(long), times);
  }

  /** On the largest value that the node accepts, first alone and then in MULTI. */
  async #sendPipelines(form: Form, workMs: number): Promise<void> {
    const hasKeys = keysOf(form).length > 0;
    const largest = VALUE_BYTES_MAX - (isOnCollections(this.#group) ? 0 : ROOM_BYTES);
    const timesMax = PIPELINE_COMMANDS_MAX * (this.#isLocal ? LOCAL_FACTOR : 1);
    for (let bytes = largest; ; bytes >>>= 1) {
      await this.#prepare(form, bytes);
      const words = await this.#wordsOf(form);
      const what = hasKeys ? `values of ${bytes} bytes` : 'as it is';
      const { error, cpuMs } = await this.#send(form, what, words, 1);
      const mustShrink = error !== null && hasKeys && bytes > 1 && !this.#refused.has(form);
      // Refusing the largest value may be costly too.
      if (mustShrink && bytes < largest) continue;
      const times = await this.#lengthen(form, { what, words, workMs, timesMax }, cpuMs);
      if (mustShrink) continue;
      // Commands such as EXEC and RESET are not queued.
      if (hasFlag(this.#row, COMMAND.CONTROL)) return;
      await this.#prepare(form, bytes);
      // The row's first form has shown that a long MULTI of costly commands pauses.
      const isBrief = workMs < PIPELINE_WORK_MS && times < timesMax;
      await this.#sendInMulti(form, what, words, isBrief ? 1 : times);
      return;
    }
  }

  /**
   * Sends longer and longer pipelines, until one is about `workMs` of work. One command has cost
   * `firstMs`. Returns the last length.
   */
  async #lengthen(form: Form, pipeline: Pipeline, firstMs: number): Promise<number> {
    const { what, words, workMs } = pipeline;
    const bytes = words.reduce((sum, { length }) => sum + length, 0);
    const timesMax = Math.min(pipeline.timesMax, Math.floor(PIPELINE_BYTES_MAX / bytes));
    let times = 1;
    for (let cpuMs = firstMs; times < timesMax && cpuMs < 0.75 * workMs;) {
      times = Math.min(timesMax, Math.ceil((times * workMs) / cpuMs));
      ({ cpuMs } = await this.#send(form, what, words, times));
    }
    return times;
  }

  /** Tries a value, a pattern, and the last offset in bits and in bytes. */
  async #sendLargestWord(form: Form, slot: Slot): Promise<void> {
    const candidates: readonly (readonly [string, Word])[] = [
      [`${VALUE_BYTES_MAX} bytes`, valueOfSize(VALUE_BYTES_MAX)],
      ...(slot.name === 'json'
        ? [['the largest document', documentOfSize(VALUE_BYTES_MAX)] as const]
        : []),
      ['a slow pattern', slowPattern(PATTERN_BYTES_MAX)],
      ['the last bit', `${8 * VALUE_BYTES_MAX - 64}`],
      ['the last byte', `${VALUE_BYTES_MAX - 1}`],
    ];
    for (const [text, candidate] of candidates) {
      const words = (await this.#wordsOf(form)).with(form.indexOf(slot), candidate);
      const what = `${text} as ${slot.name}`;
      await this.#prepare(form, null);
      let { error } = await this.#send(form, what, words, 1);
      if (MISSING_KEY.test(error ?? '')) {
        await this.#prepare(form, 1);
        ({ error } = await this.#send(form, what, words, 1));
      }
      if (error !== null) continue;
      await this.#prepare(form, VALUE_BYTES_MAX);
      const { cpuMs } = await this.#send(form, what, words, 1);
      const [workMs, timesMax] = [BRIEF_PIPELINE_WORK_MS, PIPELINE_COMMANDS_MAX];
      await this.#lengthen(form, { what, words, workMs, timesMax }, cpuMs);
      if (!this.#isLocal) await this.#sendInMulti(form, what, words, 1);
      return;
    }
  }

  /** The repeated part fills the command: on the largest value, on missing keys, on stored keys. */
  async #sendMostWords(form: Form): Promise<void> {
    await this.#prepare(form, VALUE_BYTES_MAX);
    await this.#sendLongest(form, 'the same words', sameWord);
    if (!form.some(({ kind, repeats }) => kind === 'key' && repeats)) {
      if (form.some(canDiffer)) await this.#sendLongest(form, 'other words', otherWord);
      return;
    }
    await this.#prepare(form, null);
    const times = await this.#sendLongest(form, 'missing keys', otherKey);
    await this.#prepare(form, null, times);
    await this.#sendLongest(form, 'stored keys', otherKey, times);
  }

  /** Returns the number of repetitions that was accepted. */
  async #sendLongest(
    form: Form,
    what: string,
    wordOf: WordOf,
    timesMax = timesThatFit(form, wordOf),
  ): Promise<number> {
    for (let times = timesMax; times > 1; times >>>= 1) {
      const words = withRepeats(form, times, wordOf);
      const { error, cpuMs } = await this.#send(form, `${times} times ${what}`, words, 1);
      if (error === null || !isMalformed(this.#row, error)) return times;
      // The first key has ended it. An eighth as many stored keys are still too much work.
      if (wordOf === otherKey && MISSING_KEY.test(error)) return times >>> 3;
      // Another error is also a limit, if a shorter command does not get it.
      const mayBeLimit = TOO_LONG.test(error) || (times > 3 && !BAD_WORDS.test(error));
      demand(mayBeLimit, `${textOf(form)} with ${times} times ${what} is malformed: ${error}`);
      // Repeating a large value has used up a request's work. Half as often would do just the same.
      if (wordOf === sameWord && cpuMs > PIPELINE_WORK_MS / 2) break;
    }
    return 1;
  }

  /** Gives the form's keys values of `bytes`. Null: they stay missing, and an index has one document. */
  #prepare(form: Form, bytes: number | null, smallKeys = 0): Promise<void> {
    const keys = bytes === null ? [] : keysOf(form);
    const spansKeys = hasFlag(this.#row, COMMAND.SPANS_KEYS) || BUILDING.includes(this.#row.name);
    const isListed = spansKeys && !(bytes === null && isOnDocuments(this.#group));
    return this.#stock.provide({
      group: this.#group,
      keys,
      bytes: keys.length === 0 ? 0 : bytes!,
      smallKeys,
      isListed,
    });
  }

  /** A payload has a checksum, so the node makes it from what it holds. */
  async #wordsOf(form: Form): Promise<Word[]> {
    const words: Word[] = wordsOf(form);
    const at = form.findIndex(({ name }) => name === 'serialized-value' || name === 'payload');
    if (at < 0 || !this.#row.name.includes('restore')) return words;
    const [key] = keysOf(form);
    const dump = key === undefined ? ['FUNCTION', 'DUMP'] : ['DUMP', key];
    const { value } = (await ask(this.#node.address, [dump]))[0]!;
    return value === null ? words : words.with(at, value);
  }

  #send(form: Form, what: string, words: Words, times: number): Promise<Cost> {
    const pieces = repeated(words, times);
    return this.#exchange(form, `${times} × ${textOf(form)}, ${what}`, pieces, times);
  }

  /** The write puts even a read into the log. */
  #sendInMulti(form: Form, what: string, words: Words, times: number): Promise<Cost> {
    const pieces = [MULTI, ...repeated(words, times), EXEC];
    return this.#exchange(form, `${times} × ${textOf(form)} in MULTI, ${what}`, pieces, times + 3);
  }

  #exchange(form: Form, what: string, pieces: Uint8Array[], replies: number): Promise<Cost> {
    if (hasFlag(this.#row, COMMAND.WRITES)) this.#stock.noteWrite();
    return this.#node.watch(what, async () => {
      const before = this.#node.cpuMs;
      const outcome = await exchange(this.#node.address, pieces);
      demand(outcome.unavailable === null, `${outcome.unavailable}`);
      demand(outcome.lost === null || this.#closing.has(form), `${outcome.lost}`);
      // Only a local command can turn replies off.
      demand(this.#isLocal || outcome.replies === replies, `${outcome.replies} replies`);
      return { ...outcome, cpuMs: this.#node.cpuMs - before };
    });
  }
}

interface Cost extends Outcome {
  /** The CPU time of the node's main thread. */
  readonly cpuMs: number;
}

interface Pipeline {
  readonly what: string;
  readonly words: Words;
  readonly workMs: number;
  readonly timesMax: number;
}

function timesThatFit(form: Form, wordOf: WordOf): number {
  const part = form.filter(({ repeats }) => repeats);
  // The counts of words and of repetitions get more digits.
  let left = COMMAND_BYTES_MAX - encodeCommands([wordsOf(form)]).length - 16;
  for (let times = 0; ; times++) {
    for (const slot of part) {
      const { length } = wordOf(slot, times);
      left -= `$${length}\r\n\r\n`.length + length;
    }
    if (left < 0) return times;
  }
}
