/**
 * `npm run bench -- ranges`: an index of a million keys against one of a thousand, in a store
 * without a node.
 *
 * Commands come in batches of 64, at random places. Both stores take turns, and figures are medians
 * of CPU time. It exits with 1 if reading 10 keys costs over twice as much in the large one.
 */

import { newPrng, nextBelow } from '../../src/base/prng.ts';
import {
  type Command,
  commandsEntry,
  keyed,
  put,
  type Replica,
  readBatch,
} from '../../src/core/apply/testing/fixture.ts';
import { call } from '../../src/core/apply/testing/fixture-words.ts';
import { type StoreEvent, timesAt } from '../../src/core/engine/state.ts';
import { indexesOf } from '../../src/core/features/ranges/key-indexes.ts';
import { isRead, OPERATION } from '../../src/core/types.ts';
import { defineBenchmark } from '../driver/benchmark.ts';
import { type Comparison, contest, reportOf } from '../driver/contest.ts';
import * as flag from '../driver/flags.ts';
import { median, sum } from '../driver/rounds.ts';
import { newStore, SCHEDULE } from './stores.ts';

const FEW = 1_000;
const PER_BATCH = 64;
const BATCHES_PER_ROUND = 40;
const RATIO_MAX = 2;
const VALUE = 'v'.repeat(64);

const prng = newPrng([1]);

const nameOf = (n: number): string => `users/${`${n}`.padStart(9, '0')}`;

/** Returns the CPU microseconds of one entry, or of one batch of reads. */
function run(replica: Replica, commands: readonly Command[]): number {
  const event: StoreEvent = commands.some(({ operation }) => isRead(operation))
    ? { kind: 'read', batch: readBatch(commands), times: timesAt(0) }
    : {
        kind: 'apply',
        entry: commandsEntry(replica.state.appliedIndex + 1, 0, commands),
        reads: null,
      };
  const before = process.threadCpuUsage();
  const { reads } = replica.step(event);
  const { user, system } = process.threadCpuUsage(before);
  if (reads.count > 0 && reads.valueBytes[0]! < 10 * VALUE.length) throw new Error('a short page');
  return user + system;
}

/** Returns the store, and a line on how its index was built. */
function indexed(count: number) {
  const replica = newStore();
  for (let from = 0; from < count; from += FEW) {
    run(
      replica,
      Array.from({ length: FEW }, (_, n) => put(nameOf(from + n), VALUE)),
    );
  }
  const heldBefore = replica.state.slab.heldBytes;
  const steps = [run(replica, [call('INDEX ADD users/')])];
  while (indexesOf(replica.state).isBuilding) steps.push(run(replica, []));
  const micros = sum(steps) / count;
  const bytes = (replica.state.slab.heldBytes - heldBefore) / count;
  const line =
    `${count} keys: built in ${steps.length} entries of ${(median(steps) / 1000).toFixed(1)} ms; ` +
    `${micros.toFixed(1)} µs and ${bytes.toFixed(0)} bytes for each key\n`;
  return { replica, count, line };
}

const reading = (words: string): Command[] => [
  { ...call(words), operation: OPERATION.READ_COMMANDS },
];
const passing = (key: string): Command[] => [put(key, VALUE), keyed(OPERATION.DELETE, key)];

/** Each takes a key that has ten others on both sides. */
const LOADS: Readonly<Record<string, (key: string) => Command[]>> = {
  'RANGE of 10': (key) => reading(`RANGE users/ FROM ${key} LIMIT 10`),
  'RANGE of 10, REV and WITHCOUNT': (key) =>
    reading(`RANGE users/ TO ${key} LIMIT 10 REV WITHCOUNT`),
  'PUT and DEL of an indexed key': (key) => passing(`${key}+`),
  'PUT and DEL of another key': (key) => passing(`+${key}`),
};

function round(replica: Replica, count: number, load: (key: string) => Command[]): number {
  let micros = 0;
  for (let left = BATCHES_PER_ROUND; left > 0; left--) {
    const keys = Array.from({ length: PER_BATCH }, () => nameOf(10 + nextBelow(prng, count - 20)));
    micros += run(replica, keys.flatMap(load));
  }
  return micros / (BATCHES_PER_ROUND * PER_BATCH);
}

const FLAGS = { keys: flag.integer('keys in the large index', 1_000_000) };

export const benchmark = defineBenchmark(FLAGS, async ({ keys }) => {
  const [small, large] = [indexed(FEW), indexed(FEW * Math.ceil(keys / FEW))];
  const comparisons: Comparison[] = [];
  for (const [name, load] of Object.entries(LOADS)) {
    const sideOf = ({ replica, count }: typeof small) => ({
      name: `${count}`,
      run: () => ({ cpuUs: round(replica, count, load) }),
    });
    const limits = name.startsWith('RANGE') ? { cpuUs: { max: RATIO_MAX } } : {};
    comparisons.push(...(await contest(name, [[sideOf(large), sideOf(small), limits]], SCHEDULE)));
  }
  const report = reportOf(comparisons, { cpuUs: 'CPU µs' });
  return { ...report, text: small.line + large.line + report.text };
});
