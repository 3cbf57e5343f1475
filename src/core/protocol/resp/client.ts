/** The client side of RESP, for `kv import`, tests and the simulator. It allocates freely. */
import { concatBytes } from '../../../base/bytes.ts';
import { latin1, latin1Bytes } from '../../commands/arguments.ts';
import { appendGather, dropGathered, newGather } from '../gather.ts';

/** A string has one character for each byte. */
export type Word = string | Uint8Array;

const CRLF = latin1Bytes('\r\n');

export function encodeCommands(commands: readonly (readonly Word[])[]): Uint8Array {
  const parts: Uint8Array[] = [];
  let text = '';
  for (const words of commands) {
    text += `*${words.length}\r\n`;
    for (const word of words) {
      text += `$${word.length}\r\n`;
      if (typeof word === 'string') text += `${word}\r\n`;
      else {
        parts.push(latin1Bytes(text), word, CRLF);
        text = '';
      }
    }
  }
  parts.push(latin1Bytes(text));
  return concatBytes(parts);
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

/** The length in an item's first line. -1: it has none. */
const sizeIn = (kind: string, line: Uint8Array): number =>
  LINE_KINDS.includes(kind) || kind === '_' ? -1 : Number(latin1(line));

const isBulk = (kind: string): boolean => kind === '$' || kind === '=';

const itemsOf = (kind: string, size: number): number =>
  isBulk(kind) ? 0 : size * (kind === '%' ? 2 : 1);

/** The reply at `at` is complete and valid. */
function parseReply(source: Uint8Array, at: number): RespReply {
  const kind = String.fromCharCode(source[at]!);
  let end = source.indexOf(10, at) + 1;
  const line = source.subarray(at + 1, end - 2);
  const size = sizeIn(kind, line);
  let value = LINE_KINDS.includes(kind) ? line : null;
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

  /** Returns the replies that `bytes` complete. They own their bytes. */
  receive(bytes: Uint8Array): RespReply[] {
    appendGather(this.#tail, bytes);
    const source = this.#tail.bytes.subarray(0, this.#tail.used);
    const replies: RespReply[] = [];
    let start = 0;
    while (this.#passItem(source)) {
      if (this.#lacking.length > 0) continue;
      replies.push(parseReply(source.slice(start, this.#at), 0));
      start = this.#at;
    }
    dropGathered(this.#tail, start);
    this.#at -= start;
    return replies;
  }

  /** Passes a value, or the head of an array. False: it is incomplete or broken. */
  #passItem(source: Uint8Array): boolean {
    const at = this.#at;
    const lacking = this.#lacking;
    if (at === source.length || this.isBroken) return false;
    const kind = String.fromCharCode(source[at]!);
    if (!KINDS.includes(kind) || lacking.length > DEPTH_MAX) return this.#break();
    let end = source.indexOf(10, at) + 1;
    if (end === 0) return false;
    const size = sizeIn(kind, source.subarray(at + 1, end - 2));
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
