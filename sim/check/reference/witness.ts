/**
 * A real store that applies the committed log beside the reference.
 *
 * The state hash covers the bytes of pages and of etcd's records, which the reference does not have. So it takes that part
 * from this store, after it has compared every result and every collection that an entry changed.
 * Until a log has a collection, this only keeps its entries.
 */

import type { Millis } from '../../../src/base/units.ts';
import { store as machine } from '../../../src/core/apply/step.ts';
import { encodeCommand } from '../../../src/core/command.ts';
import { encodeCommandList } from '../../../src/core/commands/payload.ts';
import { Sum } from '../../../src/core/engine/digest.ts';
import {
  clearStoreOut,
  newStoreOut,
  type StoreEvent,
  type StoreState,
  timesAt,
} from '../../../src/core/engine/state.ts';
import { liveKeys, recordsDigest } from '../../../src/core/engine/totals.ts';
import type { ResultLane } from '../../../src/core/results.ts';
import { ringOf } from '../../../src/core/router/ring.ts';
import { OPERATION, PAGES } from '../../../src/core/types.ts';
import { snowball } from '../../../src/stemmers/snowball.ts';
import { SIMULATED_SCRIPTS } from '../../world/scripts.ts';
import { violate } from '../online/violate.ts';
import type { Answer } from './answer.ts';
import { REPLIES_AT } from './command-list.ts';
import { bytesOf, textIn } from './commands.ts';
import { canonical } from './etcd/store.ts';
import type { KeySpace, Model, StoredKey } from './key-space.ts';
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
  for (const { database, key } of keys.collections.values()) {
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

  /** The reference has just applied the entry, and has given these answers. */
  follow(entry: Uint8Array, answers: readonly Answer[], reference: ReferenceStore): Structure {
    if (this.#waiting !== null && !reference.keys.hasHadCollections) {
      this.#waiting.push(entry);
      return { pages: 0, digest: new Sum() };
    }
    for (const next of [...(this.#waiting ?? []), entry]) {
      this.#step({ kind: 'apply', entry: next, reads: null });
    }
    this.#waiting = null;
    const { writes } = this.#out;
    for (const [row, { status, revision, value, name }] of answers.entries()) {
      const isSame = writes.status[row] === status && writes.revision[row] === revision;
      const actual = isSame && name ? canonical(name, writes.value(row)) : valueIn(writes, row);
      if (isSame && (value === null || value === actual)) continue;
      const ours = JSON.stringify([writes.status[row], writes.revision[row], actual]).slice(0, 200);
      const wanted = JSON.stringify([status, revision, value]).slice(0, 200);
      this.#fail(`command ${row} has another result than in the reference: ${ours}, not ${wanted}`);
    }
    this.#probe(reference);
    return structureOf(this.#state, reference.keys);
  }

  #probe(reference: ReferenceStore): void {
    for (const [stored, { database, key }] of reference.keys.collections) {
      if (this.#probed.has(stored)) continue;
      this.#probed.add(stored);
      const probes = [
        ['MEMORY', 'USAGE', key],
        ['PEXPIRETIME', key],
        ...(stored.value as Model).probes(key),
      ];
      const value = encodeCommandList(probes.map((words) => ({ words, database })));
      const bytes = encodeCommand({ operation: OPERATION.READ_COMMANDS, value });
      const batch = { bytes, used: bytes.length, count: 1, ordinals: new Uint32Array(1) };
      this.#step({ kind: 'read', batch, times: timesAt(0) });
      const expected = reference.readCommands(textIn(value, 0, value.length)).value!;
      if (valueIn(this.#out.reads, 0).slice(REPLIES_AT) === expected.slice(REPLIES_AT)) continue;
      this.#fail(`collection ${key} of database ${database} differs from the reference`);
    }
  }

  #step(event: StoreEvent): void {
    clearStoreOut(this.#out);
    machine.step(this.#state, event, 0 as Millis, this.#out);
  }

  #fail(what: string): void {
    violate('state-machine-safety', `at index ${this.#state.appliedIndex} ${what}`);
  }
}
