/**
 * Applies a group's committed log to the reference store and compares replicas with it.
 *
 * 1. state-machine-safety: a replica's hash chain equals the reference's. At the same applied
 *    index, both have the same keys, values, revisions and deadlines.
 * 2. sessions: both have the same sessions, in order of last use, with the same results.
 * 3. linearizable: reads on the replica return that state (readers.ts).
 *
 * witness.ts compares collections. This finds bugs that all replicas share, which comparing replicas with each other cannot.
 */
import { putU32, putU64 } from '../../../src/base/bytes.ts';
import { Wyhash } from '../../../src/base/hash.ts';
import { SINCE } from '../../../src/core/capabilities.ts';
import { FLAGS_AT } from '../../../src/core/command.ts';
import type { Session } from '../../../src/core/engine/sessions/sessions.ts';
import type { StoreState } from '../../../src/core/engine/state.ts';
import { TableIterator } from '../../../src/core/engine/table/iterator.ts';
import {
  isLease,
  NO_DEADLINE,
  newRecordView,
  type RecordView,
  readRecord,
} from '../../../src/core/engine/table/record.ts';
import {
  ENTRY_HEADER_BYTES,
  ENTRY_KIND,
  type EntryHeader,
  readEntryHeader,
} from '../../../src/core/entry.ts';
import { namedChecksum } from '../../../src/core/named-settings.ts';
import { decodeFormation } from '../../../src/core/settings.ts';
import { PAGES, STATUS } from '../../../src/core/types.ts';
import { TransactionResults } from '../invariants/transaction-results.ts';
import { violate } from '../online/violate.ts';
import { type Answer, answer } from './answer.ts';
import { commandsOf, type TextCommand, textIn } from './commands.ts';
import { Journal } from './journal.ts';
import { nextDeadlineOf } from './key-space.ts';
import { checkReaders } from './readers.ts';
import type { StoredSession } from './sessions.ts';
import { ReferenceStore } from './store.ts';
import { type Structure, Witness } from './witness.ts';

const CHAIN_HEAD_BYTES = 40;
const DIGEST_BYTES = 8;
/** The minimum number of entries between two full comparisons of a replica. */
const ENTRIES_PER_COMPARISON = 40;
/** How many chain values are kept. A replica that lags further gets a snapshot. */
const CHAINS_MAX = 20_000;

interface Chain {
  readonly low: number;
  readonly high: number;
}

export class ReferenceChecker {
  readonly transactions = new TransactionResults();
  readonly journal = new Journal();
  #index = 0;
  #store: ReferenceStore | null = null;
  #witness: Witness | null = null;
  #chain: Chain = { low: 0, high: 0 };
  readonly #chains = new Map<number, Chain>();
  readonly #ahead = new Map<number, Uint8Array>();
  readonly #comparedAt = new WeakMap<StoreState, number>();
  readonly #expiredPerEntryMax: number;

  constructor(expiredPerEntryMax: number) {
    this.#expiredPerEntryMax = expiredPerEntryMax;
  }

  /** Null until the group has formed. */
  get store(): ReferenceStore | null {
    return this.#store;
  }

  /** Records the entry committed at `index`. Entries may arrive in any order. */
  committed(index: number, entry: Uint8Array): void {
    if (index <= this.#index) return;
    this.#ahead.set(index, entry);
    for (;;) {
      const next = this.#ahead.get(this.#index + 1);
      if (next === undefined) return;
      this.#ahead.delete(++this.#index);
      this.#take(next);
    }
  }

  #take(entry: Uint8Array): void {
    const header = readEntryHeader(entry, 0, entry.length)!;
    if (header.kind === ENTRY_KIND.FORMATION) {
      const { settings } = decodeFormation(entry, ENTRY_HEADER_BYTES, entry.length)!;
      this.#store = new ReferenceStore(settings, header.group, this.#expiredPerEntryMax);
      this.journal.follow(this.#store);
      this.#witness = new Witness(header.group, this.#expiredPerEntryMax);
      this.#store.onExecuted = (command, result) => this.transactions.applied(command, result);
    }
    const store = this.#store;
    store?.atTime(header, () => this.transactions.changed(store));
    store?.beginEntry(header);
    if (store !== null) this.transactions.changed(store);
    const isOfCommands = store !== null && header.kind === ENTRY_KIND.COMMANDS;
    const commands = isOfCommands ? commandsOf(entry, header) : [];
    const answers = commands.map((command) =>
      command === null ? answer(STATUS.MALFORMED) : this.#apply(store!, command),
    );
    const firstFlags = commands.length > 0 ? entry[ENTRY_HEADER_BYTES + FLAGS_AT]! : 0;
    if (store?.endEntry(firstFlags) === true) this.transactions.changed(store);
    const statuses = answers.map(({ status }) => status);
    this.#advanceChain(header, statuses, store && this.#witness!.follow(entry, answers, store));
  }

  #advanceChain(header: EntryHeader, statuses: readonly number[], rest: Structure | null): void {
    const store = this.#store;
    const hasDigest = store !== null && store.settings.featureLevel >= SINCE.hashedValues;
    const statusesAt = CHAIN_HEAD_BYTES + (hasDigest ? DIGEST_BYTES : 0);
    const bytes = new Uint8Array(statusesAt + statuses.length);
    putU32(bytes, 0, this.#chain.low);
    putU32(bytes, 4, this.#chain.high);
    const hasNamed = store !== null && store.settings.featureLevel >= SINCE.namedSettings;
    putU32(
      bytes,
      8,
      (header.headerCrc ^ (hasNamed ? namedChecksum(store.settings.named) : 0)) >>> 0,
    );
    putU32(bytes, 12, header.count);
    putU64(bytes, 16, store?.revision ?? 0);
    putU64(bytes, 24, (store?.keys.size ?? 0) + (rest?.pages ?? 0));
    putU64(bytes, 32, store?.keys.logicalBytes ?? 0);
    if (hasDigest) {
      putU32(bytes, CHAIN_HEAD_BYTES, (store.keys.digest.low + rest!.digest.low) >>> 0);
      putU32(bytes, CHAIN_HEAD_BYTES + 4, (store.keys.digest.high + rest!.digest.high) >>> 0);
    }
    bytes.set(statuses, statusesAt);
    const hash = new Wyhash(0, 0);
    hash.hash(bytes, 0, bytes.length);
    this.#chain = { low: hash.low, high: hash.high };
    this.#chains.set(this.#index, this.#chain);
    this.#chains.delete(this.#index - CHAINS_MAX);
  }

  #apply(store: ReferenceStore, command: TextCommand): Answer {
    const result = store.apply(command);
    this.transactions.changed(store);
    return result;
  }

  /** Checks a replica's hash chain, and periodically its whole state. */
  check(state: StoreState): void {
    const { appliedIndex, chainLow, chainHigh } = state;
    const chain = this.#chains.get(appliedIndex);
    if (chain === undefined) return;
    if (chain.low !== chainLow || chain.high !== chainHigh) {
      violate(
        'state-machine-safety',
        `at index ${appliedIndex} the state differs from the reference`,
      );
    }
    const comparedAt = this.#comparedAt.get(state) ?? 0;
    if (appliedIndex < this.#index || appliedIndex < comparedAt + ENTRIES_PER_COMPARISON) return;
    this.#comparedAt.set(state, appliedIndex);
    this.checkWholeState(state);
  }

  /** Compares the whole state, if the replica and the reference are at the same index. */
  checkWholeState(state: StoreState): void {
    const reference = this.#store;
    if (state.appliedIndex !== this.#index || reference === null || state.paused !== null) return;
    checkKeys(state, reference);
    checkSessions(state, reference);
    state.budget.exempt(() => checkReaders(state, reference));
    if (state.clockOffset === reference.clockOffset) return;
    violate('state-machine-safety', 'the offset to the clocks differs from the reference');
  }
}

/** In log time as of the last entry, whatever a read has looked at since. */
function deadlineOf(record: RecordView, { leaseClock }: StoreState): number {
  if (!isLease(record) || record.deadline === NO_DEADLINE) return record.deadline;
  return Math.min(record.deadline + leaseClock.lagMs, Number.MAX_SAFE_INTEGER);
}

function checkKeys(state: StoreState, { keys }: ReferenceStore): void {
  const record = newRecordView();
  let count = 0;
  for (const table of state.tables) {
    if (table.database >= PAGES) continue;
    const walk = new TableIterator(table);
    for (walk.seek(0, 0); walk.address !== 0; walk.next(), count++) {
      readRecord(state.slab.bytesAt(walk.address), state.slab.offsetAt(walk.address), record);
      const key = textIn(record.bytes, record.keyAt, record.keyBytes);
      const stored = keys.databases[table.database]!.get(key);
      const isSame =
        stored !== undefined &&
        (typeof stored.value === 'object'
          ? record.isTyped
          : !record.isTyped &&
            stored.value === textIn(record.bytes, record.valueAt, record.valueBytes)) &&
        stored.revision === record.revision &&
        nextDeadlineOf(stored) === deadlineOf(record, state);
      if (isSame) continue;
      const name = `key ${key} of database ${table.database}`;
      violate('state-machine-safety', `${name} differs from the reference`);
    }
  }
  if (count !== keys.size) violate('state-machine-safety', `${keys.size - count} keys are missing`);
}

function checkSessions({ sessions }: StoreState, reference: ReferenceStore): void {
  const all = sessions.all();
  const ids = [...reference.sessions.all.keys()];
  const isSame = all.length === ids.length && all.every(({ id }, at) => id === ids[at]);
  if (!isSame) violate('sessions', 'the open sessions differ from the reference');
  for (const session of all) checkSession(session, reference.sessions.all.get(session.id)!);
}

function checkSession(session: Session, stored: StoredSession): void {
  const { id, floor, lastUsedTime, results } = session;
  if (floor !== stored.floor) violate('sessions', `the floor of session ${id} is ${floor}`);
  if (lastUsedTime !== stored.usedTime)
    violate('sessions', `session ${id} has the wrong last-use time`);
  const sequences = results.sequences(floor);
  const isEach = sequences.every((sequence) => {
    const kept: Answer | undefined = stored.results.get(sequence);
    const value = results.valueOf(sequence);
    return (
      kept?.status === results.statusOf(sequence) &&
      kept.revision === results.revisionOf(sequence) &&
      kept.value === (value === null ? null : textIn(value, 0, value.length))
    );
  });
  const isAll = sequences.length === stored.results.size;
  if (!isEach || !isAll) violate('sessions', `session ${id} has the wrong cached results`);
}
