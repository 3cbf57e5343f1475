/** The client side of RESP, for `kv import`, tests and the simulator. It allocates freely. */
import { latin1 } from '../../commands/arguments.ts';
import { appendGather, dropGathered, largeBytes, newGather, takeGathered } from '../gather.ts';

/** A string has one character for each byte. */
export type Word = string | Uint8Array;

/** The first line of an array or a string: a character, at most ten digits, CR and LF. */
const HEAD_BYTES_MAX = 13;
const [CR, LF, ZERO] = [13, 10, 48];

export function encodeCommands(commands: readonly (readonly Word[])[]): Uint8Array {
  let room = 0;
  for (const words of commands) {
    room += HEAD_BYTES_MAX;
    for (const word of words) room += HEAD_BYTES_MAX + word.length + 2;
  }
  const bytes = new Uint8Array(room);
  let at = 0;
  const putLine = (word: Word): void => {
    if (typeof word !== 'string') bytes.set(word, at);
    else for (let n = 0; n < word.length; n++) bytes[at + n] = word.charCodeAt(n);
    at += word.length;
    bytes[at++] = CR;
    bytes[at++] = LF;
  };
  for (const words of commands) {
    putLine(`*${words.length}`);
    for (const word of words) {
      putLine(`$${word.length}`);
      putLine(word);
    }
  }
  return bytes.subarray(0, at);
}

export interface RespReply {
  /** The first character, such as `+`, `-`, `:`, `$` or `*`. */
  readonly kind: string;
  /** The reply as it was sent. */
  readonly bytes: Uint8Array;
  /** The content of a string, an error or a number. Null: a null or a collection. */
  readonly value: Uint8Array | null;
  /** The elements of an array or a set, or a map's keys and values in turn. */
  readonly items: readonly RespReply[];
}

export const textOf = ({ value }: RespReply): string | null =>
  value === null ? null : latin1(value);

const KINDS = '+-:,#(_$=*~%>';
const LINE_KINDS = '+-:,#(';
const DEPTH_MAX = 32;

/** The length in an item's first line, which lies in [from, to). -1: it has none. */
function sizeIn(kind: string, source: Uint8Array, from: number, to: number): number {
  if (LINE_KINDS.includes(kind) || kind === '_') return -1;
  let size = 0;
  for (let at = from; at < to; at++) {
    const digit = source[at]! - ZERO;
    if (digit < 0 || digit > 9) return Number(latin1(source.subarray(from, to)));
    size = size * 10 + digit;
  }
  return size;
}

const isBulk = (kind: string): boolean => kind === '$' || kind === '=';

const itemsOf = (kind: string, size: number): number =>
  isBulk(kind) ? 0 : size * (kind === '%' ? 2 : 1);

/** The reply at `at` is complete and valid. */
function parseReply(source: Uint8Array, at: number): RespReply {
  const kind = String.fromCharCode(source[at]!);
  let end = source.indexOf(LF, at) + 1;
  const size = sizeIn(kind, source, at + 1, end - 2);
  let value = LINE_KINDS.includes(kind) ? source.subarray(at + 1, end - 2) : null;
  if (size >= 0 && isBulk(kind)) {
    value = source.subarray(end, end + size);
    end += size + 2;
  }
  const items: RespReply[] = [];
  for (let left = itemsOf(kind, size); left > 0; left--) {
    const item = parseReply(source, end);
    items.push(item);
    end += item.bytes.length;
  }
  return { kind, bytes: source.subarray(at, end), value, items };
}

/** It looks at each item of a long reply once while it arrives, and parses the reply at its end. */
export class RespReader {
  /** The bytes are not RESP. No more replies follow. */
  isBroken = false;
  readonly #tail = newGather();
  /** Where the next item starts. */
  #at = 0;
  /** How many items each open array still lacks, the outermost first. */
  readonly #lacking: number[] = [];

  /** Returns the replies that `bytes` complete. They share one copy of their bytes. */
  receive(bytes: Uint8Array): RespReply[] {
    appendGather(this.#tail, bytes);
    const source = this.#tail.bytes.subarray(0, this.#tail.used);
    let end = 0;
    while (this.#passItem(source)) if (this.#lacking.length === 0) end = this.#at;
    // A large buffer that ends with its reply is handed over, which saves a copy of a long value.
    const isTaken = end === source.length && largeBytes(this.#tail) > 0;
    const whole = isTaken ? takeGathered(this.#tail) : source.slice(0, end);
    const replies: RespReply[] = [];
    for (let at = 0; at < end; at += replies.at(-1)!.bytes.length) {
      replies.push(parseReply(whole, at));
    }
    if (!isTaken) dropGathered(this.#tail, end);
    this.#at -= end;
    return replies;
  }

  /** Passes a value, or the head of an array. False: it is incomplete or broken. */
  #passItem(source: Uint8Array): boolean {
    const at = this.#at;
    const lacking = this.#lacking;
    if (at === source.length || this.isBroken) return false;
    const kind = String.fromCharCode(source[at]!);
    if (!KINDS.includes(kind) || lacking.length > DEPTH_MAX) return this.#break();
    let end = source.indexOf(LF, at) + 1;
    if (end === 0) return false;
    const size = sizeIn(kind, source, at + 1, end - 2);
    if (!Number.isSafeInteger(size)) return this.#break();
    if (size >= 0 && isBulk(kind)) end += size + 2;
    if (end > source.length) return false;
    this.#at = end;
    if (itemsOf(kind, size) > 0) lacking.push(itemsOf(kind, size));
    else while (lacking.length > 0 && --lacking[lacking.length - 1]! === 0) lacking.pop();
    return true;
  }

  #break(): false {
    this.isBroken = true;
    return false;
  }
}
