/** Reads and validates the payload of a transaction (transaction.ts). */
import { getU32BE } from '../base/bytes.ts';
import {
  CONDITION,
  EXPIRY,
  hasTarget,
  isWriting,
  PATTERN_BYTES_MAX,
  STAGED_VALUE_BYTES,
  TX,
  TX_BYTES_MAX,
  TX_COMMAND_BYTES,
  TX_FLAG,
  TX_HEAD_BYTES,
  UNKNOWN,
  USED_FIELDS,
  USES,
} from './transaction.ts';
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from './types.ts';

const NONE = new Uint8Array(0);

export type TxFault = 'MALFORMED' | 'KEY_TOO_LARGE' | 'VALUE_TOO_LARGE';

/** Goes through a transaction's conditions, then its commands. Reused; holds no copy. */
export class TxReader {
  bytes: Uint8Array = NONE;
  /** The array that holds the value. It differs from `bytes` only for a step that was not encoded. */
  valueSource: Uint8Array = NONE;
  conditions = 0;
  commands = 0;
  /** The fields of the current condition or command. */
  operation = 0;
  condition = 0;
  expiry = 0;
  flags = 0;
  /** Both numbers are clamped to ±(2^53 − 1). */
  number = 0;
  second = 0;
  /** A cursor needs all 64 bits of `number`: these are its offset and its signed halves. */
  numberAt = 0;
  numberHigh = 0;
  numberLow = 0;
  keyAt = 0;
  keyBytes = 0;
  valueAt = 0;
  valueBytes = 0;
  expectedAt = 0;
  expectedBytes = 0;
  /** After `validate`: it has a FLUSH. */
  hasFlush = false;
  /** After `validate`: a command has the flag REQUIRED. */
  hasRequired = false;
  /** After `validate`: a command has the flag STAGED. */
  hasStaged = false;
  #at = 0;
  #end = 0;

  /** Starts before the first condition. The payload has at least TX_HEAD_BYTES. */
  begin(bytes: Uint8Array, at: number, end: number): void {
    this.bytes = bytes;
    this.valueSource = bytes;
    this.conditions = Math.min(getU32BE(bytes, at), TX_BYTES_MAX);
    this.commands = Math.min(getU32BE(bytes, at + 4), TX_BYTES_MAX);
    this.#at = at + TX_HEAD_BYTES;
    this.#end = end;
  }

  /** Drops the references to the payload. */
  release(): void {
    this.bytes = NONE;
    this.valueSource = NONE;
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
    this.numberHigh = getU32BE(bytes, at + 4) | 0;
    this.numberLow = getU32BE(bytes, at + 8) | 0;
    this.number = clampedI64(this.numberHigh, this.numberLow);
    this.second = clampedI64(getU32BE(bytes, at + 12) | 0, getU32BE(bytes, at + 16) | 0);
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
    this.hasFlush = false;
    this.hasRequired = false;
    this.hasStaged = false;
    for (let position = 0; position < count; position++) {
      if (!this.next() || !hasValidFields(this)) return 'MALFORMED';
      if (isWriting(this.operation) && !mayWrite) return 'MALFORMED';
      this.hasFlush ||= this.operation === TX.FLUSH;
      this.hasRequired ||= this.flags === TX_FLAG.REQUIRED;
      this.hasStaged ||= this.flags === TX_FLAG.STAGED;
      const isCheck = this.operation === TX.CHECK;
      if (position < this.conditions && (!isCheck || this.number !== 0)) return 'MALFORMED';
      if (isCheck && this.number >= count - position) return 'MALFORMED';
      const fault = sizeFault(this);
      if (fault !== null) return fault;
    }
    return count > 0 && this.#at === end ? null : 'MALFORMED';
  }
}

/** The number with these two signed halves, clamped to ±(2^53 − 1). */
export function clampedI64(high: number, low: number): number {
  if (high >= 0x20_0000) return Number.MAX_SAFE_INTEGER;
  if (high < -0x20_0000) return Number.MIN_SAFE_INTEGER;
  if (high === 0) return low >>> 0;
  return Math.max(Number.MIN_SAFE_INTEGER, high * 0x1_0000_0000 + (low >>> 0));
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
      if (expiry > EXPIRY.KEEP) return false;
      return flags === 0 || (flags === TX_FLAG.STAGED && command.valueBytes === STAGED_VALUE_BYTES);
    case TX.INCREMENT:
    case TX.INCREMENT_FLOAT:
    case TX.APPEND:
    case TX.SET_RANGE:
      return expiry === EXPIRY.NONE && (flags & ~TX_FLAG.REQUIRED) === 0 && command.number >= 0;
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
