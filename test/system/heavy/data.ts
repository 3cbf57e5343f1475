/** The keys and values that the heavy commands work on. */
import type { Address } from '../../../src/client/address.ts';
import { encodeCommands, type Word } from '../../../src/core/protocol/resp/client.ts';
import { KEY_BYTES_MAX } from '../../../src/core/types.ts';
import { repeated, succeed, type Words } from './exchange.ts';
import { fieldsOf, SCHEMA } from './search-index.ts';

export const MIB = 1024 * 1024;
const KEYS_PER_BATCH = 20_000;
const LONG_KEYS = 16;

export const scaled = (full: number, scale: number): number =>
  Math.max(1, Math.round(full * scale));

/** Digits, so that a short one is also a number. */
export const valueOfSize = (bytes: number): Uint8Array => new Uint8Array(bytes).fill(0x31);

const JSON_ITEM = `{"a":[${'1,'.repeat(19)}1],"b":true,"c":0.5,"d":"${'1'.repeat(20)}"}`;

/** A JSON array of many small objects. It has at least one, and otherwise at most `bytes`. */
export function documentOfSize(bytes: number): Uint8Array {
  const count = Math.max(1, Math.floor((bytes - 1) / (JSON_ITEM.length + 1)));
  return Buffer.from(`[${`${JSON_ITEM},`.repeat(count - 1)}${JSON_ITEM}]`);
}

export const shortKey = (n: number): string => n.toString(36);

/** A pattern of `bytes` bytes that nearly matches at every place of a long key. */
export const slowPattern = (bytes: number): string => `*${'a'.repeat(bytes - 3)}b*`;

export const flush = (address: Address): Promise<void> =>
  succeed(address, repeated(['FLUSHALL'], 1));

export async function store(address: Address, keys: Words, bytes: number): Promise<void> {
  for (const key of keys) await succeed(address, repeated(['SET', key, valueOfSize(bytes)], 1));
}

/** For each type, by the group of its commands: those that add these elements with this value. */
const ADDING: Readonly<
  Record<string, (key: Word, names: readonly string[], value: Word) => Words[]>
> = {
  bloom: (key, names) => [['BF.MADD', key, ...names]],
  geo: (key, names) => [['GEOADD', key, ...names.flatMap((name) => ['1', '1', name])]],
  hyperloglog: (key, names) => [['PFADD', key, ...names]],
  hash: (key, names, value) => [['HSET', key, ...names.flatMap((name) => [name, value])]],
  list: (key, names, value) => [['LPUSH', key, ...names.map(() => value)]],
  set: (key, names) => [['SADD', key, ...names]],
  'sorted-set': (key, names) => [['ZADD', key, ...names.flatMap((name) => ['1', name])]],
  stream: (key, names, value) => names.map((name) => ['XADD', key, '*', name, value]),
};
const BYTES_PER_ELEMENT = 64;

/**
 * The group of commands whose type the row's keys get. SORT is a generic command, but refuses a
 * string. RESTORE has the most work with a collection.
 */
export function dataGroupOf({ name, group }: { name: string; group: string }): string {
  if (name === 'ft.create') return 'unindexed';
  return /^(sort|restore)/.test(name) ? 'set' : group;
}

/** These groups get documents in place of keys. The index `1` covers those of `search`. */
export const isOnDocuments = (group: string): boolean => ['search', 'unindexed'].includes(group);

export async function storeDocuments(address: Address, group: string, count: number) {
  if (group === 'search') await succeed(address, repeated(['FT.CREATE', '1', ...SCHEMA], 1));
  let n = 0;
  await forShortKeys(address, count, (keys) => keys.map((key) => ['HSET', key, ...fieldsOf(n++)]));
}

export const isOnCollections = (group: string): boolean => group in ADDING;

export function storeElements(address: Address, group: string, key: Word, count: number) {
  return forShortKeys(address, count, (names) => ADDING[group]!(key, names, 'v'));
}

/** Gives the keys values for this group of commands: many small elements, and one large value. */
export async function storeFor(group: string, address: Address, keys: Words, bytes: number) {
  if (isOnDocuments(group)) return await storeDocuments(address, group, 1);
  if (group === 'json') {
    const text = documentOfSize(bytes);
    for (const key of keys) await succeed(address, repeated(['JSON.SET', key, '$', text], 1));
    return;
  }
  if (!isOnCollections(group)) return await store(address, keys, bytes);
  for (const key of keys) {
    await succeed(address, repeated(['DEL', key], 1));
    await storeElements(address, group, key, Math.floor(bytes / BYTES_PER_ELEMENT));
    const large = valueOfSize(Math.ceil(bytes / 2));
    await succeed(address, [encodeCommands(ADDING[group]!(key, ['1'], large))]);
    if (group !== 'stream') continue;
    // Forms name the group and the consumer `1`.
    const reading = ['XREADGROUP', 'GROUP', '1', '1', 'COUNT', '100000', 'STREAMS', key, '>'];
    await succeed(address, [encodeCommands([['XGROUP', 'CREATE', key, '1', '0'], reading])]);
  }
}

export function storeLongKeys(address: Address): Promise<void> {
  const keys = Array.from({ length: LONG_KEYS }, (_, n) => `${n}`.padEnd(KEY_BYTES_MAX, 'a'));
  return store(address, keys, 1);
}

/** Sends the commands for the first `count` short keys, a batch at a time. */
export async function forShortKeys(
  address: Address,
  count: number,
  commandsOf: (keys: readonly string[]) => readonly Words[],
): Promise<void> {
  for (let from = 0; from < count; from += KEYS_PER_BATCH) {
    const length = Math.min(KEYS_PER_BATCH, count - from);
    const keys = Array.from({ length }, (_, n) => shortKey(from + n));
    await succeed(address, [encodeCommands(commandsOf(keys))]);
  }
}

export const storeShortKeys = (address: Address, count: number): Promise<void> =>
  forShortKeys(address, count, (keys) => [['MSET', ...keys.flatMap((key) => [key, '1'])]]);

/** Gives the first `count` short keys one element each, of the type for this group of commands. */
export function storeSmallKeys(address: Address, group: string, count: number): Promise<void> {
  if (group === 'json') {
    return forShortKeys(address, count, (keys) => keys.map((key) => ['JSON.SET', key, '$', '1']));
  }
  if (!isOnCollections(group)) return storeShortKeys(address, count);
  const creating = (key: string): Words[] => [
    ...ADDING[group]!(key, ['1'], 'v'),
    ...(group === 'stream' ? [['XGROUP', 'CREATE', key, '1', '0']] : []),
  ];
  return forShortKeys(address, count, (keys) => keys.flatMap(creating));
}
