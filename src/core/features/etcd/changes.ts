/**
 * Adds a version of a key. These functions keep heads, lists and counters in step with the versions.
 * Their callers have made all checks, and end the revision.
 */
import { getU32, getU64, putU32, putU64 } from '../../../base/bytes.ts';
import type { Put } from '../../etcd/requests.ts';
import { LIST } from './names.ts';
import { ADDRESS_BYTES, headBytesOf } from './records.ts';
import type { EtcdSpace } from './space.ts';
import { KEY_VALUE, VERSION_HEAD_BYTES } from './version.ts';

const NONE = new Uint8Array(0);
/** A scratch buffer, which holds nothing between calls. */
const ADDRESS = new Uint8Array(ADDRESS_BYTES);

/** The fields of a KeyValue. A delete has only a key and `mod`. */
export interface KeyValue {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly create: number;
  readonly mod: number;
  readonly count: number;
  readonly lease: bigint;
}

/** The most that a put adds to the quota: a version, a head, and the first time the counters. */
export const storedBytesMax = (key: Uint8Array, valueBytes: number): number =>
  2 * key.length + valueBytes + 384;

/** Returns `storedBytesMax` for a put, which may keep the key's present value. */
export function storedBytesOf({ version }: EtcdSpace, put: Put): number {
  const isKept = put.keepsValue && version.find(put.key);
  return storedBytesMax(put.key, isKept ? version.end - version.valueAt : put.value.length);
}

/**
 * Writes a new version, and returns whether the key existed. If so, `space.version` is its previous
 * version.
 */
export function putKey(space: EtcdSpace, put: Put): boolean {
  const { version: before, names, cell } = space;
  const { key } = put;
  const mod = space.revision + 1;
  const position = space.position++;
  const hasHead = moveHead(space, key, mod, position);
  const exists = hasHead && !before.isDelete;
  const leaseBefore = exists ? before.lease() : 0n;
  const lease = put.keepsLease ? leaseBefore : put.lease;
  if (exists) space.historyBytes += space.records.foundBytes;
  else addName(space, key, hasHead);
  if (lease !== leaseBefore) {
    if (leaseBefore !== 0n) names.remove(cell.of(LIST.ATTACHED).lease(leaseBefore).key(key));
    if (lease !== 0n) names.add(cell.of(LIST.ATTACHED).lease(lease).key(key));
  }
  const value = put.keepsValue && exists ? before.value() : put.value;
  const create = exists ? before.create : mod;
  const count = exists ? before.count + 1 : 1;
  space.records.locateVersion(mod, position);
  storeVersion(space, { key, value, create, mod, count, lease }, hasHead);
  return exists;
}

/**
 * Deletes a key that exists. `key` must not be a view into a page. Afterwards `space.version` is
 * the key's previous version.
 */
export function deleteKey(space: EtcdSpace, key: Uint8Array): void {
  const { version: before, records, names, cell } = space;
  const mod = space.revision + 1;
  const position = space.position++;
  moveHead(space, key, mod, position);
  space.historyBytes += records.foundBytes + headBytesOf(key.length);
  space.keys--;
  names.remove(cell.of(LIST.LIVE).key(key));
  names.add(cell.of(LIST.GONE).key(key));
  const lease = before.lease();
  if (lease !== 0n) names.remove(cell.of(LIST.ATTACHED).lease(lease).key(key));
  const bytesBefore = space.bytes;
  records.locateVersion(mod, position);
  storeVersion(space, { key, value: NONE, create: 0, mod, count: 0, lease: 0n }, true);
  space.historyBytes += space.bytes - bytesBefore;
}

/** Adds a key that has no head, with its numbers from another cluster. No watcher sees it. */
export function restoreKey(space: EtcdSpace, fields: KeyValue): void {
  const { key, lease } = fields;
  const count = ++space.restoredKeys;
  // A standby may count beyond 32 bits. Its revision is then far higher than this one.
  const [revision, position] = [Math.floor(count / 2 ** 32), count >>> 0];
  moveHead(space, key, revision, position);
  addName(space, key, false);
  if (lease !== 0n) space.names.add(space.cell.of(LIST.ATTACHED).lease(lease).key(key));
  space.records.locateVersion(revision, position);
  storeVersion(space, fields, false);
}

/** Undoes `restoreKey`, if the key exists. `key` must not be a view into a page. */
export function eraseKey(space: EtcdSpace, key: Uint8Array): void {
  const { version, records, names, cell } = space;
  if (!version.loadNewest(key)) return;
  const lease = version.lease();
  records.remove();
  records.locateHead(key, 0, key.length);
  records.remove();
  space.keys--;
  names.remove(cell.of(LIST.LIVE).key(key));
  if (lease !== 0n) names.remove(cell.of(LIST.ATTACHED).lease(lease).key(key));
}

/** Points the key's head to an address. Returns whether it had one, whose version it then loads. */
function moveHead(space: EtcdSpace, key: Uint8Array, revision: number, position: number): boolean {
  const { records, version } = space;
  space.touch();
  const hasHead = records.locateHead(key, 0, key.length);
  const { bytes, valueAt } = records.found;
  const revisionBefore = hasHead ? getU64(bytes, valueAt) : 0;
  const positionBefore = hasHead ? getU32(bytes, valueAt + 8) : 0;
  putU64(ADDRESS, 0, revision);
  putU32(ADDRESS, 8, position);
  records.store(ADDRESS, ADDRESS_BYTES);
  return hasHead && version.load(revisionBefore, positionBefore);
}

function addName(space: EtcdSpace, key: Uint8Array, wasGone: boolean): void {
  const { names, cell } = space;
  space.keys++;
  names.add(cell.of(LIST.LIVE).key(key));
  if (!wasGone) return;
  names.remove(cell.of(LIST.GONE).key(key));
  space.historyBytes -= headBytesOf(key.length);
}

/** Stores a version at the address located last. With `hasPrevious`, `space.version` is the one before. */
function storeVersion(space: EtcdSpace, fields: KeyValue, hasPrevious: boolean): void {
  const { version: before } = space;
  const writer = space.recordWriter.clear();
  writer.reserve(VERSION_HEAD_BYTES);
  putU64(writer.bytes, 0, hasPrevious ? before.revision : 0);
  putU32(writer.bytes, 8, hasPrevious ? before.position : 0);
  writer.bytes[ADDRESS_BYTES] = Number(fields.count === 0);
  writer.span(KEY_VALUE.KEY, fields.key);
  writer.int(KEY_VALUE.CREATE, fields.create);
  writer.int(KEY_VALUE.MOD, fields.mod);
  writer.int(KEY_VALUE.VERSION, fields.count);
  writer.bigint(KEY_VALUE.LEASE, fields.lease);
  if (fields.value.length > 0) writer.head(KEY_VALUE.VALUE, fields.value.length);
  space.records.store(writer.bytes, writer.used, fields.value);
}
