/**
 * Applies a group's committed log to the reference store and compares replicas with it.
 *
 * 1. state-machine-safety: a replica's hash chain equals the reference's. At the same applied
 *    index, both have the same keys, values, revisions and deadlines.
 * 2. sessions: both have the same sessions, in order of last use, with the same results.
 * 3. linearizable: reads on the replica return that state (readers.ts).
 *
 * This finds bugs that all replicas share, which comparing replicas with each other cannot.
 */
import { putU32, putU64 } from '../../../src/base/bytes.ts';
import { Wyhash } from '../../../src/base/hash.ts';
import { ENTRY_HEADER_BYTES, ENTRY_KIND, readEntryHeader } from '../../../src/core/entry.ts';
import { decodeFormation } from '../../../src/core/settings.ts';
import { TableIterator } from '../../../src/core/store/iterator.ts';
import { newRecordView, readRecord } from '../../../src/core/store/record.ts';
import type { Session } from '../../../src/core/store/sessions.ts';
import type { StoreState } from '../../../src/core/store/state.ts';
import { OPERATION, STATUS } from '../../../src/core/types.ts';
import { TransactionResults } from '../invariants/transaction-results.ts';
import { violate } from '../online/violate.ts';
import { commandsOf, type TextCommand, textIn } from './commands.ts';
import { checkReaders } from './readers.ts';
import { type Answer, ReferenceStore, type StoredSession } from './store.ts';

const CHAIN_HEAD_BYTES = 40;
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
  #index = 0;
  #store: ReferenceStore | null = null;
  #chain: Chain = { low: 0, high: 0 };
  readonly #chains = new Map<number, Chain>();
  readonly #ahead = new Map<number, Uint8Array>();
  readonly #comparedAt = new WeakMap<StoreState, number>();
  readonly #expiredPerEntryMax: number;

  constructor(expiredPerEntryMax: number) {
    this.#expiredPerEntryMax = expiredPerEntryMax;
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
    }
    const store = this.#store;
    store?.atTime(header.stamp, () => this.transactions.changed(store));
    store?.beginEntry(header);
    if (store !== null) this.transactions.changed(store);
    const isOfCommands = store !== null && header.kind === ENTRY_KIND.COMMANDS;
    const commands = isOfCommands ? commandsOf(entry, header) : [];
    const statuses = commands.map((command) =>
      command === null ? STATUS.MALFORMED : this.#apply(store!, command).status,
    );
    const bytes = new Uint8Array(CHAIN_HEAD_BYTES + statuses.length);
    putU32(bytes, 0, this.#chain.low);
    putU32(bytes, 4, this.#chain.high);
    putU32(bytes, 8, header.headerCrc);
    putU32(bytes, 12, header.count);
    putU64(bytes, 16, store?.revision ?? 0);
    putU64(bytes, 24, store?.keys.size ?? 0);
    putU64(bytes, 32, store?.logicalBytes ?? 0);
    bytes.set(statuses, CHAIN_HEAD_BYTES);
    const hash = new Wyhash(0, 0);
    hash.hash(bytes, 0, bytes.length);
    this.#chain = { low: hash.low, high: hash.high };
    this.#chains.set(this.#index, this.#chain);
    this.#chains.delete(this.#index - CHAINS_MAX);
  }

  #apply(store: ReferenceStore, command: TextCommand): Answer {
    const answer = store.apply(command);
    if (command.operation === OPERATION.TRANSACTION)
      this.transactions.applied(command.value, answer);
    this.transactions.changed(store);
    return answer;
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
    if (state.appliedIndex !== this.#index || this.#store === null) return;
    checkKeys(state, this.#store);
    checkSessions(state, this.#store);
    checkReaders(state, this.#store);
  }
}

function checkKeys(state: StoreState, { keys }: ReferenceStore): void {
  const record = newRecordView();
  const walk = new TableIterator(state.table);
  let count = 0;
  for (walk.seek(0, 0); walk.address !== 0; walk.next()) {
    readRecord(state.slab.bytesAt(walk.address), state.slab.offsetAt(walk.address), record);
    const key = textIn(record.bytes, record.keyAt, record.keyBytes);
    const value = textIn(record.bytes, record.valueAt, record.valueBytes);
    const stored = keys.get(key);
    const isSame =
      stored?.value === value &&
      stored.revision === record.revision &&
      stored.deadline === record.deadline;
    if (!isSame) violate('state-machine-safety', `key ${key} differs from the reference`);
    count++;
  }
  if (count !== keys.size) violate('state-machine-safety', `${keys.size - count} keys are missing`);
}

function checkSessions({ sessions }: StoreState, reference: ReferenceStore): void {
  const all = sessions.all();
  const ids = [...reference.sessions.keys()];
  const isSame = all.length === ids.length && all.every(({ id }, at) => id === ids[at]);
  if (!isSame) violate('sessions', 'the open sessions differ from the reference');
  for (const session of all) checkSession(session, reference.sessions.get(session.id)!);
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
