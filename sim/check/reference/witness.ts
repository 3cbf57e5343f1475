/**
 * A real store that applies the committed log beside the reference.
 *
 * The state hash covers the bytes of pages and of etcd's records, which the reference does not have. So it takes that part
 * from this store, after it has compared every result and every collection that an entry changed.
 * Until a log has a collection or a ceiling, this only keeps its entries.
 */

import type { Millis } from '../../../src/base/units.ts';
import { checkWholeStore } from '../../../src/core/apply/check.ts';
import { store as machine } from '../../../src/core/apply/step.ts';
import { Sum } from '../../../src/core/engine/digest.ts';
import { clearStoreOut, newStoreOut, type StoreState } from '../../../src/core/engine/state.ts';
import { liveKeys, recordsDigest } from '../../../src/core/engine/totals.ts';
import { entryIndex } from '../../../src/core/entry.ts';
import { APPLY_ERRORS } from '../../../src/core/etcd/command.ts';
import { ETCD_ERROR } from '../../../src/core/etcd/errors.ts';
import type { ResultLane } from '../../../src/core/results.ts';
import { ringOf } from '../../../src/core/router/ring.ts';
import { CATALOG, PAGES, STATUS } from '../../../src/core/types.ts';

import { snowball } from '../../../src/stemmers/snowball.ts';
import { SIMULATED_SCRIPTS } from '../../world/scripts.ts';
import { violate } from '../online/violate.ts';
import type { Answer } from './answer.ts';
import { bytesOf, textIn } from './commands.ts';
import { elementDifference } from './differences.ts';
import { canonical } from './etcd/store.ts';
import type { KeySpace, StoredKey } from './key-space.ts';
import { showPlace, showResults } from './show.ts';
import type { ReferenceStore } from './store.ts';

const REGION_BYTES = 1024 * 1024;

/** The records that the reference lacks, and the digest of all that it cannot hash. */
export interface Structure {
  readonly pages: number;
  readonly digest: Sum;
}

export function structureOf({ tables }: StoreState, keys: KeySpace): Structure {
  const hidden = tables.filter(({ database }) => database >= PAGES);
  const digest = recordsDigest({ tables: hidden });
  for (const { database, key } of [...keys.collections.values(), ...keys.longStrings.values()]) {
    const table = tables.find((each) => each.database === database);
    if (table?.locate(bytesOf(key), 0, key.length)) digest.add(table.elementOf(table.address));
  }
  return { pages: liveKeys({ tables: hidden }), digest };
}

const valueIn = (lane: ResultLane, row: number): string =>
  textIn(lane.values, lane.valueAt[row]!, lane.valueBytes[row]!);

export class Witness {
  readonly #state: StoreState;
  readonly #out = newStoreOut();
  readonly #probed = new WeakSet<StoredKey>();
  /** Null once it has begun. */
  #waiting: Uint8Array[] | null = [];

  constructor(group: number, expiredPerEntryMax: number) {
    this.#state = machine.init({
      group,
      allocate: (bytes) => new Uint8Array(bytes),
      keyLookup: null,
      regionBytes: REGION_BYTES,
      expiredPerEntryMax,
      preimageBytesMax: 0,
      stemmers: snowball,
      scripts: { ...SIMULATED_SCRIPTS, ringOf, ran() {} },
    });
  }

  /**
   * Applies an entry that has ceilings ahead of the reference, which cannot reckon the pinned bytes without
   * pages. Returns for each command whether the pinned ceiling may have refused it.
   */
  lead(entry: Uint8Array): boolean[] {
    const { memoryRefusals } = this.#state.ceilings;
    this.#catchUp(entry);
    const { writes } = this.#out;
    const hasRefused = this.#state.ceilings.memoryRefusals > memoryRefusals;
    const isRefusal = (row: number): boolean =>
      writes.status[row] === STATUS.MEMORY_FULL ||
      (writes.status[row] === STATUS.ETCD_ERROR &&
        APPLY_ERRORS[writes.value(row)[0]!] === ETCD_ERROR.NO_SPACE);
    return Array.from({ length: writes.count }, (_, row) => hasRefused && isRefusal(row));
  }

  #catchUp(entry: Uint8Array): void {
    for (const next of [...(this.#waiting ?? []), entry]) this.apply(next);
    this.#waiting = null;
  }

  /** The reference has just applied the entry, and has given these answers. */
  follow(entry: Uint8Array, answers: readonly Answer[], reference: ReferenceStore): Structure {
    if (this.#waiting !== null && !reference.keys.hasHadCollections) {
      this.#waiting.push(entry);
      return { pages: 0, digest: new Sum() };
    }
    if (this.#state.appliedIndex < entryIndex(entry)) this.#catchUp(entry);
    const { writes } = this.#out;
    for (const [row, expected] of answers.entries()) {
      const [status, revision] = [writes.status[row]!, writes.revision[row]!];
      const isSame = expected.status === status && expected.revision === revision;
      const { name } = expected;
      const value = isSame && name ? canonical(name, writes.value(row)) : valueIn(writes, row);
      if (isSame && (expected.value === null || expected.value === value)) continue;
      const difference = showResults({ status, revision, value }, expected);
      violate('state-machine-safety', `command ${row} has ${difference}`);
    }
    this.#probe(reference);
    return structureOf(this.#state, reference.keys);
  }

  #probe(reference: ReferenceStore): void {
    for (const [stored, place] of [...reference.keys.collections, ...reference.keys.longStrings]) {
      // No command reads a staged word. The key that gets it is probed.
      if (this.#probed.has(stored) || place.database === CATALOG) continue;
      this.#probed.add(stored);
      const what = elementDifference(this.#state, reference, place);
      if (what !== null) violate('state-machine-safety', `${showPlace(place)} ${what}`);
    }
  }

  /** Runs the store's own checks of all its data. */
  checkWhole(): void {
    if (this.#waiting === null) checkWholeStore(this.#state);
  }

  /** A store that has applied the entries. Only a failure needs one. */
  static after(entries: readonly Uint8Array[], group: number, expiredPerEntryMax: number): Witness {
    const witness = new Witness(group, expiredPerEntryMax);
    witness.#waiting = null;
    for (const entry of entries) witness.apply(entry);
    return witness;
  }

  get state(): StoreState {
    return this.#state;
  }

  apply(entry: Uint8Array): void {
    clearStoreOut(this.#out);
    machine.step(this.#state, { kind: 'apply', entry, reads: null }, 0 as Millis, this.#out);
  }
}
