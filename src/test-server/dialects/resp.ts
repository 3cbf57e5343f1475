/** Redis' protocol, and Redis' commands wherever they occur. */
import type { Failure } from '../../base/errors.ts';
import { storeCommand } from '../../core/apply/table.ts';
import { Arguments } from '../../core/commands/arguments.ts';
import { refusalText } from '../../core/commands/failures.ts';
import { COMMAND, hasFlag } from '../../core/commands/row.ts';
import { encodeCommands, RespReader, type RespReply } from '../../core/protocol/resp/client.ts';
import { Parser } from '../../core/protocol/resp/parser.ts';
import { listText, wordText } from '../story.ts';
import { type Command, type Dialect, NO_BYTES, opaque, type Request } from './dialect.ts';

/** A longer answer is described only by its size. */
const DESCRIBED_BYTES_MAX = 64 * 1024;
const ERROR_LENGTH_MAX = 100;
const LOCAL_WORDS = ['MULTI', 'DISCARD', 'UNWATCH'];
const TRANSACTION_WORDS = [...LOCAL_WORDS, 'EXEC', 'WATCH'];

export class RespDialect implements Dialect {
  readonly isMultiplexed = false;
  readonly home = 0;
  readonly #parser = new Parser();
  readonly #args = new Arguments();
  #isBroken = false;
  /** Null outside MULTI. */
  #queue: { hasWrite: boolean } | null = null;

  cut(source: Uint8Array): Request | null {
    if (this.#isBroken) return opaque(source);
    const [parser, args] = [this.#parser, this.#args];
    parser.at = 0;
    const parsed = parser.parse(source, source.length, args);
    if (parsed === 'more') return null;
    this.#isBroken = parsed === 'broken';
    const bytes = this.#isBroken ? source : source.subarray(0, parser.at);
    if (parsed !== 'command') return opaque(bytes);
    const words = controlWords(args);
    if (words !== null) return { bytes, command: null, control: { words, reply: controlReply } };
    return { bytes, command: this.#commandOf(args), control: null };
  }

  describe(output: Uint8Array): string | null {
    return describeReplies(output);
  }

  #commandOf(args: Arguments): Command | null {
    if (args.count === 1 && args.is(0, 'RESET')) this.#queue = null;
    const word = TRANSACTION_WORDS.find((each) => args.is(0, each));
    if (word === undefined && storeCommand(args) === null) return null;
    const queue = this.#queue;
    if (word === 'MULTI') this.#queue ??= { hasWrite: false };
    if (word === 'EXEC' || word === 'DISCARD') this.#queue = null;
    if (queue !== null) queue.hasWrite ||= isWrite(args);
    const key = queue === null ? lockKey(args) : null;
    // As at a node, a refused EXEC ends its transaction, and a refused part of one dooms it.
    const instead = word === 'EXEC' ? 'DISCARD' : queue === null ? null : 'TEST';
    const refuse = () => ({
      toClient: Buffer.from(`-${refusalText('OVERLOADED')}\r\n`),
      toNode: instead === null ? NO_BYTES : encodeCommands([[instead]]),
    });
    return {
      text: commandText(args),
      isWrite: queue === null ? isWrite(args) : word === 'EXEC' && queue.hasWrite,
      lock: key && { key, database: null },
      refuse: LOCAL_WORDS.includes(word ?? '') ? null : refuse,
    };
  }
}

const wordsOf = (args: Arguments): number[] => Array.from({ length: args.count }, (_, at) => at);

export const commandText = (args: Arguments): string =>
  listText(wordsOf(args), (at) => wordText(args.view(at)));

/** Null: it is no TEST command. */
export function controlWords(args: Arguments): string[] | null {
  if (!args.is(0, 'TEST')) return null;
  return wordsOf(args)
    .slice(1)
    .map((at) => Buffer.from(args.view(at)).toString());
}

export function controlReply(result: string | Failure): Uint8Array {
  if (typeof result === 'string') {
    return Buffer.from(`$${Buffer.byteLength(result)}\r\n${result}\r\n`);
  }
  return Buffer.from(`-ERR ${result.code} ${result.detail.replace(/[\r\n]/g, ' ')}\r\n`);
}

export function isWrite(args: Arguments): boolean {
  const row = storeCommand(args);
  return row !== null && hasFlag(row, COMMAND.WRITES) && row.name !== 'lease|renew';
}

/** The key of a command that may take a lock. A script shows that only by its key's name. */
export function lockKey(args: Arguments): Uint8Array | null {
  const row = storeCommand(args);
  if (row === null) return null;
  const isScript = hasFlag(row, COMMAND.SCRIPT) && args.count > 3 && args.text(2) !== '0';
  if (isScript) return /(?<![bc])lock|mutex/i.test(args.text(3)) ? args.view(3).slice() : null;
  if (row.name === 'lease|grant') return args.view(2).slice();
  const hasNx = row.name === 'set' && wordsOf(args).some((at) => at > 2 && args.is(at, 'NX'));
  return hasNx || row.name === 'setnx' ? args.view(1).slice() : null;
}

export function describeReplies(output: Uint8Array): string | null {
  if (output.length > DESCRIBED_BYTES_MAX) return `(${output.length} bytes)`;
  const replies = new RespReader().receive(output).filter(({ kind }) => kind !== '>');
  return replies.length === 0 ? null : listText(replies, replyText, '; ');
}

function replyText({ kind, value, items, bytes }: RespReply): string {
  if (kind === '-') return `error ${Buffer.from(value!).toString('latin1', 0, ERROR_LENGTH_MAX)}`;
  if (value !== null) return wordText(value);
  const isNull = kind === '_' || bytes[1] === '-'.charCodeAt(0);
  return isNull ? 'nil' : `[${listText(items, replyText, ', ')}]`;
}
