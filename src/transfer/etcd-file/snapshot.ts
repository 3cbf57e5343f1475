/**
 * Reads the state in etcd's snapshot file (docs/internals/formats/etcd.md#etcds-snapshot-file).
 *
 * 1. It checks the whole file first, and remembers only the names of keys and where their versions are.
 * 2. It reads the history backwards, so the first version of a key that it meets is the one that counts.
 * 3. The revision is that of the last version or of the last compaction, whichever is higher.
 */

import { createHash } from 'node:crypto';
import { crc32c } from '../../base/crc32c.ts';
import { EXIT } from '../../base/exit.ts';
import { TTL_SECONDS_MAX } from '../../core/etcd/checks.ts';
import {
  AUTH_ENABLED_KEY,
  COMPACTION_KEYS,
  DIGEST_BYTES,
  LEASE_FIELD,
  REVISION,
  SEPARATOR,
  TOMBSTONE,
  wordsOf,
} from '../../core/etcd/file/format.ts';
import { addRow, cellOf, newRows, type Rows } from '../../core/etcd/file/listing.ts';
import { intTag, ProtoReader } from '../../core/etcd/protobuf.ts';
import { type EtcdLease, type KeyValue, LEASE_ID_BYTES } from '../../core/features/etcd/public.ts';
import { decodeMessage } from '../../core/protocol/grpc/objects.ts';
import { type Progress, sizeText } from '../../terminal/progress.ts';
import { fieldsOf } from '../etcd/keys.ts';
import type { EtcdState } from '../etcd/load.ts';
import { keyText, obstacleOf } from '../etcd/target.ts';
import { TransferFailure } from '../failure.ts';
import { FileFault } from '../files/records.ts';
import { BoltFile, type ByteSource, damaged, type Entry, PAGE_BYTES_MIN } from './bolt.ts';

const MIB = 1024 * 1024;
/** Where a KeyValue is in the file, and its checksum. */
const PLACE_ROW = { AT: 0, BYTES: 1, CRC: 2 } as const;
/** One Set holds only 2^24 names. */
const NAME_SETS = 64;
const NEEDED_BUCKETS = ['key', 'lease', 'meta'];

export interface EtcdSnapshot extends EtcdState {
  /** The keys are read from the file again, once. A changed file throws TransferFailure. */
  readonly keys: Iterable<KeyValue>;
  readonly leases: readonly EtcdLease[];
  readonly userCount: number;
  /** The etcd that saved the file had run `auth enable`. */
  readonly needsLogin: boolean;
  /** One meta page is torn, so the file may lack the last writes of its etcd. */
  readonly hasTornMeta: boolean;
}

export interface ReadOptions {
  readonly checksHash: boolean;
  readonly progress: Pick<Progress, 'show'>;
}

/** Throws FileFault. */
export function readEtcdSnapshot(source: ByteSource, options: ReadOptions): EtcdSnapshot {
  const file = new BoltFile(source);
  if (options.checksHash) {
    file.demandPage();
    checkDigest(source, options);
  }
  const buckets = file.buckets([...NEEDED_BUCKETS, 'auth', 'authUsers']);
  const missing = NEEDED_BUCKETS.find((name) => !buckets.has(name));
  if (missing !== undefined) {
    throw new FileFault(
      `it is a bbolt database without etcd's bucket "${missing}". Use a file of \`etcdctl snapshot save\``,
    );
  }
  let { revision, places } = findKeys(buckets.get('key')!, source, options);
  for (const { key, value, at } of buckets.get('meta')!) {
    if (COMPACTION_KEYS.includes(textOf(key))) revision = Math.max(revision, revisionIn(value, at));
  }
  return {
    revision,
    keyCount: places.count,
    keys: keysAt(places, source),
    leases: Array.from(buckets.get('lease')!, leaseIn),
    userCount: [...(buckets.get('authUsers') ?? [])].length,
    needsLogin: [...(buckets.get('auth') ?? [])].some(
      ({ key, value }) => textOf(key) === AUTH_ENABLED_KEY && value[0] === 1,
    ),
    hasTornMeta: file.hasTornMeta,
  };
}

const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString('latin1');
const crcOf = (bytes: Uint8Array): number => crc32c(bytes, 0, bytes.length) >>> 0;

function checkDigest(source: ByteSource, { progress }: ReadOptions): void {
  if (source.size % PAGE_BYTES_MIN !== DIGEST_BYTES) {
    const remedy =
      "Copy or save it again. A copy of a stopped etcd's member/snap/db needs --skip-hash-check";
    throw new FileFault(`etcd's snapshot does not end with its SHA-256. ${remedy}`);
  }
  const [hash, end] = [createHash('sha256'), source.size - DIGEST_BYTES];
  for (let at = 0; at < end; at += MIB) {
    hash.update(source.read(at, Math.min(MIB, end - at)));
    progress.show('checking the hash', at, end, sizeText);
  }
  if (!hash.digest().equals(source.read(end, DIGEST_BYTES)))
    throw damaged('its SHA-256 does not match', null);
}

/** Rule 2. */
function findKeys(versions: Iterable<Entry>, { size }: ByteSource, { progress }: ReadOptions) {
  const seen = Array.from({ length: NAME_SETS }, () => new Set<string>());
  const places = newRows(PLACE_ROW);
  let [revision, bytes] = [1, 0];
  for (const { key: name, value, at } of versions) {
    const main = revisionIn(name, at);
    revision = Math.max(revision, main);
    bytes += value.length;
    progress.show('checking the keys', bytes, size, sizeText);
    // Such a version only raises the revision, as after a restore with --bump-revision.
    if (value.length === 0) continue;
    const fields = keyValueIn(value, at);
    const [names, key] = [seen[crcOf(fields.key) % NAME_SETS]!, textOf(fields.key)];
    if (names.has(key)) continue;
    names.add(key);
    if (name[REVISION.BYTES] === TOMBSTONE) continue;
    if (fields.mod !== main)
      throw damaged('a key is stored under another revision than its own', at);
    const obstacle = obstacleOf(fields);
    if (obstacle !== null) {
      throw new FileFault(
        `the key ${keyText(fields.key)} cannot move: ${obstacle}. Change or delete it in etcd`,
        at,
      );
    }
    addRow(places, [at, value.length, crcOf(value)]);
  }
  return { revision, places };
}

function* keysAt(places: Rows, source: ByteSource): Generator<KeyValue> {
  for (let row = places.count - 1; row >= 0; row--) {
    const at = cellOf(places, row, PLACE_ROW.AT);
    const value = source.read(at, cellOf(places, row, PLACE_ROW.BYTES));
    if (crcOf(value) !== cellOf(places, row, PLACE_ROW.CRC)) {
      throw new TransferFailure(
        EXIT.ERROR,
        'the file has changed since it was checked. Import a copy of it.',
      );
    }
    yield keyValueIn(value, at);
  }
}

function keyValueIn(value: Uint8Array, at: number): KeyValue {
  const message = decodeMessage('KeyValue', value);
  if (message === null) throw damaged('a key cannot be decoded', at);
  return fieldsOf(message);
}

function revisionIn(name: Uint8Array, at: number): number {
  const bytes = REVISION.BYTES + Number(name[REVISION.BYTES] === TOMBSTONE);
  if (name.length !== bytes || name[REVISION.SEPARATOR] !== SEPARATOR)
    throw damaged('a revision cannot be decoded', at);
  const main = wordsOf(name).getBigUint64(REVISION.MAIN);
  if (main < Number.MAX_SAFE_INTEGER) return Number(main);
  throw new FileFault(
    `its revision ${main} is too high, because a cluster counts only to 2^53`,
    at,
  );
}

/** As in etcd's restore, a lease gets its whole TTL unless the file has a checkpoint of it. */
function leaseIn({ key, value, at }: Entry): EtcdLease {
  const reader = new ProtoReader().begin(value);
  let [id, ttlSeconds, leftSeconds] = [0n, 0, 0];
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === intTag(LEASE_FIELD.ID)) id = reader.bigint();
    else if (tag === intTag(LEASE_FIELD.TTL)) ttlSeconds = reader.int();
    else if (tag === intTag(LEASE_FIELD.REMAINING_TTL)) leftSeconds = reader.int();
    else reader.skip(tag);
  }
  const hasId = id !== 0n && key.length === LEASE_ID_BYTES && wordsOf(key).getBigInt64(0) === id;
  if (reader.isBad || !hasId || ttlSeconds <= 0 || ttlSeconds > TTL_SECONDS_MAX)
    throw damaged('a lease cannot be decoded', at);
  return { id, ttlSeconds, leftMs: 1000 * (leftSeconds > 0 ? leftSeconds : ttlSeconds) };
}
