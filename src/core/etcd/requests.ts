/**
 * The requests of etcd's services KV and Lease, as objects. Keys and values are views into the
 * message. A missing field is zero or empty, and an unknown one is skipped.
 */
import { compareBytes } from '../../base/bytes.ts';
import { ProtoReader } from './protobuf.ts';

/** In the log, this byte precedes the message. The first four are also the fields of a RequestOp. */
export const KIND = {
  RANGE: 1,
  PUT: 2,
  DELETE_RANGE: 3,
  TXN: 4,
  COMPACT: 5,
  LEASE_GRANT: 6,
  LEASE_REVOKE: 7,
  LEASE_RENEW: 8,
  LEASE_TIME_TO_LIVE: 9,
  LEASES: 10,
} as const;

export const SORT_ORDER = { NONE: 0, ASCEND: 1, DESCEND: 2 } as const;
export const SORT_TARGET = { KEY: 0, VERSION: 1, CREATE: 2, MOD: 3, VALUE: 4 } as const;
export const COMPARE_RESULT = { EQUAL: 0, GREATER: 1, LESS: 2, NOT_EQUAL: 3 } as const;
export const COMPARE_TARGET = { VERSION: 0, CREATE: 1, MOD: 2, VALUE: 3, LEASE: 4 } as const;

/** The limits on a Txn: its conditions and operations at all depths, and its depth. */
export const TXN_PARTS_MAX = 2048;
const TXN_DEPTH_MAX = 129;

/** The keys [key, end). An empty end means only `key`, and the end `\0` means no end. */
export interface KeyRange {
  key: Uint8Array;
  end: Uint8Array;
}

export interface Range extends KeyRange {
  readonly kind: typeof KIND.RANGE;
  limit: number;
  revision: number;
  sortOrder: number;
  sortTarget: number;
  isSerializable: boolean;
  isKeysOnly: boolean;
  isCountOnly: boolean;
  modMin: number;
  modMax: number;
  createMin: number;
  createMax: number;
}

export interface Put {
  readonly kind: typeof KIND.PUT;
  key: Uint8Array;
  value: Uint8Array;
  lease: bigint;
  wantsPrevious: boolean;
  keepsValue: boolean;
  keepsLease: boolean;
}

export interface DeleteRange extends KeyRange {
  readonly kind: typeof KIND.DELETE_RANGE;
  wantsPrevious: boolean;
}

/** Of `number`, `value` and `lease`, only the operand that suits the target is set. */
export interface Compare extends KeyRange {
  result: number;
  target: number;
  number: number;
  value: Uint8Array;
  lease: bigint;
}

export interface Txn {
  readonly kind: typeof KIND.TXN;
  readonly compares: Compare[];
  readonly success: Operation[];
  readonly failure: Operation[];
  /** Whether the Txn exceeds TXN_PARTS_MAX or TXN_DEPTH_MAX, and so was not read to its end. */
  isTooLarge: boolean;
}

export type Operation = Range | Put | DeleteRange | Txn;

export interface Compact {
  readonly kind: typeof KIND.COMPACT;
  revision: number;
}

export interface LeaseRequest {
  readonly kind: (typeof KIND)[Extract<keyof typeof KIND, `LEASE${string}`>];
  id: bigint;
  /** The requested time to live, which only LEASE_GRANT has. */
  ttlSeconds: number;
  /** Whether to list the lease's keys, which only LEASE_TIME_TO_LIVE can ask for. */
  wantsKeys: boolean;
}

export type Request = Operation | Compact | LeaseRequest;

export const hasNoEnd = ({ end }: KeyRange): boolean => end.length === 1 && end[0] === 0;

export function isInRange(key: Uint8Array, range: KeyRange): boolean {
  const order = compareBytes(key, range.key);
  if (range.end.length === 0) return order === 0;
  return order >= 0 && (hasNoEnd(range) || compareBytes(key, range.end) < 0);
}

export const isInKeyOrder = ({ sortTarget, sortOrder }: Range): boolean =>
  sortTarget === SORT_TARGET.KEY && sortOrder !== SORT_ORDER.DESCEND;

export const hasFilter = ({ modMin, modMax, createMin, createMax }: Range): boolean =>
  modMin !== 0 || modMax !== 0 || createMin !== 0 || createMax !== 0;

const NONE = new Uint8Array(0);
/** The parser's scratch state. Neither object holds anything between calls. */
const reader = new ProtoReader();
const counted = { parts: 0 };

/** Returns null if the kind is unknown, or the bytes are not valid protobuf. */
export function parseRequest(
  kind: number,
  bytes: Uint8Array,
  at = 0,
  end = bytes.length,
): Request | null {
  reader.begin(bytes, at, end);
  counted.parts = 0;
  const request = readRequest(kind);
  const { isBad } = reader;
  reader.begin(NONE);
  return isBad ? null : request;
}

function readRequest(kind: number): Request | null {
  if (kind < KIND.RANGE || kind > KIND.LEASES) return null;
  if (kind <= KIND.TXN) return readOperation(kind, 0);
  return kind === KIND.COMPACT ? readCompact() : readLease(kind as LeaseRequest['kind']);
}

function readOperation(kind: number, depth: number): Operation {
  if (kind === KIND.RANGE) return readRange();
  if (kind === KIND.PUT) return readPut();
  return kind === KIND.DELETE_RANGE ? readDeleteRange() : readTxn(depth);
}

// Below, tags are written in octal: the field's number, then its wire type.

function readRange(): Range {
  const range: Range = {
    kind: KIND.RANGE,
    key: NONE,
    end: NONE,
    limit: 0,
    revision: 0,
    sortOrder: SORT_ORDER.NONE,
    sortTarget: SORT_TARGET.KEY,
    isSerializable: false,
    isKeysOnly: false,
    isCountOnly: false,
    modMin: 0,
    modMax: 0,
    createMin: 0,
    createMax: 0,
  };
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === 0o1_2) range.key = reader.view();
    else if (tag === 0o2_2) range.end = reader.view();
    else if (tag === 0o3_0) range.limit = reader.int();
    else if (tag === 0o4_0) range.revision = reader.int();
    else if (tag === 0o5_0) range.sortOrder = reader.int();
    else if (tag === 0o6_0) range.sortTarget = reader.int();
    else if (tag === 0o7_0) range.isSerializable = reader.bool();
    else if (tag === 0o10_0) range.isKeysOnly = reader.bool();
    else if (tag === 0o11_0) range.isCountOnly = reader.bool();
    else if (tag === 0o12_0) range.modMin = reader.int();
    else if (tag === 0o13_0) range.modMax = reader.int();
    else if (tag === 0o14_0) range.createMin = reader.int();
    else if (tag === 0o15_0) range.createMax = reader.int();
    else reader.skip(tag);
  }
  return range;
}

const emptyPut = (): Put => ({
  kind: KIND.PUT,
  key: NONE,
  value: NONE,
  lease: 0n,
  wantsPrevious: false,
  keepsValue: false,
  keepsLease: false,
});

function readPut(): Put {
  const put = emptyPut();
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === 0o1_2) put.key = reader.view();
    else if (tag === 0o2_2) put.value = reader.view();
    else if (tag === 0o3_0) put.lease = reader.bigint();
    else if (tag === 0o4_0) put.wantsPrevious = reader.bool();
    else if (tag === 0o5_0) put.keepsValue = reader.bool();
    else if (tag === 0o6_0) put.keepsLease = reader.bool();
    else reader.skip(tag);
  }
  return put;
}

function readDeleteRange(): DeleteRange {
  const range: DeleteRange = {
    kind: KIND.DELETE_RANGE,
    key: NONE,
    end: NONE,
    wantsPrevious: false,
  };
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === 0o1_2) range.key = reader.view();
    else if (tag === 0o2_2) range.end = reader.view();
    else if (tag === 0o3_0) range.wantsPrevious = reader.bool();
    else reader.skip(tag);
  }
  return range;
}

function readTxn(depth: number): Txn {
  const txn: Txn = { kind: KIND.TXN, compares: [], success: [], failure: [], isTooLarge: false };
  if (depth >= TXN_DEPTH_MAX) counted.parts = TXN_PARTS_MAX;
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag !== 0o1_2 && tag !== 0o2_2 && tag !== 0o3_2) reader.skip(tag);
    else if (++counted.parts > TXN_PARTS_MAX) break;
    else {
      const end = reader.enter();
      if (tag === 0o1_2) txn.compares.push(readCompare());
      else (tag === 0o2_2 ? txn.success : txn.failure).push(readRequestOp(depth));
      reader.leave(end);
    }
  }
  txn.isTooLarge = counted.parts > TXN_PARTS_MAX;
  return txn;
}

/** Stands for a RequestOp without a request. */
export const NO_OPERATION: Operation = emptyPut();

function readRequestOp(depth: number): Operation {
  let operation = NO_OPERATION;
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if ((tag & 7) === 2 && tag >>> 3 <= KIND.TXN) {
      const end = reader.enter();
      operation = readOperation(tag >>> 3, depth + 1);
      reader.leave(end);
    } else reader.skip(tag);
  }
  return operation;
}

/** The operands are the fields from this one on, in the order of COMPARE_TARGET. */
const FIRST_OPERAND = 4;

function readCompare(): Compare {
  const compare: Compare = {
    key: NONE,
    end: NONE,
    result: 0,
    target: 0,
    number: 0,
    value: NONE,
    lease: 0n,
  };
  let operand = 0;
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag >>> 3 >= FIRST_OPERAND && tag >>> 3 <= 8) operand = tag >>> 3;
    if (tag === 0o1_0) compare.result = reader.int();
    else if (tag === 0o2_0) compare.target = reader.int();
    else if (tag === 0o3_2) compare.key = reader.view();
    else if (tag === 0o4_0 || tag === 0o5_0 || tag === 0o6_0) compare.number = reader.int();
    else if (tag === 0o7_2) compare.value = reader.view();
    else if (tag === 0o10_0) compare.lease = reader.bigint();
    else if (tag === 0o100_2) compare.end = reader.view();
    else reader.skip(tag);
  }
  if (operand === FIRST_OPERAND + compare.target) return compare;
  compare.number = 0;
  compare.value = NONE;
  compare.lease = 0n;
  return compare;
}

function readCompact(): Compact {
  const compact: Compact = { kind: KIND.COMPACT, revision: 0 };
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === 0o1_0) compact.revision = reader.int();
    else reader.skip(tag);
  }
  return compact;
}

function readLease(kind: LeaseRequest['kind']): LeaseRequest {
  const lease: LeaseRequest = { kind, id: 0n, ttlSeconds: 0, wantsKeys: false };
  const isGrant = kind === KIND.LEASE_GRANT;
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === (isGrant ? 0o2_0 : 0o1_0)) lease.id = reader.bigint();
    else if (tag === 0o1_0) lease.ttlSeconds = reader.int();
    else if (tag === 0o2_0) lease.wantsKeys = reader.bool();
    else reader.skip(tag);
  }
  return lease;
}
