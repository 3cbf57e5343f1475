/**
 * A *holding* is something that a feature keeps for users, other than the keys of the databases
 * (ADR 0073). It describes its own way along each path of a copy, and the tools loop over the list.
 *
 * Every path is a required member. So a new holding does not compile until it takes each path, or
 * says with null that the path leaves it out. A backup needs no member, because it copies whole stores.
 */
import { equalBytes } from '../../base/bytes.ts';
import type { ErrorCode } from '../../base/errors.ts';
import type { ExitStatus } from '../../base/exit.ts';
import type { Job } from '../budget/job.ts';
import type { SnapshotHead } from '../engine/snapshot/format.ts';
import type { StoreState } from '../engine/state.ts';
import type { RecordView } from '../engine/table/record.ts';
import type { Gap } from './gap.ts';
import type { Ask, KeyRing, Question, Reply, Server, Talk, Voice, Wait, Words } from './talk.ts';

/**
 * The stages of a copy, in the order in which they are written.
 *
 *   before-keys   declarations and code; a holding may put off its writes until the keys are there
 *   beside-keys   keys of another API, which count as keys
 *   in-keys       elements that a copy puts back into keys, so that messages do not name them
 */
export const STAGES = ['before-keys', 'beside-keys', 'in-keys'] as const;

/** A plain import from a server, following one, and reading its files. */
export type RedisPath = 'copy' | 'follow' | 'file';

export interface Holding {
  /** What messages call it, in the plural. */
  readonly name: string;
  readonly stage: (typeof STAGES)[number];
  /** Whether it is keys, their elements or indexes. A copy without those has a gap, whatever its path promises. */
  readonly isData: boolean;
  /** The imports from Redis that carry it, or null if Redis has no such thing. */
  readonly fromRedis: readonly RedisPath[] | null;
  /** Adds one group to `before`, the count of the earlier groups. Copies in several groups count once. */
  count(state: StoreState, before: number): number;
  /** What it adds to a group's count of keys in the manifest of a backup. */
  keysIn?(head: SnapshotHead): number;
  /** Whether a running cluster may have items in this database. Without it, the items belong to none. */
  isIn?(database: number, ask: Ask): Talk<boolean>;
  readonly restore: RestorePath;
  readonly standby: StandbyPath;
  readonly rdb: RdbPath | null;
  readonly lines: LinesPath | null;
  readonly comparison: ListedComparison | PagedComparison | null;
  readonly lostWrites: LostWritesPath | null;
}

// A restore from a backup

export interface RestoreChoices {
  /** Whether to go on without the search indexes that the cluster cannot hold. */
  readonly skipsRefusedIndexes?: boolean;
}

export interface RestorePath {
  /** Yields commands that a group of the backup must apply before its keys are read. Each is applied at once. */
  settle?(state: StoreState): Iterable<readonly string[]>;
  /** Adds what a group of the backup will count towards the quota to `bytes`, which is by group of the target. */
  reserve?(bytes: number[], state: StoreState, ring: KeyRing): void;
  /** Starts its part of a whole restore. */
  whole?(target: RestoreTarget): Restorer;
  /** Runs after a restore by a pattern has written these keys of a group. */
  afterSomeKeys?(state: StoreState, keys: () => Iterable<KeyName>, target: ServingTarget): Talk;
}

export interface KeyName {
  readonly database: number;
  readonly key: Uint8Array;
}

export interface ServingTarget extends Voice {
  /** Whether the restore takes all keys of database 0, as the undo of a flush does. */
  readonly takesAll: boolean;
  readonly isDryRun: boolean;
  /** Runs a command in database 0. */
  readonly ask: Ask;
  readonly wait: Wait;
}

export interface Restorer {
  /** Fails if the target cannot hold what this group of the backup has. */
  demandFit?(state: StoreState): void;
  /** Whether `demandFit` accepts every group of a backup with this ring, so that none need be loaded for it. */
  alwaysFits?(source: KeyRing): boolean;
  /** Counts what a group of the backup has. Returns the talk that writes it, which a dry run does not start. */
  take(state: StoreState): Talk | null;
  /** Runs once the target is closed. `first` is the backup's group 0, and `now` the latest time known. */
  begin?(first: StoreState, now: number): Talk;
  /** Runs when all keys are written and counted, just before the target opens. */
  finish?(): Talk;
}

/** The figures of a restore's summary to which holdings add. */
export interface RestoreCounts {
  keys: number;
  /** Our own leases and their keys, which end with their cluster. */
  leased: number;
  indexes: number;
  searchIndexes: number;
  /** Search indexes and aliases that are left out, because the cluster cannot hold them. */
  undeclared: number;
  scripts: number;
  libraries: number;
}

/** Commands for one group that are batched apart from all others. */
export interface Lane {
  readonly group: number;
  /** With a head, a batch is one command: the head, and then the words of all its rows. */
  readonly head: Words | null;
}

export interface LaneKey {
  readonly lane: Lane;
  readonly words: Words;
  /** What the key counts towards the quota. */
  readonly bytes: number;
}

/** The cluster that a whole restore fills. Its writes fail if another restore has taken over. */
export interface RestoreTarget extends Voice {
  readonly ring: KeyRing;
  /** The name of this restore, as the commands under BACKUP take it. */
  readonly attempt: string;
  readonly choices: RestoreChoices;
  readonly counts: RestoreCounts;
  fail(code: ErrorCode, detail: string): never;
  keysIn(group: number): Talk<number>;
  /** Reads database 0 of a group, although that is closed. */
  ask(group: number, words: Question): Talk<Reply>;
  readonly wait: Wait;
  /** Writes one command and waits for it. A command that names its group and the attempt itself has no `group`. */
  write(group: number | null, words: Words): Talk;
  /** Like `write`, but returns why the cluster has refused the command, or null. */
  offer(group: number, database: number, words: Words): Talk<string | null>;
  /** Writes commands in batches, in their order. */
  writeAll(group: number | Lane, commands: Iterable<Words>): Talk;
  /** Writes keys that never expire, which the final count then expects. `total` is the sum of their bytes. */
  writeKeys(keys: Iterable<LaneKey>, total: number): Talk;
}

// A standby

export interface StandbyPath {
  /** Returns what mirrors this group of the source, or null if another group has the holding. */
  mirror(state: StoreState, standby: Standby): Mirrored | null;
  /** Fails if the standby cannot hold what this group of the source has. */
  demandFit?(state: StoreState, standby: Pick<Standby, 'ring' | 'fail' | keyof Voice>): void;
  /** Returns what the operator should know before the first copy. `first` is the source's group 0. */
  note?(first: StoreState): string | null;
  /** Removes the holding from a standby, if a reset leaves it there. */
  clear?(standby: Pick<Standby, 'attempt' | 'reader' | 'writeJoined'>): Talk;
}

/** The cluster that follows, and what the mirrors of all groups of its source share. */
export interface Standby extends Voice {
  readonly name: string;
  readonly ring: KeyRing;
  readonly groups: readonly number[];
  /** The name of this copy, as the commands under FOLLOW take it. */
  readonly attempt: string;
  /** The groups of the source, and how it maps keys to them. */
  readonly sources: readonly StoreState[];
  readonly sourceRing: KeyRing;
  readonly reader: Server;
  /** Asks on the connection that writes, whose user has the right `admin`. */
  readonly ask: Ask;
  /** Writes the rows at once, outside any step. Each request is one command: `head`, and then some rows. */
  writeJoined(head: Words, rows: Iterable<Words>): Talk;
  /** Returns the attempt of the cut-over that has sealed this group of the source, or the empty text. */
  sealOf(state: StoreState): string;
  fail(exit: ExitStatus, message: string): never;
}

/**
 * What a mirror does next (src/backup/standby/mirror.ts).
 *
 *   copy       the standby is empty
 *   resume     the standby has this state of the source, so the writes are not sent
 *   catch-up   the standby has an earlier state, and the log since then is gone
 *   round      the source has applied some entries, which changed these names by table, and flushed these tables
 */
export type MirrorStep =
  | { readonly kind: 'copy' | 'resume' | 'catch-up' }
  | {
      readonly kind: 'round';
      readonly changed: ReadonlyMap<number, ReadonlySet<string>>;
      readonly flushed: ReadonlySet<number>;
    };

export const mayHaveChanged = (step: MirrorStep, table: number): boolean =>
  step.kind !== 'round' || step.changed.has(table);

/** A command for one group of the standby. */
export type Write = readonly [group: number, database: number, words: Words];

export const toAll = (groups: readonly number[], words: Words, database = 0): Write[] =>
  groups.map((group) => [group, database, words]);

export interface Mirrored {
  /** Runs after each entry that the source applies. */
  noteEntry?(): void;
  /** Is offered each changed record of the catalog. The round does not list a record for which it returns true. */
  claims?(name: Uint8Array): boolean;
  /** Does what cannot be in the step's transaction. It comes first, so it is never behind the position. */
  prepare?(step: MirrorStep): Talk;
  /** The writes that come before those of the keys. */
  writes?(step: MirrorStep): Iterable<Write>;
  /** Runs when the step has flushed a database of the standby. */
  noteFlush?(database: number): void;
  /** In a copy, these writes follow the keys of all groups. */
  writesAfterKeys?(): Iterable<Write>;
  /** What the standby lacks of this group after the step. */
  gaps?(): readonly Gap[];
  /** The number of keys that a copy brings to the standby. */
  countKeys?(): number;
}

// Exports

/** Elements that an export adds to a list or a sorted set. If the key does not exist, they create it. */
export interface Addition extends KeyName {
  readonly type: 'list' | 'zset';
  /** What goes before and after the elements of a list, in the list's order. */
  readonly before: readonly Uint8Array[];
  readonly after: readonly Uint8Array[];
  /** Each member of a sorted set once, with the text of its score. */
  readonly members: readonly (readonly [member: Uint8Array, score: Uint8Array])[];
  /** The expiry that the key gets if it does not exist, in Unix milliseconds. */
  readonly expiresAt: number | null;
}

/** The snapshot of a group that an export reads without loading it. */
export interface SpooledGroup {
  readonly head: SnapshotHead;
  catalog(): Iterable<RecordView>;
}

/** Returns the value of a record of the group's catalog, or null. */
export function recordIn(group: SpooledGroup, name: Uint8Array): Uint8Array | null {
  for (const { bytes, keyAt, keyBytes, valueAt, valueBytes } of group.catalog()) {
    if (equalBytes(bytes.subarray(keyAt, keyAt + keyBytes), name))
      return bytes.subarray(valueAt, valueAt + valueBytes);
  }
  return null;
}

export interface RdbTarget {
  /** Lists an item that a server cannot read, as a gap of the holding. */
  list(name: string, kind: string, reason: string): void;
  library(source: Uint8Array): Job;
}

/** An export from snapshots, to an RDB file or as text. One of only some keys calls only `additions`. */
export interface RdbPath {
  /** Returns the name, the kind and the reason of each item that an RDB file leaves out of this database, or of all. */
  missing?(group: SpooledGroup, database: number | null, voice: Voice): string[][];
  write?(group: SpooledGroup, file: RdbTarget): Job;
  additions?(group: SpooledGroup): Addition[];
}

export interface LinesTarget {
  /** Writes a line for each list of words, with that list as its only field. */
  declare(field: string, lines: readonly (readonly Uint8Array[])[]): void;
}

/** An export to JSON lines. One of only some keys of database 0 calls only `additions`. */
export interface LinesPath {
  writeGroup?(group: SpooledGroup, file: LinesTarget): void;
  /** For an export that scans. Returns false if the user may not read the holding. */
  write?(source: Server, file: LinesTarget): Talk<boolean>;
  /** Returns null if the user may not read them. */
  additions?(source: Server, wants: (name: KeyName) => boolean): Talk<Addition[] | null>;
}

// A comparison of two clusters

/** For each item, a text that is equal in two clusters if the item is. Names have one character for each byte. */
export type Stamps = Map<string, string>;

export interface StampsPage {
  readonly stamps: Stamps;
  /** The name at which the next page starts, or null after the last page. */
  readonly next: Uint8Array | null;
}

/** For a few items, of which the second cluster may have more. */
export interface ListedComparison {
  readonly form: 'listed';
  /** Returns null if the cluster refuses to list the items. */
  list(cluster: Server): Talk<Stamps | null>;
}

/** For any number of keys, which must be the same in both clusters. */
export interface PagedComparison {
  readonly form: 'paged';
  /** What the line about a key that differs calls its space. */
  readonly space: string;
  /** A cheap command that tells whether a cluster has such keys, and lets this user read them. */
  readonly probe: Question;
  page(cluster: Server, from: Uint8Array): Talk<StampsPage>;
  /** Leaves out the keys that are missing. */
  stampsOf(cluster: Server, names: readonly string[]): Talk<Stamps>;
}

// The writes that a former source has, and that its standby never got

export interface Revisions {
  readonly revision: number;
  readonly etcdRevision: number;
}

/** A line of the saved file: the kind of the lost item, and its fields. */
export type LostItem = readonly [kind: string, fields: Record<string, Uint8Array | number>];

/** The former source, as src/backup/standby/lost-writes.ts describes it. */
export interface FormerSource {
  readonly old: readonly StoreState[];
  readonly unverified: readonly number[];
  readonly opened: Revisions;
}

export interface LostWritesPath {
  /** Yields what a group of the former source got after the revisions that the standby has too. */
  written?(state: StoreState, shared: Revisions): Iterable<LostItem>;
  /** Yields what only a look at this group of the active cluster shows. */
  against?(source: FormerSource, active: StoreState): Iterable<LostItem>;
}
