/** The shape of each type. It is part of the stored format. */

import { assert } from '../../base/assert.ts';
import { type CollectionType, ORDER, TYPE } from './collection.ts';

const { POSITION, HASH: BY_HASH, BYTES } = ORDER;
const PLAIN = { metaBytes: 0, staysEmpty: false };
const LONG = { ...PLAIN, hasLongValues: true } as const;

/** A cell is a field and its value. Deadlines add two sequences (cells/expiring-fields.ts). */
export const HASH: CollectionType = { code: TYPE.HASH, name: 'hash', orders: [BY_HASH], ...LONG };
export const LIST: CollectionType = { code: TYPE.LIST, name: 'list', orders: [POSITION], ...LONG };
/** A cell's key is a member. */
export const SET: CollectionType = { code: TYPE.SET, name: 'set', orders: [BY_HASH], ...PLAIN };

/** zsets/sorted-set.ts has the cells. */
export const ZSET: CollectionType = {
  code: TYPE.ZSET,
  name: 'zset',
  orders: [BY_HASH, BYTES],
  ...PLAIN,
};

/** streams/stream.ts and streams/groups.ts have the cells. */
export const STREAM: CollectionType = {
  code: TYPE.STREAM,
  name: 'stream',
  orders: [BYTES, BYTES, BYTES, BYTES, BYTES],
  metaBytes: 48,
  staysEmpty: true,
  hasLongValues: true,
};

/** The places of a stream's sequences after the first, which has its entries. */
export const STREAM_SEQUENCE = { GROUPS: 1, CONSUMERS: 2, PENDING: 3, OWNED: 4 } as const;

/** leases.ts has the cells. */
export const LEASE: CollectionType = {
  code: TYPE.LEASE,
  name: 'lease',
  orders: [BYTES, POSITION],
  metaBytes: 8,
  staysEmpty: true,
};

/** cells/blocks.ts has the cells. */
export const LONG_STRING: CollectionType = {
  code: TYPE.LONG_STRING,
  name: 'string',
  orders: [BYTES],
  metaBytes: 8,
  staysEmpty: true,
};

const BY_CODE: (CollectionType | null)[] = [null, HASH, LIST, SET, ZSET, STREAM, LEASE];

/**
 * The shape of each type, by its code. It is null for a string in one piece, and for a code that this build lacks.
 * It is complete only once all modules have loaded, so derive no constant from it.
 */
export const COLLECTION_TYPES: readonly (CollectionType | null)[] = BY_CODE;

/**
 * The list of features calls this for each of their types, while it loads. The shapes are no value of
 * a store, because the engine measures and frees records in places that have nothing but their bytes.
 */
export function addCollectionType(type: CollectionType): void {
  const isFree = type.code > TYPE.LEASE && type.code <= 0xff && !BY_CODE[type.code];
  assert(isFree, 'internal', `the code of the type ${type.name} is not free`);
  while (BY_CODE.length < type.code) BY_CODE.push(null);
  BY_CODE[type.code] = type;
}

addCollectionType(LONG_STRING);

/** Returns what TYPE replies for a key of the type with this code. */
export const nameOfType = (code: number): string => COLLECTION_TYPES[code]?.name ?? 'string';
