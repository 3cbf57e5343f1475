/**
 * Plain data types shared between machines.
 *
 * Entries and commands are passed as bytes. See entry.ts and command.ts for their layouts.
 */

import type { ClusterId, GroupId, LogIndex, NodeId, StoreId, Term } from '../base/units.ts';
import type { LogOutline } from './log-outline.ts';
import type { NamedSettings } from './named-settings.ts';

/** A voter or learner: a node together with the store that votes. A wiped node is another member. */
export interface Member {
  readonly id: NodeId;
  readonly store: StoreId;
}

/**
 * A group's membership. `outgoing` is non-empty only in the joint state, where decisions need a
 * majority of `voters` and a majority of `outgoing`. All lists are sorted by id, then store.
 */
export interface Configuration {
  readonly voters: readonly Member[];
  readonly outgoing: readonly Member[];
  readonly learners: readonly Member[];
}

/** Raft's persistent term and vote. Durable before any message carries them. */
export interface HardState {
  readonly term: Term;
  readonly votedFor: Member | null;
}

/** Describes a snapshot: the state after applying `index`. */
export interface SnapshotMeta {
  readonly group: GroupId;
  readonly index: LogIndex;
  readonly term: Term;
  /** The configuration in force at `index`. */
  readonly configuration: Configuration;
}

export type Durability = 'unsafe' | 'durable' | 'strict';

/**
 * Replicated settings, which control apply. Entry 1 sets them and only entries change them. A
 * command-line flag gives the initial value and is ignored afterwards.
 */
export interface Settings {
  readonly clusterId: ClusterId;
  /** Raft groups. If there are several, one of them has only the catalog (router/ring.ts). */
  readonly groupCount: number;
  readonly durability: Durability;
  /** Bound of Σ(key + value + 64) in a group; a command that would raise it past this is refused. */
  readonly quotaBytes: number;
  /** Seeds the table's hash, so that clients cannot force collisions. 64 bits as 16 hex digits. */
  readonly tableSeed: string;
  /** That hash derives its secrets from the seed (base/hash.ts). Only a cluster that formed at level 9 or later has this. */
  readonly hasOwnSecrets: boolean;
  readonly sessionsMax: number;
  /** A session unused for this long, in log time, ends. */
  readonly sessionIdleMs: number;
  /** Bound of the bytes that session results may hold in a group. */
  readonly sessionResultBytesMax: number;
  readonly featureLevel: number;
  /** The steps (fuel) that a script may use in one piece (features/scripts/fuel.ts). A multiple of 1,000. */
  readonly scriptBudget: number;
  /** Whether leaders answer reads under a lease (raft/lease.ts). */
  readonly readLeases: boolean;
  /** The cluster formed closed: a group refuses clients until its first restore ends. */
  readonly awaitsRestore: boolean;
  /** Those of feature level 5. It stays the same object until one of them changes. */
  readonly named: NamedSettings;
}

/** One WAL record. Recovery must return records in write order. */
export type WalRecord =
  | {
      readonly kind: 'entry';
      readonly group: GroupId;
      readonly index: LogIndex;
      readonly term: Term;
      /** Header and body as in entry.ts. */
      readonly bytes: Uint8Array;
    }
  /** Removes the entries of `group` from `from` on. `term` is the term of the truncation. */
  | {
      readonly kind: 'truncate';
      readonly group: GroupId;
      readonly from: LogIndex;
      readonly term: Term;
    }
  | { readonly kind: 'hard-state'; readonly group: GroupId; readonly hardState: HardState }
  /** A durable snapshot holds the state at `index`; entries at or below it are not needed. */
  | {
      readonly kind: 'snapshot';
      readonly group: GroupId;
      readonly index: LogIndex;
      readonly term: Term;
      /** There is no snapshot: the replica was dropped, and only its position is kept. */
      readonly isDrop?: true;
    };

/** An entry whose header survived on a damaged disk and whose body did not. */
export interface MissingEntry {
  readonly group: GroupId;
  readonly index: LogIndex;
  readonly term: Term;
  /** CRC32C of the body, as in the surviving header. */
  readonly bodyCrc: number;
}

/** The recovered WAL state of one group. */
export interface RecoveredGroup {
  readonly group: GroupId;
  readonly hardState: HardState;
  /** Index and term of the newest snapshot mark; (0, 0) if there is none. */
  readonly snapshotIndex: LogIndex;
  readonly snapshotTerm: Term;
  /** The entries after the snapshot that recovery has kept in memory, in index order. */
  readonly entries: readonly Uint8Array[];
  /** All entries after the snapshot. It is absent if `entries` has them all. */
  readonly outline?: LogOutline;
  /** The newest mark is that of a drop. */
  readonly isDropped?: true;
}

/** An operation's byte in a command. Reads never enter the log; they share the numbering. */
export const OPERATION = {
  PUT: 1,
  DELETE: 2,
  COMPARE_AND_SWAP: 3,
  INCREMENT: 4,
  APPEND: 5,
  TRANSACTION: 9,
  /** Redis' commands as their words (commands/payload.ts). */
  COMMANDS: 10,
  OPEN_SESSION: 16,
  CLOSE_SESSION: 17,
  SETTINGS: 18,
  /** Sets the offset of log time to the clocks. */
  CLOCK: 19,
  /** A write of etcd's API (etcd/command.ts). */
  ETCD: 20,
  /** Removes the keys that the leader has chosen (features/eviction/victims.ts). */
  EVICT: 24,
  /** Declares a damaged value lost, because no member has a good copy (engine/cold/damage.ts). */
  LOSE: 25,
  GET: 64,
  /** A transaction without writes. */
  READ: 68,
  READ_COMMANDS: 69,
} as const;

export const isRead = (operation: number): boolean => operation >= 64;

export const isTransaction = (operation: number): boolean =>
  operation === OPERATION.TRANSACTION || operation === OPERATION.READ;

export const isCommandList = (operation: number): boolean =>
  operation === OPERATION.COMMANDS || operation === OPERATION.READ_COMMANDS;

/** The outcome byte of a command or read: the same on every replica, part of the state hash. */
export const STATUS = {
  OK: 0,
  /** OK, with value bytes. */
  VALUE: 1,
  NOT_FOUND: 2,
  /** COMPARE_AND_SWAP, IF_ABSENT or IF_PRESENT did not hold; the value is the current one, if any. */
  CONDITION_FAILED: 3,
  /** Only in a transaction's rows: an earlier CHECK failed. */
  SKIPPED: 4,
  /** Only from the store to its node: a read met a key whose time is up, but not yet in log time. */
  EXPIRY_PENDING: 5,
  /** Only between nodes: send the read again. The revision is 1 if its command has run, and otherwise 0. */
  POSTPONED: 6,
  /** Only for a read that is marked so: its reply is streamed (ADR 0133). The value is a result's head and a handle. */
  STREAMED: 7,
  NOT_AN_INTEGER: 16,
  OUT_OF_RANGE: 17,
  QUOTA_EXCEEDED: 18,
  /** The session is unknown or has ended: whether the command took effect earlier is unknown. */
  SESSION_EXPIRED: 19,
  /** The sequence is below the session's floor: it was acknowledged before and is never re-applied. */
  SEQUENCE_BELOW_FLOOR: 20,
  SEQUENCE_BEYOND_WINDOW: 21,
  /** Applied, now or earlier, but its result was too large to keep or forward. */
  APPLIED_RESULT_DROPPED: 22,
  SESSIONS_FULL: 23,
  VALUE_TOO_LARGE: 24,
  /** The command is not valid in this version. Every replica refuses it. */
  MALFORMED: 25,
  /** CONDITION_FAILED, now or earlier; the current value was too large to keep. */
  CONDITION_FAILED_VALUE_DROPPED: 26,
  /** Only in a transaction's rows. */
  NOT_A_FLOAT: 27,
  TRANSACTION_TOO_LARGE: 28,
  /** The command did not run, because its session must first acknowledge earlier results. */
  RESULTS_FULL: 29,
  /** The operation needs a string, and the key holds a collection. */
  WRONG_TYPE: 30,
  /** After these three, the whole request has changed nothing. */
  SCRIPT_WORK_LIMIT: 40,
  SCRIPT_MEMORY_LIMIT: 41,
  /** A request with the flag NO_GROWTH would have added data. */
  DISK_FULL: 42,
  /** The group is closed by a restore, and the request is not one of that restore. */
  RESTORING: 43,
  /** The group follows another server, and the write is not one of its importer. */
  READ_ONLY: 44,
  /** A request with the flags NO_GROWTH and FOR_MEMORY would have added data. */
  MEMORY_FULL: 45,
  /** A key of the request is too large for one of its search indexes. */
  DOCUMENT_TOO_LARGE: 46,
  /** A function has changed a number of its library, so the whole request has changed nothing. */
  LIBRARY_STATE_CHANGED: 47,
  /** A write of etcd's API was refused. The value tells why. */
  ETCD_ERROR: 48,
  /**
   * The request needs a value that is lost, or a read needs one that is damaged. The row's value is a text that
   * names it. If the row's revision is 1, the node refuses the read as UNAVAILABLE instead.
   */
  VALUE_DAMAGED: 49,
  /** Only between nodes: a staged word of the request is incomplete. The client's node refuses it as UNAVAILABLE. */
  PIECES_MISSING: 50,
} as const;

export const DATABASES = 16;
/** The tables after the databases. No client can name them, and FLUSHALL leaves them. */
export const CATALOG = 16;
export const SCRIPTS = 17;
/** The first byte, `@`, of the catalog's records of the audit trail. They count no logical bytes. */
export const TRAIL_MARK = 0x40;
/** The first byte, `!`, of the catalog's records of held pops (features/redelivery). */
export const HELD_MARK = 0x21;
/** The first byte, `#`, of the catalog's records of staged words (commands/pieces.ts). */
export const STAGED_MARK = 0x23;
/** The name of a held pop's first record is HELD_MARK and a ticket of 16 bytes. */
export const HELD_NAME_BYTES = 17;
/** Where that record's value has the number of elements, as a big-endian u32. The catalog's table sums them. */
export const HELD_ELEMENTS_AT = 8;
/** The pages of large collections. They do not count towards the quota. */
export const PAGES = 18;
/** The records of etcd's keys, only in group 0. */
export const ETCD = 19;
/** The tables that commands can name, which are those before PAGES. */
export const TABLES = 18;
/** Only this group's catalog has the users and the members. */
export const CATALOG_GROUP = 0 as GroupId;
/** With `spread-prefixes` and several groups, it has all keys that are not spread (ADR 0036). */
export const HOME_GROUP = 1 as GroupId;
export const KEY_BYTES_MAX = 64 * 1024;
/** The longest key that a record can hold. A script at feature level 4 can exceed KEY_BYTES_MAX. */
export const STORED_KEY_BYTES_MAX = 2 ** 17 - 1;
export const VALUE_BYTES_MAX = 8 * 1024 * 1024;
/** Limit on an entry's body. It fits the largest command, or a turn's batch. */
export const ENTRY_BODY_BYTES_MAX = 16 * 1024 * 1024;
/** Bytes charged to the quota per key, in addition to the key and value. */
export const KEY_OVERHEAD_BYTES = 64;
export const SESSION_WINDOW = 1024;
/** Below feature level 4, a session keeps no larger value. */
export const SESSION_RESULT_BYTES_MAX = 4 * 1024;

/** What operators set about the placement of groups. */
export interface Policy {
  readonly replicas: number;
  /** A node that has been dead for this long loses its replicas. */
  readonly healAfterMs: number;
  readonly isPaused: boolean;
}
