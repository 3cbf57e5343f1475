/**
 * node bench/collection-memory.ts [--mib N] [--level N] [--only hash,list] [--bytes 10,200] [--elements 100]:
 * the memory of collections, divided by what the quota counts, in a store without a node.
 *
 * Each figure is for a store of about N MiB: after filling it, and the highest while three quarters of
 * the elements are removed. Memory is the slab with its free slots, and the tables. It exits with 1
 * if a store takes more than 1.25 times its count, plus a partly used page for each size of record.
 */
import { parseArgs } from 'node:util';
import { accelerateCrc32c } from '../src/base/crc32c.ts';
import { DEFAULT_SETTINGS, QUOTA_BYTES_MAX } from '../src/core/settings.ts';
import { logicalBytes } from '../src/core/store/state.ts';
import { storeFootprint } from '../src/core/store/table/footprint.ts';
import { SHARDS } from '../src/core/store/table/shard.ts';
import { Replica } from '../src/core/store/testing/fixture.ts';
import {
  COLLECTION_KINDS,
  type Collections,
  fillCollections,
  removeQuarter,
} from '../src/core/store/testing/fixture-collections.ts';
import { nativeLoad } from './compare/contestant.ts';
import { tableOf } from './table.ts';

const MIB = 1024 * 1024;
const RATIO_MAX = 1.25;
const PARTLY_USED_BYTES = 2.5 * MIB;

const { values } = parseArgs({
  options: {
    mib: { type: 'string', default: '64' },
    level: { type: 'string', default: `${DEFAULT_SETTINGS.featureLevel}` },
    only: { type: 'string', default: COLLECTION_KINDS.join() },
    bytes: { type: 'string', default: '10,60,200,300' },
    elements: { type: 'string', default: '8,100,600,50000' },
  },
});
const addon = nativeLoad();
if (addon !== null) accelerateCrc32c(addon.crc32c);

function ratioOf(replica: Replica): number {
  for (let shard = 0; shard < SHARDS; shard++) replica.step({ kind: 'background', budget: 256 });
  const { heldBytes, tableBytes } = storeFootprint(replica.state);
  const counted = logicalBytes(replica.state);
  if (heldBytes + tableBytes > RATIO_MAX * counted + PARTLY_USED_BYTES) process.exitCode = 1;
  return (heldBytes + tableBytes) / counted;
}

function measure(kind: Collections['kind'], elements: number, elementBytes: number): string {
  const settings = { quotaBytes: QUOTA_BYTES_MAX, featureLevel: Number(values.level) };
  const newStore = () => Replica.formed(settings, { regionBytes: 64 * MIB });
  const [sample, replica] = [newStore(), newStore()];
  const one = { kind, elements, elementBytes, keys: 1 };
  fillCollections(sample, one);
  const shape = {
    ...one,
    keys: Math.ceil((Number(values.mib) * MIB) / logicalBytes(sample.state)),
  };
  fillCollections(replica, shape);
  const filled = ratioOf(replica);
  const thinned = [0, 2, 1].map((quarter) => {
    removeQuarter(replica, shape, quarter);
    return ratioOf(replica);
  });
  return `${filled.toFixed(2)} / ${Math.max(...thinned).toFixed(2)}`;
}

const sizes = values.bytes.split(',').map(Number);
for (const kind of COLLECTION_KINDS.filter((it) => values.only.split(',').includes(it))) {
  const rows = values.elements
    .split(',')
    .map((elements) => [
      `${elements} elements`,
      ...sizes.map((bytes) => measure(kind, Number(elements), bytes)),
    ]);
  console.log(tableOf([[kind, ...sizes.map((bytes) => `${bytes} bytes`)], ...rows]));
}
