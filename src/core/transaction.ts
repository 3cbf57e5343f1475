/**
 * The payload of a transaction: its constants. transaction-reader.ts reads it.
 * See docs/internals/protocol/transactions.md.
 *
 *   u32 conditions · u32 commands · the conditions · the commands; each of them is
 *   0 u8 operation · 1 u8 condition · 2 u8 expiry · 3 u8 flags · 4 i64 number · 12 i64 second
 *   20 str(key) · str(value) · str(expected)
 *
 * The client's bytes become the value of a TRANSACTION or READ command unchanged, and the store
 * writes the result as the client reads it. So both are big-endian, unlike the rest of an entry.
 */
import { ENTRY_BODY_BYTES_MAX } from './types.ts';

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

/** A condition on this number plus R holds if the key has been missing ever since revision R. */
export const ABSENT_SINCE = 2 ** 52;
/** No key has this revision. A CHECK of it fails, and reports the key's revision or its absence. */
export const NO_SUCH_REVISION = Number.MAX_SAFE_INTEGER;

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
  /** If this write fails, the whole transaction fails with its status, and changes nothing. */
  REQUIRED: 64,
  /** The value of this SET names a staged string (commands/pieces.ts). Only a node sets it. */
  STAGED: 128,
} as const;

/** The value of a step with the flag STAGED: an upload and a length. */
export const STAGED_VALUE_BYTES = 26;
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
export const USES = {
  KEY: 1,
  VALUE: 2,
  NUMBER: 4,
  SECOND: 8,
  EXPECTED: 16,
  CONDITION: 32,
} as const;
export const UNKNOWN = -1;
export const USED_FIELDS = usedFields();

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
