/**
 * The encoding of a command in an entry's body. See docs/internals/formats/entry.md.
 *
 *   0  u32 size of the whole command, padding included; a multiple of 8
 *   4  u8  operation
 *   5  u8  flags
 *   6  u8  database, u8 zero, or 1 in a read whose reply may be streamed
 *   8  only with SESSION:  u64 session, u64 sequence, u64 lowest unacknowledged sequence
 *   .  u32 key bytes, u32 value bytes, key, value, zero padding to 8
 *
 * What `value` means depends on the operation:
 *   PUT, APPEND: the bytes. INCREMENT: a decimal i64 in ASCII. SETTINGS: settings.ts.
 *   COMPARE_AND_SWAP: u32 length of the expected value (ABSENT: the key must not exist),
 *   the expected value, the new value.
 *   OPEN_SESSION: nothing, or the u64 id that a node has drawn. The reply has it as its revision.
 *
 * `readCommand` validates its input and returns false if it is malformed.
 */
import type { BytePool } from '../base/byte-pool.ts';
import { align8, getU32, getU64, isSafeU64, putU32, putU64 } from '../base/bytes.ts';

export const COMMAND_FLAG = {
  SESSION: 1,
  /** A leader that is short of disk space sets it on scripts. They fail if they add data. */
  NO_GROWTH: 2,
  /** From feature level 5 on: the key says who sent it, for the audit trail (features/audit). */
  AUTHOR: 4,
  /** From feature level 7 on: a queue's worker has sent these COMMANDS. They may use half of the margin. */
  AFTER_POP: 8,
  /** Only on READ_COMMANDS: the result may be POSTPONED, and the key is a label (ADR 0121). */
  MAY_POSTPONE: 16,
  /** From feature level 8 on: a member is short of memory. That is the reason for NO_GROWTH, and on an entry's first command it pauses the builds of search indexes. */
  FOR_MEMORY: 16,
  /** With MAY_POSTPONE: an earlier attempt was postponed. Without a value, this one can only continue. */
  REPEATED: 32,
  /** From feature level 8 on, only on COMMANDS with AUTHOR: the key has a ticket after the author. */
  TICKET: 64,
  /** From feature level 8 on: these COMMANDS record a job that a worker has taken. They may exceed the quota. */
  RECORDS_JOB: 128,
} as const;

/** The key of COMMANDS is empty, or a label by which its sender finds it in the log. */
export const LABEL_BYTES = 16;

/**
 * From feature level 7 on, that key may instead ask the store to hold what a pop takes (ADR 0033):
 *
 *    0  u32 node, u32 nonce, u64 number: the pop's ticket
 *   16  u64 number of an earlier ticket of this node and nonce, which it confirms, or 0
 *   24  only if it is labelled too: u64 number of the label
 */
export const TICKET_KEY_BYTES = 24;
export const LABELLED_TICKET_BYTES = 32;

/** Where the author ends in the key of a command with the flag AUTHOR. */
export const authorEnd = ({ flags, valueAt }: CommandView): number =>
  (flags & COMMAND_FLAG.TICKET) === 0 ? valueAt : valueAt - TICKET_KEY_BYTES;

/** The offset of the flags in a command. */
export const FLAGS_AT = 5;

/** The offset of the database in a command. */
export const DATABASE_AT = 6;

/** The offset of the mark of a read whose reply may be streamed (ADR 0133). Older versions ignore it. */
export const MAY_STREAM_AT = 7;

const NO_BYTES = new Uint8Array(0);

/** Bytes before the key in a command without a session. */
const PLAIN_HEAD_BYTES = 16;

/** In COMPARE_AND_SWAP: expects that the key does not exist. */
export const ABSENT = 0xffff_ffff;

/** A decoded command: offsets into the bytes it was read from. Reused; holds no copy. */
export type CommandView = ReturnType<typeof newCommandView>;

export function newCommandView() {
  return {
    size: 0,
    operation: 0,
    flags: 0,
    database: 0,
    session: 0,
    sequence: 0,
    lowestUnacknowledged: 0,
    keyAt: 0,
    keyBytes: 0,
    valueAt: 0,
    valueBytes: 0,
  };
}

/** Bytes of a command with these parts, padding included. */
export function commandSize(flags: number, keyBytes: number, valueBytes: number): number {
  const session = (flags & COMMAND_FLAG.SESSION) !== 0 ? 24 : 0;
  return align8(8 + session + 8 + keyBytes + valueBytes);
}

/**
 * Writes everything but key and value at `at`, where `view.size` bytes must be free. Zeroes the
 * padding. The caller copies key and value to `view.keyAt` and `view.valueAt`.
 * `view.size`, `keyAt` and `valueAt` are outputs; the other fields are inputs.
 */
export function writeCommandHead(bytes: Uint8Array, at: number, view: CommandView): void {
  view.size = commandSize(view.flags, view.keyBytes, view.valueBytes);
  putU32(bytes, at, view.size);
  bytes[at + 4] = view.operation;
  bytes[at + 5] = view.flags;
  bytes[at + 6] = view.database;
  bytes[at + 7] = 0;
  let cursor = at + 8;
  if ((view.flags & COMMAND_FLAG.SESSION) !== 0) {
    putU64(bytes, cursor, view.session);
    putU64(bytes, cursor + 8, view.sequence);
    putU64(bytes, cursor + 16, view.lowestUnacknowledged);
    cursor += 24;
  }
  putU32(bytes, cursor, view.keyBytes);
  putU32(bytes, cursor + 4, view.valueBytes);
  view.keyAt = cursor + 8;
  view.valueAt = view.keyAt + view.keyBytes;
  for (let pad = view.valueAt + view.valueBytes; pad < at + view.size; pad++) bytes[pad] = 0;
}

/**
 * Like `writeCommandHead`, for a command of database 0 without a session. Returns
 * the offset of the key. The value follows the key.
 */
export function writePlainCommandHead(
  view: DataView,
  at: number,
  operation: number,
  keyBytes: number,
  valueBytes: number,
): number {
  const size = align8(PLAIN_HEAD_BYTES + keyBytes + valueBytes);
  // The padding lies in the last eight bytes.
  view.setFloat64(at + size - 8, 0);
  view.setInt32(at, size, true);
  view.setInt32(at + 4, operation, true);
  view.setInt32(at + 8, keyBytes, true);
  view.setInt32(at + 12, valueBytes, true);
  return at + PLAIN_HEAD_BYTES;
}

/** Of a command that is known to be valid, such as one in a node's own batch. */
export const sizeAt = (bytes: Uint8Array, at: number): number => getU32(bytes, at);
export const operationAt = (bytes: Uint8Array, at: number): number => bytes[at + 4]!;
/** The lengths of the key and of the value are the two words before it. */
export const keyAtOf = (bytes: Uint8Array, at: number): number =>
  at + PLAIN_HEAD_BYTES + ((bytes[at + FLAGS_AT]! & COMMAND_FLAG.SESSION) === 0 ? 0 : 24);

/** Decodes the command at `at` into `view`. False: malformed, or not within `end`. */
export function readCommand(
  bytes: Uint8Array,
  at: number,
  end: number,
  view: CommandView,
): boolean {
  if (end - at < 16) return false;
  const size = getU32(bytes, at);
  if (size % 8 !== 0 || size < 16 || size > end - at) return false;
  view.size = size;
  view.operation = bytes[at + 4]!;
  view.flags = bytes[at + 5]!;
  view.database = bytes[at + DATABASE_AT]!;
  const session = (view.flags & COMMAND_FLAG.SESSION) !== 0;
  const fixed = 16 + (session ? 24 : 0);
  if (size < fixed) return false;
  let cursor = at + 8;
  view.session = 0;
  view.sequence = 0;
  view.lowestUnacknowledged = 0;
  if (session) {
    if (!isSafeU64(bytes, cursor)) return false;
    if (!isSafeU64(bytes, cursor + 8) || !isSafeU64(bytes, cursor + 16)) return false;
    view.session = getU64(bytes, cursor);
    view.sequence = getU64(bytes, cursor + 8);
    view.lowestUnacknowledged = getU64(bytes, cursor + 16);
    cursor += 24;
  }
  view.keyBytes = getU32(bytes, cursor);
  view.valueBytes = getU32(bytes, cursor + 4);
  view.keyAt = cursor + 8;
  view.valueAt = view.keyAt + view.keyBytes;
  return align8(fixed + view.keyBytes + view.valueBytes) === size;
}

/** A command as fresh bytes. Without a `pool` for them, it is too slow for the hot path. */
export function encodeCommand(command: {
  readonly operation: number;
  readonly flags?: number;
  readonly database?: number;
  readonly session?: number;
  readonly sequence?: number;
  readonly lowestUnacknowledged?: number;
  readonly key?: Uint8Array;
  readonly value?: Uint8Array;
  readonly pool?: BytePool;
}): Uint8Array {
  const key = command.key ?? NO_BYTES;
  const value = command.value ?? NO_BYTES;
  const view = newCommandView();
  view.operation = command.operation;
  view.flags = (command.flags ?? 0) | (command.session === undefined ? 0 : COMMAND_FLAG.SESSION);
  view.database = command.database ?? 0;
  view.session = command.session ?? 0;
  view.sequence = command.sequence ?? 0;
  view.lowestUnacknowledged = command.lowestUnacknowledged ?? 0;
  view.keyBytes = key.length;
  view.valueBytes = value.length;
  const size = commandSize(view.flags, key.length, value.length);
  const bytes = command.pool?.blank(size) ?? new Uint8Array(size);
  writeCommandHead(bytes, 0, view);
  bytes.set(key, view.keyAt);
  bytes.set(value, view.valueAt);
  return bytes;
}

/** A command with the operation, flags, database and session of `head`. */
export function rewritten(head: CommandView, author: Uint8Array, value: Uint8Array): Uint8Array {
  const { AUTHOR, SESSION } = COMMAND_FLAG;
  const { operation, database } = head;
  const flags = author.length > 0 ? head.flags | AUTHOR : head.flags & ~AUTHOR;
  const fields = (flags & SESSION) === 0 ? { operation, database } : head;
  return encodeCommand({ ...fields, flags, key: author, value });
}

/** The value of a COMPARE_AND_SWAP. `expected === null`: the key must not exist. */
export function encodeSwap(expected: Uint8Array | null, next: Uint8Array): Uint8Array {
  const length = expected === null ? 0 : expected.length;
  const bytes = new Uint8Array(4 + length + next.length);
  putU32(bytes, 0, expected === null ? ABSENT : length);
  if (expected !== null) bytes.set(expected, 4);
  bytes.set(next, 4 + length);
  return bytes;
}
