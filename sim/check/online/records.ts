/**
 * The simulator's own records of every store and group, which the invariants read. They survive
 * crashes, restarts and wipes, and never rely on what one node says about another.
 */

import { getU32 } from '../../../src/base/bytes.ts';
import type { LogIndex } from '../../../src/base/units.ts';
import { lastIndex, lastTerm, termAt } from '../../../src/core/raft/log.ts';
import type {
  ConfigurationAt,
  LeaderState,
  Progress,
  RaftState,
} from '../../../src/core/raft/state.ts';
import type { Configuration, Member } from '../../../src/core/types.ts';
import type { RoleAt } from '../charts/role.ts';
import type { Content } from '../invariants/state-hash.ts';
import { ReferenceChecker } from '../reference/checker.ts';

export const nameOf = (member: Member): string => `${member.id}/${member.store}`;

/** The last index and term of a log, as in a vote request. */
export interface LogEnd {
  readonly index: number;
  readonly term: number;
}

export interface Walked {
  readonly first: ConfigurationAt | null;
  readonly last: ConfigurationAt | null;
  readonly count: number;
}

/** The values of a running replica at the last check. */
export interface LastChecked {
  vote: Member | null;
  voteTerm: number;
  isVoteSaved: boolean;
  roleTerm: number;
  roleName: string;
  isSettled: boolean;
  configurations: number;
  newest: number;
  /** The configurations already checked against the chart. */
  walked: Walked;
  leading: LeaderState | null;
  /** The configuration that the node used, and the one in its log. */
  used: Configuration | null;
  inForce: Configuration | null;
  chainIndex: number;
  chainHigh: number;
  chainLow: number;
}

export const newLastChecked = (): LastChecked => ({
  vote: null,
  voteTerm: 0,
  isVoteSaved: false,
  roleTerm: 0,
  roleName: '',
  isSettled: false,
  configurations: 0,
  newest: 0,
  walked: { first: null, last: null, count: 0 },
  leading: null,
  used: null,
  inForce: null,
  chainIndex: 0,
  chainHigh: 0,
  chainLow: 0,
});

/** One store's record in one group, kept across its restarts. */
export interface StoreRecord {
  readonly name: string;
  /** The Raft state at the last check. A different object means a restart. */
  raft: RaftState | null;
  role: RoleAt | null;
  /** Lets the checkers skip what has not changed. */
  lastChecked: LastChecked;
  /** The highest term that was durable. */
  durableTerm: number;
  /** The term at the last check, durable or not. */
  term: number;
  /** By term: the candidate of its durable or sent vote. */
  readonly votes: Map<number, string>;
  /** By term: the end of its log as a candidate. */
  readonly candidacies: Map<number, LogEnd>;
  /** The last vote checked, as `term candidate`. */
  checkedVote: string;
  /** The entries after `seenBase` at the last check, and the configurations among them. */
  seenBase: number;
  seen: Uint8Array[];
  /** Their header CRCs when they were first seen. */
  seenCrcs: number[];
  configurations: ConfigurationAt[];
  /** Terms of the entries claimed durable, from claimBase + 1 on. */
  claimBase: number;
  claims: number[];
  commit: number;
  applied: number;
  /** Its durable index at the last check. */
  durable: number;
  /** Where its replica was last dropped. */
  droppedAt: LogEnd | null;
  /** Its log was `unsafe` at the last check. */
  isUnsafe: boolean;
  /** It has counted unsafe acknowledgements, so its match indices may be reset. */
  wasUnsafe: boolean;
  /** The highest term that it had reached when its disk was put back to an earlier copy, or 0. */
  putBackInTerm: number;
}

export interface GroupRecord {
  /** By term. */
  readonly leaders: Map<number, string>;
  /** By `term candidate`: the stores that granted a pre-vote. */
  readonly preVotes: Map<string, Set<string>>;
  /** By `term leader member`: the highest index that the member acknowledged in it. */
  readonly acknowledged: Map<string, number>;
  /** `term target` of each TimeoutNow message. */
  readonly transfers: Set<string>;
  /** By index and term: an entry's CRC and the term of the entry before it. */
  readonly entries: Map<number, { readonly crc: number; readonly previousTerm: number }>;
  /** Header CRC of each committed entry, by index; 0: not known. */
  readonly committed: number[];
  /**
   * By index: an upper bound of the term that committed the entry. Leaders of later terms must have
   * it. The entry's own term may be older, and a leader elected by delayed votes may lack it.
   */
  readonly committedTerms: number[];
  /** Committed configurations, oldest first. */
  readonly configurations: ConfigurationAt[];
  /** By store: the newest configuration in any log that names it, also before it has a replica. */
  readonly addedAt: Map<string, LogEnd>;
  readonly chains: Map<number, string>;
  /** By applied index. */
  readonly contents: Map<number, Content>;
  /** The reference store, which applies the committed entries. */
  readonly reference: ReferenceChecker;
  /** Per leadership: the last match index seen for each member. */
  readonly matches: WeakMap<LeaderState, Map<string, number>>;
  /** The progress lists already seen. A membership change creates a new list. */
  readonly progressSeen: WeakSet<readonly Progress[]>;
  /** The last match index per progress object, to skip unchanged ones quickly. */
  readonly matchesSeen: WeakMap<Progress, number>;
}

export function newStoreRecord(name: string): StoreRecord {
  return {
    name,
    raft: null,
    role: null,
    lastChecked: newLastChecked(),
    durableTerm: 0,
    term: 0,
    votes: new Map(),
    candidacies: new Map(),
    checkedVote: '',
    seenBase: 0,
    seen: [],
    seenCrcs: [],
    configurations: [],
    claimBase: 0,
    claims: [],
    commit: 0,
    applied: 0,
    durable: 0,
    droppedAt: null,
    isUnsafe: false,
    wasUnsafe: false,
    putBackInTerm: 0,
  };
}

export function newGroupRecord(expiredPerEntryMax: number, nowUs?: () => number): GroupRecord {
  return {
    leaders: new Map(),
    preVotes: new Map(),
    acknowledged: new Map(),
    transfers: new Set(),
    entries: new Map(),
    committed: [0],
    committedTerms: [0],
    configurations: [],
    addedAt: new Map(),
    chains: new Map(),
    contents: new Map(),
    reference: new ReferenceChecker(expiredPerEntryMax, nowUs),
    matches: new WeakMap(),
    progressSeen: new WeakSet(),
    matchesSeen: new WeakMap(),
  };
}

/** Whether the store is known to hold the entry of `term` at `index` durably. */
export function holds(record: StoreRecord | undefined, index: number, term: number): boolean {
  if (record === undefined) return false;
  // Entries up to a durable base are committed, so their terms need no comparison.
  if (index <= record.claimBase || isBeingReplaced(record, index)) return true;
  return record.claims[index - record.claimBase - 1] === term;
}

/**
 * Whether an installed snapshot covers `index` and its mark is not durable yet. Memory then no
 * longer shows which of the covered entries are durable.
 */
function isBeingReplaced({ raft }: StoreRecord, index: number): boolean {
  if (raft === null || index > raft.log.baseIndex) return false;
  return raft.log.baseTicket > raft.durableTicket;
}

/** The latest configuration in the store's log, whichever one the store uses. */
export function configurationInForce(record: StoreRecord): Configuration | null {
  return record.configurations.at(-1)?.configuration ?? null;
}

export interface Replica {
  readonly group: GroupRecord;
  readonly store: StoreRecord;
  /** All stores of the group, by name. */
  readonly stores: ReadonlyMap<string, StoreRecord>;
  readonly raft: RaftState;
}

const HEADER_CRC_AT = 44;

export const crcOf = (entry: Uint8Array): number => getU32(entry, HEADER_CRC_AT);

/** A recovered log with the entries (baseIndex, lastIndex]. Its tail may be missing. */
export interface RecoveredLog {
  readonly baseIndex: number;
  readonly lastIndex: number;
  readonly termAt: (index: number) => number | null;
}

export const logInMemory = ({ log }: RaftState): RecoveredLog => ({
  baseIndex: log.baseIndex,
  lastIndex: lastIndex(log),
  termAt: (index) => termAt(log, index as LogIndex),
});

export function mayVoteFor(voter: RaftState | null, { raft }: StoreRecord): boolean {
  if (voter === null || raft === null) return false;
  const term = lastTerm(raft.log);
  const otherTerm = lastTerm(voter.log);
  if (otherTerm !== term) return otherTerm < term;
  return lastIndex(voter.log) <= lastIndex(raft.log);
}
