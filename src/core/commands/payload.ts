/**
 * The payload of COMMANDS and READ_COMMANDS: conditions, then commands as their words. Big-endian.
 * See docs/internals/protocol/commands.md.
 *
 *   head       u32 conditions · u32 commands · str(rights)
 *   condition  u8 database · u8 kind · u16 zero · u64 revision · str(key)
 *   command    u8 database · u8 protocol · u8 asks · u8 zero · u32 words · str(word)…
 */

import { concatBytes, getU32BE, putU32BE, putU64BE } from '../../base/bytes.ts';
import { Copier } from '../../base/copier.ts';
import { copyBytes } from '../../base/copy.ts';
import { Arguments, latin1Bytes } from './arguments.ts';

export const LIST_HEAD_BYTES = 12;
/**
 * SUBSCRIBERS always holds. Its key has counts for the request's scripts (subscriber-counts.ts). STAGED holds if the
 * store has the words that its key lists (pieces.ts).
 */
export const CONDITION_KIND = { REVISION: 0, OBSERVED: 1, SUBSCRIBERS: 2, STAGED: 3 } as const;

export const CONDITION_BYTES = 16;
export const COMMAND_BYTES = 8;
export const ASKS_AT = 2;
/** The bits of `asks`. One command's bit holds for the whole payload. */
export const ASKS = { READ_KEYS: 1, NO_TOUCH: 2, ANY: 3 } as const;
/** The copier's views cost more than they save on so few. */
const FEW_WORDS = 12;
const BYTES_FIRST = 256;
/** A larger buffer is freed by `clear`. */
const BYTES_KEPT_MAX = 1024 * 1024;

export interface ListCondition {
  readonly database: number;
  readonly kind: number;
  readonly revision: number;
  readonly key: Uint8Array;
}

function commandBytesOf({ count, bytes }: Arguments): number {
  let size = COMMAND_BYTES;
  for (let word = 0; word < count; word++) size += 4 + bytes[word]!;
  return size;
}

/** Writes payloads of one command, without conditions or rights, into a caller's buffer. */
export class LoneWriter {
  database = 0;
  isResp3 = false;
  readonly #copier = new Copier();

  sizeOf(args: Arguments): number {
    return LIST_HEAD_BYTES + commandBytesOf(args);
  }

  /** Writes the payload of one command into `target`. `view` must be a view of the same bytes. */
  write(target: Uint8Array, view: DataView, from: number, args: Arguments): void {
    const { source, at, bytes, count } = args;
    view.setInt32(from, 0);
    view.setInt32(from + 4, 1);
    view.setInt32(from + 8, 0);
    view.setInt32(from + LIST_HEAD_BYTES, headOf(this.database, this.isResp3));
    view.setInt32(from + LIST_HEAD_BYTES + 4, count);
    for (let word = 0, to = from + LIST_HEAD_BYTES + COMMAND_BYTES; word < count; word++) {
      const length = bytes[word]!;
      view.setInt32(to, length);
      this.#copier.copy(target, to + 4, source, at[word]!, length);
      to += 4 + length;
    }
  }

  /** Keeps no buffer alive. */
  release(): void {
    this.#copier.release();
  }
}

const headOf = (database: number, isResp3: boolean): number =>
  (database << 24) | ((isResp3 ? 3 : 2) << 16);

/** Builds a payload in a reused buffer. All conditions come before the first command. */
export class CommandList {
  bytes = new Uint8Array(BYTES_FIRST);
  used = LIST_HEAD_BYTES;
  conditions = 0;
  commands = 0;
  /** The COMMAND bits of all commands. */
  flags = 0;
  #lastCommandAt = 0;
  readonly #copier = new Copier();

  clear(): void {
    if (this.bytes.length > BYTES_KEPT_MAX) this.bytes = new Uint8Array(BYTES_FIRST);
    this.used = LIST_HEAD_BYTES;
    this.conditions = 0;
    this.commands = 0;
    this.flags = 0;
  }

  addCondition({ database, kind, revision, key }: ListCondition): void {
    const at = this.#reserve(CONDITION_BYTES + key.length);
    putU32BE(this.bytes, at, (database << 24) | (kind << 16));
    putU64BE(this.bytes, at + 4, revision);
    putU32BE(this.bytes, at + 12, key.length);
    this.bytes.set(key, at + CONDITION_BYTES);
    this.conditions++;
  }

  add(args: Arguments, flags: number, database: number, isResp3: boolean): void {
    let at = this.#reserve(commandBytesOf(args));
    const { bytes } = this;
    this.#lastCommandAt = at;
    putU32BE(bytes, at, headOf(database, isResp3));
    putU32BE(bytes, at + 4, args.count);
    at += COMMAND_BYTES;
    for (let word = 0; word < args.count; word++) {
      const length = args.bytes[word]!;
      putU32BE(bytes, at, length);
      if (args.count <= FEW_WORDS) copyBytes(bytes, at + 4, args.source, args.at[word]!, length);
      else this.#copier.copy(bytes, at + 4, args.source, args.at[word]!, length);
      at += 4 + length;
    }
    this.#copier.release();
    this.commands++;
    this.flags |= flags;
  }

  /** Adds the commands of `other`, which has no conditions. */
  append(other: CommandList): void {
    const size = other.used - LIST_HEAD_BYTES;
    const at = this.#reserve(size);
    copyBytes(this.bytes, at, other.bytes, LIST_HEAD_BYTES, size);
    if (size > 0) this.#lastCommandAt = at + other.#lastCommandAt - LIST_HEAD_BYTES;
    this.commands += other.commands;
    this.flags |= other.flags;
  }

  /** The keys that its scripts read will follow the replies. It has a command, and needs level 5. */
  askForReadKeys(): void {
    this.bytes[this.#lastCommandAt + ASKS_AT]! |= ASKS.READ_KEYS;
  }

  /** Its reads will not count as uses of their keys. It has a command, and needs level 6. */
  askForNoTouch(): void {
    this.bytes[this.#lastCommandAt + ASKS_AT]! |= ASKS.NO_TOUCH;
  }

  /** Starts over with a copy of a valid payload that has no rights. */
  adopt(source: Uint8Array, at: number, length: number): void {
    this.clear();
    this.keep(source, at + LIST_HEAD_BYTES, length - LIST_HEAD_BYTES);
    this.conditions = getU32BE(source, at);
    this.commands = getU32BE(source, at + 4);
  }

  /** Appends bytes as they are, and returns their offset. */
  keep(source: Uint8Array, from: number, length: number): number {
    const at = this.#reserve(length);
    copyBytes(this.bytes, at, source, from, length);
    return at;
  }

  /** Writes the head. With `rights` (access/encoding.ts), call it only once. */
  finish(rights: Uint8Array = NONE): void {
    if (rights.length > 0) {
      const end = this.#reserve(rights.length);
      this.bytes.copyWithin(LIST_HEAD_BYTES + rights.length, LIST_HEAD_BYTES, end);
      this.bytes.set(rights, LIST_HEAD_BYTES);
    }
    putU32BE(this.bytes, 0, this.conditions);
    putU32BE(this.bytes, 4, this.commands);
    putU32BE(this.bytes, 8, rights.length);
  }

  #reserve(size: number): number {
    const at = this.used;
    this.used += size;
    if (this.used > this.bytes.length) {
      const bytes = new Uint8Array(Math.max(this.used, 2 * this.bytes.length));
      bytes.set(this.bytes.subarray(0, at));
      this.bytes = bytes;
    }
    return at;
  }
}

const NONE = new Uint8Array(0);

/** A copy of a valid payload, with one more condition after its others. */
export function withCondition(payload: Uint8Array, condition: ListCondition): Uint8Array {
  const conditions = getU32BE(payload, 0);
  let at = LIST_HEAD_BYTES + getU32BE(payload, 8);
  for (let left = conditions; left > 0; left--) at += CONDITION_BYTES + getU32BE(payload, at + 12);
  const added = encodeCommandList([], [condition]).subarray(LIST_HEAD_BYTES);
  const copy = concatBytes([payload.subarray(0, at), added, payload.subarray(at)]);
  putU32BE(copy, 0, conditions + 1);
  return copy;
}

export interface ListCommand {
  /** A string has one character for each byte. */
  readonly words: readonly (string | Uint8Array)[];
  readonly database?: number;
  readonly protocol?: 2 | 3;
}

/** A payload as fresh bytes, by default for database 0 and RESP3. Not for the hot path. */
export function encodeCommandList(
  commands: readonly ListCommand[],
  conditions: readonly ListCondition[] = [],
  rights = '',
): Uint8Array {
  const list = new CommandList();
  for (const condition of conditions) list.addCondition(condition);
  for (const { words, database = 0, protocol = 3 } of commands) {
    const parts = words.map((word) => (typeof word === 'string' ? latin1Bytes(word) : word));
    list.add(Arguments.of(parts), 0, database, protocol === 3);
  }
  list.finish(latin1Bytes(rights));
  return list.bytes.slice(0, list.used);
}
