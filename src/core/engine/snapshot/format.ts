/**
 * The snapshot encoding. docs/internals/formats/snapshot.md has diagrams.
 *
 * A snapshot is a sequence of blocks: HEAD, then any number of RECORDS and SESSIONS in any order,
 * then END. From feature level 4 on, a RESULT block follows a session for each large result.
 * From level 8 on, REMOVALS blocks before END have what the group remembers of removed keys.
 * A block is a 32-byte header and a body whose length is a multiple of 8:
 *
 *    0  u32 magic "APXS"        16  u32 body bytes
 *    4  u8  format version (1)  20  u32 CRC32C of the body
 *    5  u8  kind                24  u32 zero
 *    6  u16 zero                28  u32 CRC32C of bytes 0…27
 *    8  u32 group               32  body
 *   12  u32 number of the block, from 0
 *
 * Numbers, lengths and CRCs detect missing, duplicate, reordered and truncated blocks.
 */
import { align8, getU32, getU64, isSafeU64, putU16, putU32, putU64 } from '../../../base/bytes.ts';
import { copyBytes } from '../../../base/copy.ts';
import { crc32c } from '../../../base/crc32c.ts';
import type { GroupId, LogIndex, Term } from '../../../base/units.ts';
import { FEATURE_LEVEL_MAX, SINCE } from '../../capabilities.ts';
import { decodeLineage, encodeLineage, type Lineage, lineageBytes } from '../../lineage.ts';
import { configurationEnd, decodeConfiguration, encodeConfiguration } from '../../members.ts';
import {
  decodeSettings,
  encodeSettings,
  encodeTail,
  SETTINGS_BYTES,
  withTail,
} from '../../settings.ts';
import { type Settings, type SnapshotMeta, TABLES } from '../../types.ts';

export const SNAPSHOT_VERSION = 1;
export const BLOCK_HEADER_BYTES = 32;
/** A block is sealed at 1 MiB, but its last record can add up to 8 MiB. */
export const BLOCK_BODY_BYTES_MAX = 16 * 1024 * 1024;
export const BLOCK_KIND = {
  HEAD: 1,
  RECORDS: 2,
  SESSIONS: 3,
  END: 4,
  RESULT: 5,
  REMOVALS: 6,
} as const;

const MAGIC = 0x5358_5041;
const HEAD_BYTES = 80;
const LOG_TIME_AT = 16;
const SESSION_TIME_AT = HEAD_BYTES + SETTINGS_BYTES;
const CLOCK_OFFSET_AT = SESSION_TIME_AT + 8;
const DATABASE_KEYS_AT = Array.from({ length: TABLES }, (_, at) => CLOCK_OFFSET_AT + 8 + 8 * at);
const LEASE_LAG_AT = DATABASE_KEYS_AT.at(-1)! + 8;
const LEASE_STOP_AT = LEASE_LAG_AT + 8;
const ETCD_RECORDS_AT = LEASE_STOP_AT + 4;
const ETCD_KEYS_AT = ETCD_RECORDS_AT + 4;

/** Why a snapshot is refused. */
export type SnapshotFault =
  /** It ends too early, or has bytes after its end. */
  | 'TRUNCATED'
  /** A CRC, a number or a layout is wrong. */
  | 'DAMAGED'
  /** It has another format version or another `expiredPerEntryMax`. */
  | 'INCOMPATIBLE'
  /** Its feature level is unknown to this version. */
  | 'TOO_NEW'
  /** It is sound, but has a value of a type that this build lacks. */
  | 'UNKNOWN_TYPE'
  /** It has a stub whose value file is missing, too short or condemned. */
  | 'LACKS_VALUES'
  /** It belongs to another group. */
  | 'WRONG_GROUP'
  /** Its content does not match its HEAD block. */
  | 'WRONG_CONTENT';

export interface BlockHeader {
  readonly kind: number;
  readonly group: number;
  readonly number: number;
  readonly bodyBytes: number;
  readonly bodyCrc: number;
}

/** All state except records and sessions. */
export interface SnapshotHead {
  readonly meta: SnapshotMeta;
  readonly logTime: number;
  readonly revision: number;
  readonly chainLow: number;
  readonly chainHigh: number;
  /** A head has this field from feature level 7 on. */
  readonly lineage: Lineage;
  readonly keys: number;
  /** The keys of each table before PAGES, and those of ETCD. PAGES has the rest of `keys`. */
  readonly databaseKeys: readonly number[];
  readonly etcdRecords: number;
  /** The keys that clients of etcd's API see. A head has this field only if it has such records. */
  readonly etcdKeys: number;
  readonly clockOffset: number;
  readonly leaseLagMs: number;
  readonly isLeaseClockStopped: boolean;
  readonly logicalBytes: number;
  readonly useCount: number;
  readonly sessionTime: number;
  readonly sessions: number;
  readonly expiredPerEntryMax: number;
  readonly digestLow: number;
  readonly digestHigh: number;
  readonly settings: Settings;
}

/** Fills in the header of a block whose body starts at byte 32. */
export function sealBlock(bytes: Uint8Array, head: Omit<BlockHeader, 'bodyBytes' | 'bodyCrc'>) {
  const bodyCrc = crc32c(bytes, BLOCK_HEADER_BYTES, bytes.length);
  putBlockHeader(bytes, { ...head, bodyBytes: bytes.length - BLOCK_HEADER_BYTES, bodyCrc });
}

export function putBlockHeader(bytes: Uint8Array, head: BlockHeader): void {
  putU32(bytes, 0, MAGIC);
  bytes[4] = SNAPSHOT_VERSION;
  bytes[5] = head.kind;
  putU16(bytes, 6, 0);
  putU32(bytes, 8, head.group);
  putU32(bytes, 12, head.number);
  putU32(bytes, 16, head.bodyBytes);
  putU32(bytes, 20, head.bodyCrc);
  putU32(bytes, 24, 0);
  putU32(bytes, 28, crc32c(bytes, 0, 28));
}

/** The header in the 32 bytes at `at`, or what is wrong with it. */
export function readBlockHeader(bytes: Uint8Array, at: number): BlockHeader | SnapshotFault {
  if (getU32(bytes, at) !== MAGIC) return 'DAMAGED';
  if (getU32(bytes, at + 28) !== crc32c(bytes, at, at + 28)) return 'DAMAGED';
  if (bytes[at + 4] !== SNAPSHOT_VERSION) return 'INCOMPATIBLE';
  const bodyBytes = getU32(bytes, at + 16);
  if (bodyBytes % 8 !== 0 || bodyBytes > BLOCK_BODY_BYTES_MAX) return 'DAMAGED';
  return {
    kind: bytes[at + 5]!,
    group: getU32(bytes, at + 8),
    number: getU32(bytes, at + 12),
    bodyBytes,
    bodyCrc: getU32(bytes, at + 20),
  };
}

/** The offset of the configuration. Levels 2, 4 and 5 have added fields before it. */
function configurationAt({ featureLevel }: Settings, etcdRecords: number): number {
  if (featureLevel >= SINCE.etcdKeys) return etcdRecords > 0 ? ETCD_KEYS_AT + 8 : ETCD_KEYS_AT;
  if (featureLevel >= SINCE.clockOffset) return LEASE_LAG_AT;
  return featureLevel >= SINCE.sessionTime ? CLOCK_OFFSET_AT : SESSION_TIME_AT;
}

/** The body of the HEAD block. */
export function encodeHead(head: SnapshotHead): Uint8Array {
  const configuration = encodeConfiguration(head.meta.configuration);
  const configurationOffset = configurationAt(head.settings, head.etcdRecords);
  const tail = encodeTail(head.settings);
  const lineage = head.settings.featureLevel >= SINCE.lineage ? encodeLineage(head.lineage) : [];
  const lineageOffset = configurationOffset + configuration.length;
  const bytes = new Uint8Array(lineageOffset + lineage.length + tail.length);
  putU64(bytes, 0, head.meta.index);
  putU64(bytes, 8, head.meta.term);
  putU64(bytes, LOG_TIME_AT, head.logTime);
  putU64(bytes, 24, head.revision);
  putU32(bytes, 32, head.chainLow);
  putU32(bytes, 36, head.chainHigh);
  putU64(bytes, 40, head.keys);
  putU64(bytes, 48, head.logicalBytes);
  putU64(bytes, 56, head.useCount);
  putU32(bytes, 64, head.sessions);
  putU32(bytes, 68, head.expiredPerEntryMax);
  putU32(bytes, 72, head.digestLow);
  putU32(bytes, 76, head.digestHigh);
  bytes.set(encodeSettings(head.settings), HEAD_BYTES);
  if (configurationOffset > SESSION_TIME_AT) putU64(bytes, SESSION_TIME_AT, head.sessionTime);
  if (configurationOffset > CLOCK_OFFSET_AT) {
    putU64(bytes, CLOCK_OFFSET_AT, head.clockOffset);
    for (const [database, at] of DATABASE_KEYS_AT.entries()) {
      putU64(bytes, at, head.databaseKeys[database]!);
    }
  }
  if (configurationOffset > LEASE_LAG_AT) {
    putU64(bytes, LEASE_LAG_AT, head.leaseLagMs);
    putU32(bytes, LEASE_STOP_AT, Number(head.isLeaseClockStopped));
    putU32(bytes, ETCD_RECORDS_AT, head.etcdRecords);
  }
  if (head.etcdRecords > 0) putU64(bytes, ETCD_KEYS_AT, head.etcdKeys);
  bytes.set(configuration, configurationOffset);
  bytes.set(lineage, lineageOffset);
  bytes.set(tail, lineageOffset + lineage.length);
  return bytes;
}

/** Whether the head in bytes [at, end) has a feature level that this version does not know. */
export function isHeadTooNew(bytes: Uint8Array, at: number, end: number): boolean {
  const settings = decodeSettings(bytes, at + HEAD_BYTES, end);
  return settings !== null && settings.featureLevel > FEATURE_LEVEL_MAX;
}

/** The head in bytes [at, end), or null. */
export function decodeHead(
  bytes: Uint8Array,
  at: number,
  end: number,
  group: GroupId,
): SnapshotHead | null {
  if (end - at < HEAD_BYTES + SETTINGS_BYTES || !areSafe(bytes, at, [0, 8, 16, 24, 40, 48, 56])) {
    return null;
  }
  const first = decodeSettings(bytes, at + HEAD_BYTES, end);
  if (first === null) return null;
  const etcdRecords =
    first.featureLevel >= SINCE.etcdKeys ? getU32(bytes, at + ETCD_RECORDS_AT) : 0;
  const configurationOffset = configurationAt(first, etcdRecords);
  const lineageAt = configurationEnd(bytes, at + configurationOffset, end);
  const configuration = decodeConfiguration(bytes, at + configurationOffset, lineageAt);
  const hasLineage = first.featureLevel >= SINCE.lineage;
  const lineage = hasLineage ? decodeLineage(bytes, lineageAt, end) : [];
  if (lineage === null) return null;
  const tailAt = lineageAt + (hasLineage ? lineageBytes(lineage) : 0);
  const settings = withTail(first, bytes, tailAt, end);
  if (configuration === null || settings === null) return null;
  const timeAt = at + (configurationOffset > SESSION_TIME_AT ? SESSION_TIME_AT : LOG_TIME_AT);
  if (!isSafeU64(bytes, timeAt)) return null;
  const hasDatabases = configurationOffset > CLOCK_OFFSET_AT;
  if (hasDatabases && !areSafe(bytes, at, [CLOCK_OFFSET_AT, ...DATABASE_KEYS_AT])) return null;
  const hasLeaseClock = configurationOffset > LEASE_LAG_AT;
  if (hasLeaseClock && !isSafeU64(bytes, at + LEASE_LAG_AT)) return null;
  const keys = getU64(bytes, at + 40);
  return {
    meta: {
      group,
      index: getU64(bytes, at) as LogIndex,
      term: getU64(bytes, at + 8) as Term,
      configuration,
    },
    logTime: getU64(bytes, at + LOG_TIME_AT),
    revision: getU64(bytes, at + 24),
    chainLow: getU32(bytes, at + 32),
    chainHigh: getU32(bytes, at + 36),
    lineage,
    keys,
    databaseKeys: hasDatabases ? DATABASE_KEYS_AT.map((to) => getU64(bytes, at + to)) : [keys],
    clockOffset: hasDatabases ? getU64(bytes, at + CLOCK_OFFSET_AT) : 0,
    leaseLagMs: hasLeaseClock ? getU64(bytes, at + LEASE_LAG_AT) : 0,
    isLeaseClockStopped: hasLeaseClock && getU32(bytes, at + LEASE_STOP_AT) !== 0,
    etcdRecords,
    etcdKeys: etcdRecords > 0 ? getU32(bytes, at + ETCD_KEYS_AT) : 0,
    logicalBytes: getU64(bytes, at + 48),
    useCount: getU64(bytes, at + 56),
    sessionTime: getU64(bytes, timeAt),
    sessions: getU32(bytes, at + 64),
    expiredPerEntryMax: getU32(bytes, at + 68),
    digestLow: getU32(bytes, at + 72),
    digestHigh: getU32(bytes, at + 76),
    settings,
  };
}

/** Whether the u64 at each of the offsets fits a number. */
export function areSafe(bytes: Uint8Array, at: number, offsets: readonly number[]): boolean {
  return offsets.every((offset) => isSafeU64(bytes, at + offset));
}

/** A block under construction: space for the header, then the body. */
export class BlockSink {
  readonly kind: number;
  bytes = new Uint8Array(0);
  used = BLOCK_HEADER_BYTES;
  /** The size of the previous block, as an estimate for the next. */
  #usedBefore = 0;

  constructor(kind: number) {
    this.kind = kind;
  }

  get bodyBytes(): number {
    return this.used - BLOCK_HEADER_BYTES;
  }

  /** Reserves `count` bytes, zero-padded to a multiple of 8. Returns their offset. */
  reserve(count: number): number {
    const at = this.used;
    this.used += align8(count);
    if (this.used > this.bytes.length) {
      const estimate = this.#usedBefore + (this.#usedBefore >>> 4);
      const larger = new Uint8Array(Math.max(this.used, this.bytes.length * 2, estimate, 4096));
      larger.set(this.bytes.subarray(0, at));
      this.bytes = larger;
    }
    return at;
  }

  append(bytes: Uint8Array, from: number, to: number): void {
    const at = this.reserve(to - from);
    copyBytes(this.bytes, at, bytes, from, to - from);
  }

  /** Seals the block and resets the sink. The caller owns the returned bytes. */
  seal(group: number, number: number): Uint8Array {
    const block = this.bytes.subarray(0, this.used);
    sealBlock(block, { kind: this.kind, group, number });
    this.#usedBefore = this.used;
    this.bytes = new Uint8Array(0);
    this.used = BLOCK_HEADER_BYTES;
    return block;
  }
}

/** The CRC of a sealed block's body, as its header has it. */
export const bodyCrcOf = (block: Uint8Array): number => getU32(block, 20);
