/**
 * The payload of a transaction: its constants, a reader, and validation.
 * See docs/protocol/transactions.md.
 *
 *   u32 conditions · u32 commands · the conditions · the commands; each of them is
 *   0 u8 operation · 1 u8 condition · 2 u8 expiry · 3 u8 flags · 4 i64 number · 12 i64 second
 *   20 str(key) · str(value) · str(expected)
 *
 * The client's bytes become the value of a TRANSACTION or READ command unchanged, and the store
 * writes the result as the client reads it. So both are big-endian, unlike the rest of an entry.
 */
import { getU32BE } from '../base/bytes.ts';
import { ENTRY_BODY_BYTES_MAX, KEY_BYTES_MAX, VALUE_BYTES_MAX } from './types.ts';

export const TX = {
  CHECK: 1,
  GET: 2,
  LENGTH: 3,
  GET_RANGE: 4,
  TTL: 5,
  EXPIRE_TIME: 6,
  COUNT: 7,
  SCAN: 8,
  RANDOM_KEY: 9,
  SET: 16,
  DELETE: 17,
  INCREMENT: 18,
  INCREMENT_FLOAT: 19,
  APPEND: 20,
  SET_RANGE: 21,
  EXPIRE: 22,
  PERSIST: 23,
  RENAME: 24,
  COPY: 25,
  FLUSH: 26,
} as const;

export const CONDITION = {
  NONE: 0,
  ABSENT: 1,
  PRESENT: 2,
  EQUALS: 3,
  REVISION: 4,
  DIFFERS: 5,
} as const;

export const EXPIRY = { NONE: 0, AFTER: 1, AT: 2, KEEP: 3 } as const;

export const TX_FLAG = {
  IF_NO_EXPIRY: 1,
  IF_EXPIRY: 2,
  IF_LATER: 4,
  IF_EARLIER: 8,
  /** IF_LATER and IF_EARLIER compare the remaining times, rounded to seconds. */
  IN_SECONDS: 16,
  /** The target of a RENAME or COPY must not exist. */
  IF_NEW: 32,
} as const;

export const TX_HEAD_BYTES = 8;
/** A condition or command without the bytes of its three strings. */
export const TX_COMMAND_BYTES = 32;
/** A result row without the bytes of its value. */
export const TX_ROW_BYTES = 16;
/** Leaves space for the fixed fields of the command that carries the payload. */
export const TX_BYTES_MAX = ENTRY_BODY_BYTES_MAX - 64;
/** Fits into any reply from a leader to a follower. */
export const TX_RESULT_BYTES_MAX = 15 * 1024 * 1024;
/** Bounds the time and memory of one transaction. */
export const TX_WORK_BYTES_MAX = 128 * 1024 * 1024;
export const PATTERN_BYTES_MAX = 1024;
export const SCAN_KEYS_MAX = 65_536;
/** A page ends once the keys that it visited are this long. */
export const SCAN_BYTES_MAX = 1024 * 1024;

/** From feature level 4 on, a FLUSH with this key acts on every database: a zero byte and `all`. */
export const ALL_DATABASES = Uint8Array.of(0, 0x61, 0x6c, 0x6c);

export const isWriting = (operation: number): boolean => operation >= TX.SET;

/** The fields that an operation uses, apart from those of its condition and expiry. */
const USES = { KEY: 1, VALUE: 2, NUMBER: 4, SECOND: 8, EXPECTED: 16, CONDITION: 32 } as const;
const UNKNOWN = -1;
const USED_FIELDS = usedFields();

function usedFields(): Int8Array {
  const { KEY, VALUE, NUMBER, SECOND, EXPECTED } = USES;
  const write = KEY | USES.CONDITION;
  const table = new Int8Array(256).fill(UNKNOWN);
  table[TX.CHECK] = write | NUMBER;
  for (const operation of [TX.GET, TX.LENGTH, TX.TTL, TX.EXPIRE_TIME]) table[operation] = KEY;
  table[TX.GET_RANGE] = KEY | NUMBER | SECOND;
  table[TX.COUNT] = 0;
  table[TX.SCAN] = NUMBER | SECOND | VALUE | EXPECTED;
  table[TX.RANDOM_KEY] = NUMBER;
  for (const operation of [TX.DELETE, TX.EXPIRE, TX.PERSIST]) table[operation] = write;
  for (const operation of [TX.SET, TX.INCREMENT, TX.INCREMENT_FLOAT, TX.APPEND]) {
    table[operation] = write | VALUE;
  }
  table[TX.SET_RANGE] = write | VALUE | NUMBER;
  table[TX.RENAME] = write | VALUE;
  table[TX.COPY] = write | VALUE;
  table[TX.FLUSH] = 0;
  return table;
}

/** False for an operation on the whole group. Its key field can only select the group. */
export const usesKey = (operation: number): boolean => (USED_FIELDS[operation]! & USES.KEY) !== 0;

/** Whether the command's value is a second key. */
export const hasTarget = (operation: number): boolean =>
  operation === TX.RENAME || operation === TX.COPY;

export type TxFault = 'MALFORMED' | 'KEY_TOO_LARGE' | 'VALUE_TOO_LARGE';

/** Goes through a transaction's conditions, then its commands. Reused; holds no copy. */
export class TxReader {
  bytes: Uint8Array = new Uint8Array(0);
  conditions = 0;
  commands = 0;
  /** The fields of the current condition or command. */
  operation = 0;
  condition = 0;
  expiry = 0;
  flags = 0;
  /** Both numbers are clamped to ±(2^53 − 1). A cursor needs all 64 bits: see `numberAt`. */
  number = 0;
  second = 0;
  numberAt = 0;
  keyAt = 0;
  keyBytes = 0;
  valueAt = 0;
  valueBytes = 0;
  expectedAt = 0;
  expectedBytes = 0;
  #at = 0;
  #end = 0;

  /** Starts before the first condition. The payload has at least TX_HEAD_BYTES. */
  begin(bytes: Uint8Array, at: number, end: number): void {
    this.bytes = bytes;
    this.conditions = Math.min(getU32BE(bytes, at), TX_BYTES_MAX);
    this.commands = Math.min(getU32BE(bytes, at + 4), TX_BYTES_MAX);
    this.#at = at + TX_HEAD_BYTES;
    this.#end = end;
  }

  /** Starts before the command at `at`, in a payload that has no head. */
  beginAt(bytes: Uint8Array, at: number, end: number): void {
    this.bytes = bytes;
    this.#at = at;
    this.#end = end;
  }

  /** Moves to the next condition or command. False: the payload holds no complete one. */
  next(): boolean {
    const { bytes } = this;
    const at = this.#at;
    let spare = this.#end - at - TX_COMMAND_BYTES;
    if (spare < 0) return false;
    this.operation = bytes[at]!;
    this.condition = bytes[at + 1]!;
    this.expiry = bytes[at + 2]!;
    this.flags = bytes[at + 3]!;
    this.numberAt = at + 4;
    this.number = getClampedI64(bytes, at + 4);
    this.second = getClampedI64(bytes, at + 12);
    this.keyAt = at + 24;
    this.keyBytes = Math.min(getU32BE(bytes, at + 20), spare + 1);
    spare -= this.keyBytes;
    if (spare < 0) return false;
    this.valueAt = this.keyAt + this.keyBytes + 4;
    this.valueBytes = Math.min(getU32BE(bytes, this.valueAt - 4), spare + 1);
    spare -= this.valueBytes;
    if (spare < 0) return false;
    this.expectedAt = this.valueAt + this.valueBytes + 4;
    this.expectedBytes = Math.min(getU32BE(bytes, this.expectedAt - 4), spare + 1);
    if (this.expectedBytes > spare) return false;
    this.#at = this.expectedAt + this.expectedBytes;
    return true;
  }

  /** Returns the first fault of the payload in bytes [at, end), or null. */
  validate(bytes: Uint8Array, at: number, end: number, mayWrite: boolean): TxFault | null {
    if (end - at < TX_HEAD_BYTES) return 'MALFORMED';
    this.begin(bytes, at, end);
    const count = this.conditions + this.commands;
    for (let position = 0; position < count; position++) {
      if (!this.next() || !hasValidFields(this)) return 'MALFORMED';
      if (isWriting(this.operation) && !mayWrite) return 'MALFORMED';
      const isCheck = this.operation === TX.CHECK;
      if (position < this.conditions && (!isCheck || this.number !== 0)) return 'MALFORMED';
      if (isCheck && this.number >= count - position) return 'MALFORMED';
      const fault = sizeFault(this);
      if (fault !== null) return fault;
    }
    return count > 0 && this.#at === end ? null : 'MALFORMED';
  }
}

function getClampedI64(bytes: Uint8Array, at: number): number {
  const high = getU32BE(bytes, at) | 0;
  if (high >= 0x20_0000) return Number.MAX_SAFE_INTEGER;
  if (high < -0x20_0000) return Number.MIN_SAFE_INTEGER;
  const low = getU32BE(bytes, at + 4);
  return high === 0 ? low : Math.max(Number.MIN_SAFE_INTEGER, high * 0x1_0000_0000 + low);
}

function hasValidFields(command: TxReader): boolean {
  const { operation, condition, expiry } = command;
  let used = USED_FIELDS[operation]!;
  if (used === UNKNOWN || !hasValidOptions(command)) return false;
  if (condition > ((used & USES.CONDITION) === 0 ? CONDITION.NONE : CONDITION.DIFFERS)) {
    return false;
  }
  if (condition === CONDITION.EQUALS || condition === CONDITION.DIFFERS) used |= USES.EXPECTED;
  if (condition === CONDITION.REVISION) used |= USES.SECOND;
  if (expiry === EXPIRY.AFTER || expiry === EXPIRY.AT) used |= USES.NUMBER;
  const set =
    (command.valueBytes > 0 ? USES.VALUE : 0) |
    (command.number !== 0 ? USES.NUMBER : 0) |
    (command.second !== 0 ? USES.SECOND : 0) |
    (command.expectedBytes > 0 ? USES.EXPECTED : 0);
  return (set & ~used) === 0 && (command.second >= 0 || operation === TX.GET_RANGE);
}

function hasValidOptions(command: TxReader): boolean {
  const { expiry, flags } = command;
  const isPlain = expiry === EXPIRY.NONE && flags === 0;
  switch (command.operation) {
    case TX.CHECK:
      return isPlain && command.condition !== CONDITION.NONE && command.number >= 0;
    case TX.SCAN:
      return isPlain && command.second > 0 && command.valueBytes <= PATTERN_BYTES_MAX;
    case TX.SET:
      return expiry <= EXPIRY.KEEP && flags === 0;
    case TX.SET_RANGE:
      return isPlain && command.number >= 0;
    case TX.EXPIRE:
      return (expiry === EXPIRY.AFTER || expiry === EXPIRY.AT) && flags < TX_FLAG.IF_NEW;
    case TX.RENAME:
    case TX.COPY:
      return expiry === EXPIRY.NONE && (flags & ~TX_FLAG.IF_NEW) === 0;
    default:
      return isPlain;
  }
}

function sizeFault({ operation, keyBytes, valueBytes, expectedBytes }: TxReader): TxFault | null {
  const otherKeyBytes = hasTarget(operation)
    ? valueBytes
    : operation === TX.SCAN
      ? expectedBytes
      : 0;
  if (Math.max(keyBytes, otherKeyBytes) > KEY_BYTES_MAX) return 'KEY_TOO_LARGE';
  return Math.max(valueBytes, expectedBytes) > VALUE_BYTES_MAX ? 'VALUE_TOO_LARGE' : null;
}
