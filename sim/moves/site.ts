/**
 * A cluster in the world of moves: one production store for each group, behind a log that never fails.
 *
 * The world of clusters shows that a group acts like that. Its elections and crashes appear here as
 * outages, and as requests that are lost, late or unanswered (network.ts). Its disks are its logs: it can
 * be put back to a copy of them, and then elects leaders in terms that it may have used before.
 */

import { assert } from '../../src/base/assert.ts';
import { hashToHex } from '../../src/base/hash.ts';
import {
  type ClusterId,
  groupId,
  logIndex,
  millis,
  nodeId,
  type StoreId,
  term,
} from '../../src/base/units.ts';
import { store } from '../../src/core/apply/step.ts';
import { encodeCommand } from '../../src/core/command.ts';
import { latin1Bytes } from '../../src/core/commands/arguments.ts';
import { encodeCommandList } from '../../src/core/commands/payload.ts';
import { RESULT_HEAD_BYTES } from '../../src/core/commands/result-reader.ts';
import {
  clearStoreOut,
  newStoreOut,
  type StoreEvent,
  type StoreState,
  timesAt,
} from '../../src/core/engine/state.ts';
import { ENTRY_KIND, type EntryKind, encodeEntry } from '../../src/core/entry.ts';
import { followRecordOf } from '../../src/core/features/follow/fence.ts';
import { evidenceAt } from '../../src/core/lineage.ts';
import { RespReader, type RespReply, textOf } from '../../src/core/protocol/resp/client.ts';
import type { ResultLane } from '../../src/core/results.ts';
import { keyRing, type Ring } from '../../src/core/router/ring.ts';
import { DEFAULT_SETTINGS, encodeFormation } from '../../src/core/settings.ts';
import { entryOf, type HistoryAnswer } from '../../src/core/switch-over/history.ts';
import type { GroupFacts, Mark } from '../../src/core/switch-over/marks.ts';
import { fieldsIn, type GroupStatus, statusIn } from '../../src/core/switch-over/status.ts';
import { OPERATION, STATUS } from '../../src/core/types.ts';
import { snowball } from '../../src/stemmers/snowball.ts';
import { STORE_SCRIPTS } from '../world/scripts.ts';

export type Words = readonly (string | number)[];

export interface SiteConfig {
  /** From 1 on. Stories show a site as the node with this number. */
  readonly number: number;
  readonly groupCount: number;
  readonly featureLevel: number;
  readonly clockMs: () => number;
}

/** An entry, with the group's state after it. */
export interface Logged {
  readonly entry: Uint8Array;
  readonly facts: GroupFacts & Required<Pick<GroupFacts, 'term' | 'stamp' | 'hash'>>;
}

/** A copy of a cluster's disks: each group's entries, from index 1 on. */
export type Copy = readonly (readonly Logged[])[];

const SIZES = { regionBytes: 64 * 1024, expiredPerEntryMax: 4, preimageBytesMax: 1024 * 1024 };
const CONFIGURATION = {
  voters: [{ id: nodeId(1), store: '1'.repeat(32) as StoreId }],
  outgoing: [],
  learners: [],
};
const ORDINALS = new Uint32Array(1);
const allocate = (bytes: number): Uint8Array => new Uint8Array(bytes);

export const isLock = (key: string): boolean => key.startsWith('lock');

export class Site {
  readonly number: number;
  readonly id: string;
  readonly groups: readonly number[];
  /** No node answers. */
  isLost = false;
  /** The nodes answer, but have not elected leaders since they were put back. */
  isStarting = false;
  /** The groups that have no leader. */
  readonly leaderless = new Set<number>();
  /** It is called after each entry, with its first command. */
  onApplied: (group: number, first: Words) => void = () => {};
  readonly #clockMs: () => number;
  readonly #ring: Ring;
  #stores: StoreState[];
  #logs: Logged[][];
  /** By group: the first index of which the log still tells the term and the stamp. */
  readonly #bases: number[];
  /** By group: how many more entries repeat the previous stamp, because their leader is new. */
  readonly #undated: number[];
  /** By group: the status since the latest entry, if anybody has asked. Tools poll it. */
  readonly #statuses: (GroupStatus | null)[] = [];
  readonly #out = newStoreOut();
  readonly #reader = new RespReader();

  constructor({ number, groupCount, featureLevel, clockMs }: SiteConfig) {
    this.number = number;
    this.id = `${number}`.repeat(32);
    this.groups = Array.from({ length: groupCount }, (_, group) => group);
    this.#logs = this.groups.map(() => []);
    this.#bases = this.groups.map(() => 1);
    this.#undated = this.groups.map(() => 0);
    this.#clockMs = clockMs;
    this.#ring = keyRing(groupCount);
    this.#stores = this.groups.map(newStore);
    const identity = { clusterId: this.id as ClusterId, tableSeed: this.id.slice(16) };
    const settings = { ...DEFAULT_SETTINGS, ...identity, groupCount, featureLevel };
    const formation = encodeFormation({ settings, configuration: CONFIGURATION });
    for (const group of this.groups) this.#append(group, ENTRY_KIND.FORMATION, formation);
  }

  serves(group: number): boolean {
    return !this.isLost && !this.isStarting && !this.leaderless.has(group);
  }

  /** The group's entry at this index in its present history. */
  loggedAt(group: number, index: number): Logged {
    return this.#logs[group]![index - 1]!;
  }

  /** Returns null in the millisecond of an entry, because no real copy is that fast. */
  copy(): Copy | null {
    const isBusy = this.#stores.some(({ logTime }) => logTime >= this.#clockMs());
    return isBusy ? null : this.#logs.map((log) => [...log]);
  }

  /** Replaces the cluster's state. Call `elect` for each group before it serves again. */
  putBack(copy: Copy): void {
    this.#logs = copy.map((log) => [...log]);
    this.#stores = this.groups.map(newStore);
    for (const [group, log] of copy.entries()) {
      for (const { entry } of log) this.#step(group, { kind: 'apply', entry, reads: null });
      this.#statuses[group] = null;
      this.#bases[group] = Math.min(this.#bases[group]!, log.length);
    }
  }

  /** A new leader appends its no-op. The first `undated` entries of its term repeat the previous stamp. */
  elect(group: number, undated: number): void {
    this.#undated[group] = undated;
    const next = this.#stores[group]!.appliedTerm + 1;
    this.#append(group, ENTRY_KIND.COMMANDS, new Uint8Array(0), next);
  }

  compact(group: number): void {
    this.#bases[group] = this.indexOf(group);
  }

  /** Whether the log still leads on from this index. */
  hasEntry(group: number, index: number): boolean {
    return index >= this.#bases[group]! && index <= this.indexOf(group);
  }

  /** Answers as src/operator/backup/routes.ts does. */
  historyAt(mark: Mark): HistoryAnswer {
    const [group, index] = [Number(mark.source), entryOf(mark)];
    const held = this.hasEntry(group, index) ? this.loggedAt(group, index).facts : null;
    return { evidence: evidenceAt(this.#stores[group]!, index, held), clockOffset: 0 };
  }

  groupOf(key: string): number {
    return this.#ring.ownerOf(latin1Bytes(key), 0, key.length);
  }

  indexOf(group: number): number {
    return this.#stores[group]!.appliedIndex;
  }

  recordOf(group: number) {
    return followRecordOf(this.#stores[group]!);
  }

  get writableGroups(): number[] {
    return this.groups.filter((group) => !this.#stores[group]!.fence.refusesWrites);
  }

  get isOpen(): boolean {
    return this.writableGroups.length === this.groups.length;
  }

  /** Commits one transaction. Null: the group refuses writes. */
  write(group: number, commands: readonly Words[]): RespReply[] | null {
    this.#append(group, ENTRY_KIND.COMMANDS, encoded(OPERATION.COMMANDS, commands));
    const { writes } = this.#out;
    const replies = writes.status[0] === STATUS.READ_ONLY ? null : this.#repliesIn(writes);
    this.onApplied(group, commands[0]!);
    return replies;
  }

  status(group: number): GroupStatus {
    this.#statuses[group] ??= this.#readStatus(group);
    return { ...this.#statuses[group], time: this.#clockMs() };
  }

  #readStatus(group: number): GroupStatus {
    const { items } = this.#read(group, ['FOLLOW', 'STATUS', group]);
    return statusIn(group, fieldsIn(items.map((it) => textOf(it)!)));
  }

  /** A string's value, or a lock's token. */
  heldAt(key: string): string | null {
    const reply = this.#read(
      this.groupOf(key),
      isLock(key) ? ['LEASE', 'INFO', key] : ['GET', key],
    );
    return textOf(reply.items[1] ?? reply);
  }

  #read(group: number, words: Words): RespReply {
    const bytes = encoded(OPERATION.READ_COMMANDS, [words]);
    const batch = { bytes, used: bytes.length, count: 1, ordinals: ORDINALS };
    this.#step(group, { kind: 'read', batch, times: timesAt(this.#clockMs()) });
    return this.#repliesIn(this.#out.reads)[0]!;
  }

  #append(group: number, kind: EntryKind, body: Uint8Array, newTerm?: number): void {
    const state = this.#stores[group]!;
    const stamp = this.#undated[group]!-- > 0 ? state.logTime : this.#clockMs();
    const head = {
      kind,
      group: groupId(group),
      term: term(newTerm ?? Math.max(1, state.appliedTerm)),
      index: logIndex(state.appliedIndex + 1),
      stamp,
      count: Number(kind === ENTRY_KIND.COMMANDS && body.length > 0),
    };
    const entry = encodeEntry(head, body);
    this.#step(group, { kind: 'apply', entry, reads: null });
    this.#statuses[group] = null;
    const { revision, chainHigh, chainLow } = state;
    const hash = hashToHex(chainHigh, chainLow);
    const facts = { revision, etcdRevision: 0, time: stamp, term: head.term, stamp, hash };
    this.#logs[group]!.push({ entry, facts });
  }

  #step(group: number, event: StoreEvent): void {
    clearStoreOut(this.#out);
    store.step(this.#stores[group]!, event, millis(0), this.#out);
  }

  #repliesIn(lane: ResultLane): RespReply[] {
    assert(
      lane.status[0] === STATUS.VALUE,
      'internal',
      `a request has the status ${lane.status[0]}`,
    );
    return this.#reader.receive(lane.value(0).slice(RESULT_HEAD_BYTES));
  }
}

const newStore = (group: number): StoreState =>
  store.init({
    group,
    allocate,
    keyLookup: null,
    ...SIZES,
    stemmers: snowball,
    scripts: STORE_SCRIPTS,
  });

function encoded(operation: number, commands: readonly Words[]): Uint8Array {
  const list = commands.map((words) => ({ words: words.map(String), protocol: 2 as const }));
  return encodeCommand({ operation, value: encodeCommandList(list) });
}

/** The first error among the replies, or null. */
export function errorIn(replies: readonly RespReply[] | null): string | null {
  assert(replies !== null, 'internal', 'a FOLLOW command has not passed the fence');
  const error = replies.find(({ kind }) => kind === '-');
  return error === undefined ? null : textOf(error);
}
