/** What a running JSON command has: its words, its keys and its reply. Its methods refuse what is invalid. */
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import { refusalOf, refuse } from '../../budget/refusal.ts';
import { SINCE } from '../../capabilities.ts';
import { type Arguments, QUOTED_BYTES_MAX } from '../../commands/arguments.ts';
import type { Collection, Span } from '../../commands/collection.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { NOT_AN_INTEGER_TEXT } from '../../commands/replies.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { JSON_DOCUMENT, storeText, textOf } from './document.ts';
import type { Edits } from './edits.ts';
import { JsonMeter, PATH_BYTES_MAX } from './limits.ts';
import { type Parsed, parse } from './parse.ts';
import { type JsonPath, LEGACY_ROOT, PATH_BYTE_WORK, parsePath, type Step } from './path.ts';
import { select } from './select.ts';
import { type JsonTree, type Node, treeOf } from './tree.ts';

/** Redis' JSON commands do not say WRONGTYPE. */
export const OTHER_TYPE = 'Existing key has wrong Redis type';
export const NO_SUCH_KEY = "ERR could not perform this operation on a key that doesn't exist";
/** The work of throwing and catching a refusal. */
export const REFUSAL_WORK = 32 * WORK.KEY;

export const noSuchPath = (path: string): string =>
  `ERR Path '${path.slice(0, QUOTED_BYTES_MAX)}' does not exist`;

export class JsonCall {
  readonly args: Arguments;
  readonly keys: KeySpace;
  readonly out: RespWriter;
  readonly meter: JsonMeter;

  constructor(args: Arguments, keys: KeySpace, out: RespWriter) {
    this.args = args;
    this.keys = keys;
    this.out = out;
    this.meter = new JsonMeter(keys);
  }

  /** Lower feature levels differ from Redis in a few edge cases, and replay so. */
  get isAsInRedis(): boolean {
    return this.keys.level >= SINCE.jsonAsInRedis;
  }

  /** It may be missing. */
  document(word = 1): Collection {
    return this.keys.collection(this.args, word, JSON_DOCUMENT) ?? refuse(OTHER_TYPE);
  }

  /** Without that word, it is the legacy path of the root. */
  path(word: number): JsonPath {
    const { args } = this;
    if (word >= args.count) return LEGACY_ROOT;
    this.meter.spend(PATH_BYTE_WORK * Math.min(args.bytes[word]!, PATH_BYTES_MAX));
    const path = parsePath(args.span(word));
    return typeof path === 'string' ? refuse(path) : path;
  }

  value(word: number): Job<Parsed> {
    this.meter.noteText(this.args.bytes[word]!);
    this.meter.spend(WORK.KEY);
    return parse(this.args.span(word), this.meter);
  }

  /** Without that word, it is `usual`. */
  integer(word: number, usual = 0): number {
    if (word >= this.args.count) return usual;
    return this.args.integer(word) ?? refuse(NOT_AN_INTEGER_TEXT);
  }

  /** For a command whose last words are optional. */
  allowWords(count: number): void {
    if (this.args.count <= count) return;
    refuse(`ERR wrong number of arguments for '${this.args.text(0).toLowerCase()}' command`);
  }

  text(document: Collection): Span {
    const text = textOf(document);
    this.meter.noteText(text.bytes);
    return text;
  }

  tree(document: Collection): Job<JsonTree> {
    return treeOf(this.text(document), this.meter);
  }

  select(tree: JsonTree, steps: readonly Step[]): Job<Node[]> {
    return select(tree, steps, this.isAsInRedis);
  }

  /** It must be the command's last step, because a later refusal would not undo it. */
  *apply(document: Collection, edits: Edits): Job {
    if (!edits.isEmpty) storeText(document, yield* edits.result(), this.keys);
  }
}

/** Makes a row's function of `run`. A refusal replaces whatever `run` has replied so far. */
export const jsonCommand = (run: (call: JsonCall) => Job) =>
  function* (args: Arguments, keys: KeySpace, out: RespWriter): Job {
    const { mark } = out;
    keys.spend(2 * WORK.KEY);
    try {
      yield* run(new JsonCall(args, keys, out));
    } catch (error) {
      const reply = refusalOf(error);
      keys.spend(REFUSAL_WORK + out.mark - mark);
      out.cut(mark);
      out.error(reply);
    }
  };
