/**
 * node --expose-gc bench/collection-sizes.ts [--elements N] [--only hash,list]: a huge collection
 * against one of a thousand elements, in a store without a node.
 *
 * Commands come in entries of 64, at random places, and leave the size as it is. Both stores take
 * turns. It exits with 1 if a command costs over 5 times as much, or the heap grows by 20 MB.
 */
import { parseArgs } from 'node:util';
import { accelerateCrc32c } from '../src/base/crc32c.ts';
import { newPrng, nextBelow } from '../src/base/prng.ts';
import { encodeCommandList } from '../src/core/commands/payload.ts';
import { QUOTA_BYTES_MAX } from '../src/core/settings.ts';
import { timesAt } from '../src/core/store/state.ts';
import { storeFootprint } from '../src/core/store/table/footprint.ts';
import { commandsEntry, Replica, readBatch } from '../src/core/store/testing/fixture.ts';
import { OPERATION, STATUS } from '../src/core/types.ts';
import { ELEMENTS, type Elements } from './collection-loads.ts';
import { nativeLoad } from './compare/contestant.ts';
import { median, tableOf } from './table.ts';

const FEW = 1_000;
const PER_ENTRY = 64;
const ENTRIES_PER_ROUND = 100;
const ROUNDS = 9;
const RATIO_MAX = 5;
const HEAP_BYTES_MAX = 20e6;

const { values } = parseArgs({
  options: { elements: { type: 'string', default: '10000000' }, only: { type: 'string' } },
});
const prng = newPrng([1]);
const addon = nativeLoad();
if (addon !== null) accelerateCrc32c(addon.crc32c);

function heapBytes(): number {
  if (globalThis.gc === undefined) throw new Error('run it with node --expose-gc');
  globalThis.gc();
  return process.memoryUsage().heapUsed;
}

/** Returns the CPU microseconds of running the commands in one entry, or in one batch of reads. */
function run(replica: Replica, commands: readonly string[][], isRead = false): number {
  const operation = isRead ? OPERATION.READ_COMMANDS : OPERATION.COMMANDS;
  let value: Uint8Array;
  const all = commands.map((words, n) => {
    if (words !== commands[n - 1]) value = encodeCommandList([{ words }]);
    return { operation, value };
  });
  const event = isRead
    ? ({ kind: 'read', batch: readBatch(all), times: timesAt(0) } as const)
    : ({
        kind: 'apply',
        entry: commandsEntry(replica.state.appliedIndex + 1, 0, all),
        reads: null,
      } as const);
  // The thread's own time advances only at the kernel's ticks.
  const before = process.cpuUsage();
  const { reads, writes } = replica.step(event);
  const { user, system } = process.cpuUsage(before);
  const lane = isRead ? reads : writes;
  const isError = lane.status[0] !== STATUS.VALUE || lane.value(0)[12] === 0x2d;
  if (isError) throw new Error(`${commands[0]!.slice(0, 4).join(' ')} has failed`);
  return user + system;
}

function filled({ adding }: Elements, count: number): Replica {
  const replica = Replica.formed(
    { quotaBytes: QUOTA_BYTES_MAX },
    { regionBytes: 64 * 1024 * 1024 },
  );
  for (let from = 0; from < count; from += 50_000)
    run(replica, adding(from, Math.min(count, from + 50_000)));
  return replica;
}

const memory = [
  ['', 'bytes for each element', `growth of the heap in MB (limit ${HEAP_BYTES_MAX / 1e6})`],
];
for (const [type, elements] of Object.entries(ELEMENTS)) {
  if (values.only?.split(',').includes(type) === false) continue;
  const count = Number(values.elements);
  const rows = [[type, `CPU µs at ${FEW}`, `at ${count}`, `ratio (limit ${RATIO_MAX})`]];
  const small = filled(elements, FEW);
  const heapBefore = heapBytes();
  const large = filled(elements, count);
  const grown = heapBytes() - heapBefore;
  const { heldBytes, tableBytes } = storeFootprint(large.state);
  memory.push([type, ((heldBytes + tableBytes) / count).toFixed(1), (grown / 1e6).toFixed(1)]);
  if (grown >= HEAP_BYTES_MAX) process.exitCode = 1;
  for (const { name, isRead, commands } of elements.points) {
    const round = (replica: Replica, size: number): number => {
      let micros = 0;
      for (let entry = 0; entry < ENTRIES_PER_ROUND; entry++) {
        const batch: string[][] = [];
        while (batch.length < PER_ENTRY) batch.push(...commands(nextBelow(prng, size)));
        micros += run(replica, batch, isRead) / batch.length;
      }
      return micros / ENTRIES_PER_ROUND;
    };
    const rounds = Array.from(
      { length: ROUNDS },
      () => [round(small, FEW), round(large, count)] as const,
    );
    const ratio = median(rounds.map(([few, many]) => many / few));
    const figures = [
      median(rounds.map(([few]) => few)),
      median(rounds.map(([, many]) => many)),
      ratio,
    ];
    rows.push([name, ...figures.map((figure) => figure.toFixed(2))]);
    if (ratio > RATIO_MAX) process.exitCode = 1;
  }
  console.log(tableOf(rows));
}
console.log(tableOf(memory));
