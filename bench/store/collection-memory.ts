/**
 * `npm run bench -- collection-memory`: the memory of collections, divided by what the quota counts,
 * in a store without a node.
 *
 * Each figure is for a store of about `--mib` MiB: after filling it, and the highest while three quarters of
 * the elements are removed. Memory is the slab with its free slots, and the tables. It exits with 1
 * if a store takes more than 1.25 times its count, plus a partly used page for each size of record.
 */

import type { Replica } from '../../src/core/apply/testing/fixture.ts';
import {
  COLLECTION_KINDS,
  type Collections,
  fillCollections,
  removeQuarter,
} from '../../src/core/apply/testing/fixture-collections.ts';
import { storeFootprint } from '../../src/core/engine/table/footprint.ts';
import { SHARDS } from '../../src/core/engine/table/shard.ts';
import { logicalBytes } from '../../src/core/engine/totals.ts';
import { DEFAULT_SETTINGS } from '../../src/core/settings.ts';
import { defineBenchmark, say } from '../driver/benchmark.ts';
import * as flag from '../driver/flags.ts';
import { tableOf } from '../driver/table.ts';
import { newStore } from './stores.ts';

const MIB = 1024 * 1024;
const RATIO_MAX = 1.25;
const PARTLY_USED_BYTES = 2.5 * MIB;

const count = flag.integerWithin(1, 1e9);

const FLAGS = {
  mib: flag.integer('the size of each store', 64),
  level: flag.integer('the feature level', DEFAULT_SETTINGS.featureLevel),
  only: flag.names(COLLECTION_KINDS),
  bytes: flag.list('sizes of an element', [10, 60, 200, 300], count),
  elements: flag.list('numbers of elements in a collection', [8, 100, 600, 50_000], count),
};

function footprintOf(replica: Replica) {
  for (let shard = 0; shard < SHARDS; shard++) replica.step({ kind: 'background', budget: 256 });
  const { heldBytes, tableBytes } = storeFootprint(replica.state);
  const [bytes, counted] = [heldBytes + tableBytes, logicalBytes(replica.state)];
  return { ratio: bytes / counted, isMissed: bytes > RATIO_MAX * counted + PARTLY_USED_BYTES };
}

function measure(one: Omit<Collections, 'keys'>, { mib, level }: flag.ValuesOf<typeof FLAGS>) {
  const [sample, replica] = [newStore({ featureLevel: level }), newStore({ featureLevel: level })];
  fillCollections(sample, { ...one, keys: 1 });
  const shape = { ...one, keys: Math.ceil((mib * MIB) / logicalBytes(sample.state)) };
  fillCollections(replica, shape);
  const full = footprintOf(replica);
  const steps = [0, 2, 1].map((quarter) => {
    removeQuarter(replica, shape, quarter);
    return footprintOf(replica);
  });
  const [filled, thinned] = [full.ratio, Math.max(...steps.map(({ ratio }) => ratio))];
  say(`${one.kind}, ${one.elements} × ${one.elementBytes} bytes: ${cellOf({ filled, thinned })}`);
  return { ...one, filled, thinned, isMissed: [full, ...steps].some(({ isMissed }) => isMissed) };
}

const cellOf = ({ filled, thinned }: Record<'filled' | 'thinned', number>): string =>
  `${filled.toFixed(2)} / ${thinned.toFixed(2)}`;

export const benchmark = defineBenchmark(FLAGS, async (flags) => {
  const lines = flags.only.flatMap((kind) =>
    flags.elements.map((elements) =>
      flags.bytes.map((elementBytes) => measure({ kind, elements, elementBytes }, flags)),
    ),
  );
  const text = tableOf([
    ['', ...flags.bytes.map((bytes) => `${bytes} bytes`)],
    ...lines.map((line) => [
      `${line[0]!.kind}, ${line[0]!.elements} elements`,
      ...line.map(cellOf),
    ]),
  ]);
  const rows = lines.flat();
  return { text, json: { rows }, isPassed: !rows.some(({ isMissed }) => isMissed) };
});
