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
import { InvariantViolation } from '../../../src/base/assert.ts';
import { getU32, putU32, putU64 } from '../../../src/base/bytes.ts';
import { Wyhash } from '../../../src/base/hash.ts';
import { SINCE } from '../../../src/core/capabilities.ts';
import { ceilingsAt, decodeCeilings } from '../../../src/core/ceilings.ts';
import { FLAGS_AT } from '../../../src/core/command.ts';
import type { Session } from '../../../src/core/engine/sessions/sessions.ts';
import type { StoreState } from '../../../src/core/engine/state.ts';
import { logicalBytes } from '../../../src/core/engine/totals.ts';
import {
  ENTRY_HEADER_BYTES,
  ENTRY_KIND,
  type EntryHeader,
  readEntryHeader,
} from '../../../src/core/entry.ts';
import { namedChecksum } from '../../../src/core/named-settings.ts';
import { decodeFormation } from '../../../src/core/settings.ts';
import { STATUS } from '../../../src/core/types.ts';
import { LateViolation } from '../../world/faults.ts';
import { EvictionCheck } from '../invariants/needless-eviction.ts';
import { TransactionResults } from '../invariants/transaction-results.ts';
import { violate } from '../online/violate.ts';
import { type Answer, answer } from './answer.ts';
import { commandsOf, type TextCommand, textIn } from './commands.ts';
import { CommittedLog, showEntry } from './committed-log.ts';
import { type Difference, differencesOf } from './differences.ts';
import { Journal } from './journal.ts';
import { checkReaders } from './readers.ts';
import type { StoredSession } from './sessions.ts';
import { placesOf, showPlace } from './show.ts';
import { ReferenceStore } from './store.ts';
import { type Structure, Witness } from './witness.ts';

const CHAIN_HEAD_BYTES = 40;
const DIGEST_BYTES = 8;
/** The minimum number of entries between two full comparisons of a replica. */
const ENTRIES_PER_COMPARISON = 40;
/** The same between two runs of the store's own checks on the witness. */
const ENTRIES_PER_SELF_CHECK = 100;
/** Those checks visit all data, so this many bytes of it delay them by an entry. */
const BYTES_PER_ENTRY = 2_000;
const SHOWN_KEYS_MAX = 3;
/** How many chain values are kept. A replica that lags further gets a snapshot. */
const CHAINS_MAX = 20_000;

interface Chain {
  readonly low: number;
  readonly high: number;
  /** The lower half of the digest of all records. Null: the feature level has none. */
  readonly digestLow: number | null;
}

export class ReferenceChecker {
  readonly transactions: TransactionResults;
  readonly evictions = new EvictionCheck();
  readonly journal = new Journal();
  #index = 0;
  #store: ReferenceStore | null = null;
  #witness: Witness | null = null;
  #chain: Chain = { low: 0, high: 0, digestLow: null };
  readonly #chains = new Map<number, Chain>();
  readonly #ahead = new Map<number, Uint8Array>();
  readonly #comparedAt = new WeakMap<StoreState, number>();
  readonly #expiredPerEntryMax: number;
  readonly #nowUs: () => number;
  readonly #log = new CommittedLog();
  /** The witness has passed the store's own checks at this index. */
  #soundAt = 0;

  /** `nowUs` dates each entry, so that a failure can say when it began. */
  constructor(expiredPerEntryMax: number, nowUs = (): number => 0) {
    this.#expiredPerEntryMax = expiredPerEntryMax;
    this.#nowUs = nowUs;
    this.transactions = new TransactionResults(nowUs);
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
      try {
        this.#take(next);
      } catch (error) {
        if (error instanceof InvariantViolation)
          addLines(error, this.#showFailedEntry(next, error));
        throw error;
      }
      this.#log.add({ entry: next, timeUs: this.#nowUs(), revision: this.#store?.revision ?? 0 });
      const pause =
        ENTRIES_PER_SELF_CHECK + (this.#store?.keys.logicalBytes ?? 0) / BYTES_PER_ENTRY;
      if (this.#index >= this.#soundAt + pause) this.#checkWitness();
    }
  }

  #showFailedEntry(entry: Uint8Array, { message }: Error): string[] {
    const row = /command (\d+) has/.exec(message)?.[1];
    const lines = showEntry(this.#index, entry, Number(row ?? 0));
    if (row === undefined) return lines;
    const command = commandsOf(entry, readEntryHeader(entry, 0, entry.length)!)[Number(row)];
    for (const place of command ? placesOf(command).slice(0, SHOWN_KEYS_MAX) : []) {
      const writes = this.#log.showWrites(place, this.#index - 1, this.journal);
      if (writes.length > 0)
        lines.push(`  Before that, ${showPlace(place)} was written:`, ...writes);
    }
    return [...lines, EVERY_STORE];
  }

  /** If the store's own checks fail, a second witness looks for the first entry after which they do. */
  #checkWitness(): void {
    if (errorOf(() => this.#witness?.checkWhole()) === null) {
      this.#soundAt = this.#index;
      return;
    }
    const witness = this.#witnessAt(this.#soundAt);
    for (const entry of this.#log.through(this.#index).slice(this.#soundAt)) {
      witness.apply(entry);
      const error = errorOf(() => witness.checkWhole());
      if (error === null) continue;
      const index = witness.state.appliedIndex;
      const lines = [`after entry ${index} a store fails its own checks: ${error.message}`];
      const message = [...lines, ...showEntry(index, entry)].join('\n');
      const late = new LateViolation('state-machine-safety', message, this.#log.timeUsOf(index));
      throw Object.assign(late, { stack: error.stack });
    }
  }

  #witnessAt(index: number): Witness {
    return Witness.after(this.#log.through(index), this.#store!.group, this.#expiredPerEntryMax);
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
    const at = { index: this.#index, term: header.term };
    if (store !== null) store.onEvicting = (victim) => this.evictions.evicting(at, store, victim);
    store?.atTime(header, () => this.transactions.changed(store));
    store?.beginEntry(header);
    if (store !== null) this.transactions.changed(store);
    const isOfCommands = store !== null && header.kind === ENTRY_KIND.COMMANDS;
    const commands = isOfCommands ? commandsOf(entry, header) : [];
    const mayHaveCeilings = isOfCommands && store.settings.featureLevel >= SINCE.ceilings;
    const offset = mayHaveCeilings ? ceilingsAt(entry) : 0;
    const lacksMemory = offset === 0 ? [] : this.#witness!.lead(entry);
    if (store !== null) store.ceilings = offset === 0 ? null : decodeCeilings(entry, offset);
    const answers = commands.map((command, ordinal) => {
      if (command === null) return answer(STATUS.MALFORMED);
      store!.lacksMemory = lacksMemory[ordinal] === true;
      return this.#apply(store!, command);
    });
    const firstFlags = commands.length > 0 ? entry[ENTRY_HEADER_BYTES + FLAGS_AT]! : 0;
    if (store?.endEntry(firstFlags) === true) this.transactions.changed(store);
    if (store !== null) this.evictions.afterEntry(this.#index, store);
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
    const digestLow = hasDigest ? getU32(bytes, CHAIN_HEAD_BYTES) : null;
    this.#chain = { low: hash.low, high: hash.high, digestLow };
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
    if (chain.low !== chainLow || chain.high !== chainHigh) this.#explain(state);
    const comparedAt = this.#comparedAt.get(state) ?? 0;
    if (appliedIndex < this.#index || appliedIndex < comparedAt + ENTRIES_PER_COMPARISON) return;
    this.#comparedAt.set(state, appliedIndex);
    this.checkWholeState(state);
  }

  /** A record may also change after its entry, for example while it moves. The chain shows that only later. */
  checkDigest(state: StoreState, digestLow: number): void {
    const expected = this.#chains.get(state.appliedIndex)?.digestLow ?? null;
    if (expected !== null && expected !== digestLow >>> 0) this.#explain(state);
  }

  /** Compares the whole state, if the replica and the reference are at the same index. */
  checkWholeState(state: StoreState): void {
    const reference = this.#store;
    if (state.appliedIndex !== this.#index || reference === null || state.paused !== null) return;
    if (differencesOf(state, reference, false).length > 0) this.#explain(state);
    checkSessions(state, reference);
    state.budget.exempt(() => checkReaders(state, reference));
    if (state.clockOffset === reference.clockOffset) return;
    violate('state-machine-safety', 'the offset to the clocks differs from the reference');
  }

  /** Fails with the keys in which the replica differs, and with the commands that have written them. */
  #explain(state: StoreState): never {
    const index = state.appliedIndex;
    const entries = this.#log.through(index);
    const then = new ReferenceChecker(this.#expiredPerEntryMax);
    for (const [at, entry] of entries.entries()) then.committed(at + 1, entry);
    const differences: Difference[] = [];
    state.budget.exempt(() => differences.push(...differencesOf(state, then.store!, true)));
    const keyLines = differences
      .slice(0, SHOWN_KEYS_MAX)
      .flatMap((it) => [
        `  ${showPlace(it)} ${it.what}`,
        ...this.#log.showWrites(it, index, then.journal),
      ]);
    const witness = this.#witnessAt(index);
    const { chainLow, chainHigh } = witness.state;
    const broken = errorOf(() => witness.checkWhole());
    const isApplyRight = then.#chain.low === chainLow && then.#chain.high === chainHigh;
    const lines = [
      `at index ${index} a replica of group ${then.store!.group} differs from the reference${differences.length > 0 ? '' : ', though in no key'}`,
      ...keyLines,
      ...showTotals(state, then.store!),
      ...showEntry(index, entries.at(-1)!),
      ...(broken === null ? [] : [`  The store's own checks then say: ${broken.message}`]),
      isApplyRight ? ONLY_THE_REPLICA : EVERY_STORE,
    ];
    violate('state-machine-safety', lines.join('\n'));
  }
}

const ONLY_THE_REPLICA =
  '  A store that only applies the log agrees with the reference. So the cause lies in what a node adds:\n' +
  '  cold values, snapshots, paused commands, moved records, or the replay of a script from its effects.';
const EVERY_STORE =
  '  A store that only applies the log differs too. So the cause lies in src/core, in what these commands run.';

function showTotals(state: StoreState, { revision, keys }: ReferenceStore): string[] {
  const totals = [
    ['revision', state.revision, revision],
    ['count of bytes towards the quota', logicalBytes(state), keys.logicalBytes],
  ] as const;
  return totals
    .filter(([, actual, expected]) => actual !== expected)
    .map(
      ([name, actual, expected]) =>
        `  Its ${name} is ${actual}, but the reference has ${expected}.`,
    );
}

function errorOf(check: () => void): Error | null {
  try {
    check();
    return null;
  } catch (error) {
    return error as Error;
  }
}

function addLines(error: Error, lines: readonly string[]): void {
  error.message = [error.message, ...lines].join('\n');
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
