/**
 * etcd's keys: a space of their own in group 0, with its own revision and a history (ADR 0066).
 *
 *   head of "a" ─► version (9, 0) ─► version (4, 1) ─► version (2, 0)
 *
 * 1. A request that changes keys takes the next revision. Its versions have the positions 0, 1, …
 * 2. The counters are replicated. An entry that changes them writes them to a record at its end.
 * 3. A replica creates this object when it first needs it, also for a read. That changes no state.
 *
 * write.ts and read.ts are the places to begin reading.
 */

import { getU32, getU64, getU64BE, putU32, putU64 } from '../../../base/bytes.ts';
import { Arena } from '../../arena.ts';
import type { Budget } from '../../budget/budget.ts';
import type { StoreState } from '../../engine/state.ts';
import { logicalBytes } from '../../engine/totals.ts';
import { ProtoWriter } from '../../etcd/protobuf.ts';
import { Cell, LIST, Names } from './names.ts';
import { Records } from './records.ts';
import type { EtcdShare } from './share.ts';
import { Version } from './version.ts';

const COUNTERS_BYTES = 64;
/** With less room than this, hardly any Put fits. */
export const FULL_BYTES = 1024;

export interface FrozenReader {
  /** The store is about to free this version, which `endedAt` has replaced or deleted. */
  keep(version: Version, endedAt: number): void;
}

export class EtcdSpace {
  revision = 1;
  /**
   * Reads and watches may start at this revision. It is `revision` + 1 if the quota has needed all
   * history.
   */
  compacted = 0;
  /** The next version to sweep. */
  sweptRevision = 1;
  sweptPosition = 0;
  keys = 0;
  leases = 0;
  /** What compacting and sweeping everything would free of the quota. */
  historyBytes = 0;
  /** The last id that apply has chosen for a lease. */
  lastLeaseId = 0n;
  /** The number of keys that a restore has written. */
  restoredKeys = 0;

  /** The earliest deadline of a lease, in lease time. */
  leaseDeadline = Number.POSITIVE_INFINITY;
  /** The numbers of versions that the running request and the running entry have added. */
  position = 0;
  addedVersions = 0;
  #isChanged = false;
  /** This node's readers that copy what they need before it is swept. They change no state. */
  readonly frozen: FrozenReader[] = [];
  /** The memory of the copies that large ranges keep (range-rest.ts). */
  keptRangeBytes = 0;
  /** In an importer's replica, this collects the leases that have begun, ended or got another TTL. */
  changedLeases: Set<bigint> | null = null;

  readonly state: StoreState;
  readonly share: EtcdShare;
  readonly budget: Budget;
  records!: Records;
  names!: Names;
  /**
   * The fields from here on are scratch space, and hold nothing between two steps of the store or
   * of a read.
   */
  goneNames!: Names;
  readonly cell = new Cell();
  readonly version: Version;
  readonly otherVersion: Version;
  readonly recordWriter = new ProtoWriter();
  readonly replyWriter = new ProtoWriter();
  readonly smallReplies = new Arena();

  constructor(state: StoreState, share: EtcdShare) {
    this.share = share;
    this.state = state;
    this.budget = state.budget;
    this.version = new Version(this);
    this.otherVersion = new Version(this);
    this.load();
  }

  /** Whether any entry has written to this space. */
  get isUsed(): boolean {
    return this.names.root !== 0;
  }

  /** The revision with the changes of the running request. */
  get newest(): number {
    return this.position > 0 ? this.revision + 1 : this.revision;
  }

  /** The oldest revision that can be read. */
  get oldest(): number {
    return Math.min(this.compacted, this.revision);
  }

  /** What the space counts towards the quota. */
  get bytes(): number {
    return this.records.table.logicalBytes;
  }

  /** The bytes that the quota leaves for etcd's keys. The number may be negative. */
  get roomBytes(): number {
    return this.roomUnder(this.state.settings!.quotaBytes);
  }

  /** What a limit on the whole group leaves, or the unused reserve if that is more (share.ts). */
  roomUnder(limitBytes: number): number {
    const { reserveBytes } = this.share;
    const leftBytes = limitBytes - logicalBytes(this.state);
    return reserveBytes === 0 ? leftBytes : Math.max(leftBytes, reserveBytes - this.bytes);
  }

  get isFull(): boolean {
    return this.roomBytes + this.historyBytes < FULL_BYTES;
  }

  /** Marks the counters as changed, and creates the tree on first use. Call it before a change. */
  touch(): void {
    this.#isChanged = true;
    if (this.isUsed) return;
    this.names.create();
    this.state.pages.commit();
  }

  thaw(reader: FrozenReader): void {
    const at = this.frozen.indexOf(reader);
    if (at >= 0) this.frozen.splice(at, 1);
  }

  /** Ends a request. */
  endRevision(): void {
    this.revision = this.newest;
    this.addedVersions += this.position;
    this.position = 0;
  }

  findLeaseDeadline(): void {
    const { names } = this;
    const hasLease = names.seekWithin(this.cell.of(LIST.DEADLINES), 1);
    const { source, at } = names.key;
    this.leaseDeadline = hasLease ? getU64BE(source, at + 1) : Number.POSITIVE_INFINITY;
  }

  /** Writes the counters to their record, if the entry has changed them (rule 2). */
  save(): void {
    this.addedVersions = 0;
    if (!this.#isChanged) return;
    this.#isChanged = false;
    const { bytes } = this.recordWriter;
    putU64(bytes, 0, this.revision);
    putU64(bytes, 8, this.compacted);
    putU64(bytes, 16, this.sweptRevision);
    putU32(bytes, 24, this.sweptPosition);
    putU32(bytes, 28, this.names.root);
    putU32(bytes, 32, this.keys);
    putU32(bytes, 36, this.leases);
    putU64(bytes, 40, this.historyBytes);
    putU32(bytes, 48, Number(this.lastLeaseId & 0xffff_ffffn));
    putU32(bytes, 52, Number(this.lastLeaseId >> 32n));
    putU64(bytes, 56, this.restoredKeys);
    this.records.locateCounters();
    this.records.store(bytes, COUNTERS_BYTES);
  }

  /** Reads the counters from their record. Call it after the tables were replaced. */
  load(): void {
    this.records = new Records(this.state);
    const { found } = this.records;
    const isStored = this.records.locateCounters();
    const bytes = isStored ? found.bytes.subarray(found.valueAt) : new Uint8Array(COUNTERS_BYTES);
    this.revision = Math.max(1, getU64(bytes, 0));
    this.compacted = getU64(bytes, 8);
    this.sweptRevision = Math.max(1, getU64(bytes, 16));
    this.sweptPosition = getU32(bytes, 24);
    this.names = new Names(this.state, getU32(bytes, 28), this.cell);
    this.goneNames = new Names(this.state, 0, this.cell);
    this.keys = getU32(bytes, 32);
    this.leases = getU32(bytes, 36);
    this.historyBytes = getU64(bytes, 40);
    this.lastLeaseId = (BigInt(getU32(bytes, 52)) << 32n) | BigInt(getU32(bytes, 48));
    this.restoredKeys = getU64(bytes, 56);
    this.findLeaseDeadline();
  }
}
