/**
 * `npm run bench -- collection-sizes`: a huge collection against one of a thousand elements, in a
 * store without a node.
 *
 * Commands come in entries of 64, at random places, and leave the size as it is. Both stores take
 * turns. It exits with 1 if a command costs over 5 times as much, or the heap grows by 20 MB.
 */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { newPrng, nextBelow } from '../../src/base/prng.ts';
import { commandsEntry, type Replica, readBatch } from '../../src/core/apply/testing/fixture.ts';
import { encodeCommandList } from '../../src/core/commands/payload.ts';
import { timesAt } from '../../src/core/engine/state.ts';
import { storeFootprint } from '../../src/core/engine/table/footprint.ts';
import { OPERATION, STATUS } from '../../src/core/types.ts';
import { defineBenchmark } from '../driver/benchmark.ts';
import { type Comparison, contest, reportOf } from '../driver/contest.ts';
import * as flag from '../driver/flags.ts';
import { tableOf } from '../driver/table.ts';
import { ELEMENTS, type Elements } from './elements.ts';
import { newStore, SCHEDULE } from './stores.ts';

const FEW = 1_000;
const PER_ENTRY = 64;
const ENTRIES_PER_ROUND = 100;
const LIMITS = { cpuUs: { max: 5 } };
const HEAP_MB_MAX = 20;

const prng = newPrng([1]);

function heapBytes(): number {
  setFlagsFromString('--expose-gc');
  runInNewContext('gc')();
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
  const replica = newStore();
  for (let from = 0; from < count; from += 50_000)
    run(replica, adding(from, Math.min(count, from + 50_000)));
  return replica;
}

function sideOf({ isRead, commands }: Elements['points'][number], replica: Replica, size: number) {
  const round = () => {
    let micros = 0;
    for (let entry = 0; entry < ENTRIES_PER_ROUND; entry++) {
      const batch: string[][] = [];
      while (batch.length < PER_ENTRY) batch.push(...commands(nextBelow(prng, size)));
      micros += run(replica, batch, isRead) / batch.length;
    }
    return { cpuUs: micros / ENTRIES_PER_ROUND };
  };
  return { name: `${size}`, run: round };
}

async function measure(type: string, count: number) {
  const elements = ELEMENTS[type]!;
  const small = filled(elements, FEW);
  const heapBefore = heapBytes();
  const large = filled(elements, count);
  const heapMb = (heapBytes() - heapBefore) / 1e6;
  const { heldBytes, tableBytes } = storeFootprint(large.state);
  const comparisons: Comparison[] = [];
  for (const point of elements.points) {
    const pair = [sideOf(point, large, count), sideOf(point, small, FEW), LIMITS] as const;
    comparisons.push(...(await contest(`${type}: ${point.name}`, [pair], SCHEDULE)));
  }
  return { comparisons, memory: { type, elementBytes: (heldBytes + tableBytes) / count, heapMb } };
}

const FLAGS = {
  elements: flag.integer('elements of the huge collection', 10_000_000),
  only: flag.names(Object.keys(ELEMENTS)),
};

export const benchmark = defineBenchmark(FLAGS, async ({ elements, only }) => {
  const types = [];
  for (const type of only) types.push(await measure(type, elements));
  const cpu = reportOf(
    types.flatMap(({ comparisons }) => comparisons),
    { cpuUs: 'CPU µs' },
  );
  const memory = types.map((it) => it.memory);
  const table = tableOf([
    ['', 'bytes for each element', `growth of the heap in MB (limit ${HEAP_MB_MAX})`],
    ...memory.map((it) => [it.type, it.elementBytes.toFixed(1), it.heapMb.toFixed(1)]),
  ]);
  const isPassed = cpu.isPassed && memory.every(({ heapMb }) => heapMb < HEAP_MB_MAX);
  return { text: `${cpu.text}\n${table}`, json: { ...cpu.json, memory }, isPassed };
});
