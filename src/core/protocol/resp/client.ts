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
const DEPTH_MAX = 32;

export class RespReader {
  /** The bytes are not RESP. No more replies follow. */
  isBroken = false;
  readonly #tail = newGather();

  /** Returns the replies that `bytes` complete. They own their bytes. */
  receive(bytes: Uint8Array): RespReply[] {
    appendGather(this.#tail, bytes);
    const source = this.#tail.bytes.subarray(0, this.#tail.used);
    const replies: RespReply[] = [];
    let at = 0;
    for (let found = this.#read(source, 0, 0); found !== null; found = this.#read(source, at, 0)) {
      replies.push(this.#read(found.bytes.slice(), 0, 0)!);
      at += found.bytes.length;
    }
    dropGathered(this.#tail, at);
    return replies;
  }

  /** Null: incomplete or broken. */
  #read(source: Uint8Array, at: number, depth: number): RespReply | null {
    if (at === source.length || this.isBroken) return null;
    const kind = String.fromCharCode(source[at]!);
    if (!KINDS.includes(kind) || depth > DEPTH_MAX) return this.#break();
    let end = source.indexOf(10, at) + 1;
    if (end === 0) return null;
    const line = source.subarray(at + 1, end - 2);
    const items: RespReply[] = [];
    let value = '+-:,#('.includes(kind) ? line : null;
    const size = value !== null || kind === '_' ? -1 : Number(latin1(line));
    if (!Number.isSafeInteger(size)) return this.#break();
    if (size >= 0 && (kind === '$' || kind === '=')) {
      value = source.subarray(end, end + size);
      end += size + 2;
      if (end > source.length) return null;
    }
    for (let left = value === null ? size * (kind === '%' ? 2 : 1) : 0; left > 0; left--) {
      const item = this.#read(source, end, depth + 1);
      if (item === null) return null;
      items.push(item);
      end += item.bytes.length;
    }
    return { kind, bytes: source.subarray(at, end), value, items };
  }

  #break(): null {
    this.isBroken = true;
    return null;
  }
}
