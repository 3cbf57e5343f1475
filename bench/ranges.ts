/**
 * node bench/ranges.ts [--keys N]: an index of a million keys against one of a thousand, in a store
 * without a node.
 *
 * Commands come in batches of 64, at random places. Both stores take turns, and figures are medians
 * of CPU time. It exits with 1 if reading 10 keys costs over twice as much in the large one.
 */
import { parseArgs } from 'node:util';
import { accelerateCrc32c } from '../src/base/crc32c.ts';
import { newPrng, nextBelow } from '../src/base/prng.ts';
import { QUOTA_BYTES_MAX } from '../src/core/settings.ts';
import { STORE_DEFAULTS, type StoreEvent, timesAt } from '../src/core/store/state.ts';
import {
  type Command,
  commandsEntry,
  keyed,
  put,
  Replica,
  readBatch,
} from '../src/core/store/testing/fixture.ts';
import { call } from '../src/core/store/testing/fixture-words.ts';
import { isRead, OPERATION } from '../src/core/types.ts';
import { nativeLoad } from './compare/contestant.ts';
import { median, tableOf } from './table.ts';

const FEW = 1_000;
const PER_BATCH = 64;
const BATCHES_PER_ROUND = 40;
const ROUNDS = 9;
const RATIO_MAX = 2;
const VALUE = 'v'.repeat(64);

const { values } = parseArgs({ options: { keys: { type: 'string', default: '1000000' } } });
const prng = newPrng([1]);
const addon = nativeLoad();
if (addon !== null) accelerateCrc32c(addon.crc32c);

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

function indexed(count: number): Replica {
  const replica = Replica.formed(
    { quotaBytes: QUOTA_BYTES_MAX },
    { ...STORE_DEFAULTS, regionBytes: 64 * 1024 * 1024 },
  );
  for (let from = 0; from < count; from += FEW) {
    run(
      replica,
      Array.from({ length: FEW }, (_, n) => put(nameOf(from + n), VALUE)),
    );
  }
  const heldBefore = replica.state.slab.heldBytes;
  const steps = [run(replica, [call('INDEX ADD users/')])];
  while (replica.state.indexes.isBuilding) steps.push(run(replica, []));
  const micros = steps.reduce((sum, step) => sum + step) / count;
  const bytes = (replica.state.slab.heldBytes - heldBefore) / count;
  console.log(
    `${count} keys: built in ${steps.length} entries of ${(median(steps) / 1000).toFixed(1)} ms; ` +
      `${micros.toFixed(1)} µs and ${bytes.toFixed(0)} bytes for each key`,
  );
  return replica;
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

const many = FEW * Math.ceil(Number(values.keys) / FEW);
const [small, large] = [indexed(FEW), indexed(many)];
const rows = [['', `CPU µs among ${FEW}`, `among ${many}`, 'ratio']];
for (const [name, load] of Object.entries(LOADS)) {
  const rounds = Array.from({ length: ROUNDS }, () => {
    const [few, all] = [round(small, FEW, load), round(large, many, load)];
    return [few, all, all / few];
  });
  const figures = [0, 1, 2].map((column) => median(rounds.map((each) => each[column]!)));
  rows.push([name, ...figures.map((figure) => figure.toFixed(2))]);
  if (name.startsWith('RANGE') && figures[2]! > RATIO_MAX) process.exitCode = 1;
}
console.log(tableOf(rows));
