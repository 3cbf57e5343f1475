/** The shape of each type. It is part of the stored format. */
import { BLOOM_TYPE, JSON_TYPE } from '../rdb/parts.ts';
import { type CollectionType, ORDER, TYPE } from './collection.ts';

const { POSITION, HASH: BY_HASH, BYTES } = ORDER;
const PLAIN = { metaBytes: 0, staysEmpty: false };

/** A cell is a field and its value. Deadlines add two sequences (cells/expiring-fields.ts). */
export const HASH: CollectionType = { code: TYPE.HASH, name: 'hash', orders: [BY_HASH], ...PLAIN };
export const LIST: CollectionType = { code: TYPE.LIST, name: 'list', orders: [POSITION], ...PLAIN };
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

/** json/document.ts has its only cell. */
export const JSON_DOCUMENT: CollectionType = {
  code: TYPE.JSON,
  name: JSON_TYPE,
  orders: [POSITION],
  ...PLAIN,
};

/** bloom/filter.ts has the cells. */
export const BLOOM: CollectionType = {
  code: TYPE.BLOOM,
  name: BLOOM_TYPE,
  orders: [BYTES],
  metaBytes: 28,
  staysEmpty: true,
};

/** By code. */
export const COLLECTION_TYPES = [
  null,
  HASH,
  LIST,
  SET,
  ZSET,
  STREAM,
  LEASE,
  JSON_DOCUMENT,
  BLOOM,
] as const;
