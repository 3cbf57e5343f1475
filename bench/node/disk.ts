/**
 * `npm run bench -- disk`: compares the native disk with the plain one.
 *
 * 1. The port alone: sequential durable writes into a segment prepared like the log's (zeros, then
 *    a sync). CPU time covers all threads of the process.
 * 2. A single node under PUTs (`kv serve --disk …`, loaded by `kv bench`), and its CPU time.
 *    Each run gets a new node.
 */
import type { DiskOperation } from '../../src/core/disk.ts';
import type { DaemonDisk } from '../../src/runtime/disk/contract.ts';
import { type Choice, chooseImplementation } from '../../src/runtime/native/choice.ts';
import { openDisk } from '../../src/runtime/native/open.ts';
import { CannotRun, defineBenchmark } from '../driver/benchmark.ts';
import { type Comparison, contest, type Figures, reportOf } from '../driver/contest.ts';
import { scratchFolder } from '../driver/contestant.ts';
import * as flag from '../driver/flags.ts';
import { KV_MIXES, kvFill, kvLoad } from '../driver/loads.ts';
import { nodes } from '../driver/nodes.ts';
import { median, sum } from '../driver/rounds.ts';
import { measureRows, type Row } from '../driver/rows.ts';

const KIB = 1024;
const SEGMENT_BYTES = 32 * KIB * KIB;
const SIZES = [4 * KIB, 64 * KIB, 256 * KIB];

function choiceOf(implementation: 'native' | 'node'): Choice {
  const choice = chooseImplementation('--disk', implementation);
  if ('code' in choice) throw new CannotRun(choice.detail);
  return choice;
}

/** Submits one operation at a time and waits for it. */
class Caller {
  readonly #disk: DaemonDisk;
  #ticket = 0;
  #done: (code: string) => void = () => {};

  constructor(choice: Choice, directory: string) {
    this.#disk = openDisk(choice, {
      directory,
      deliver: ({ code }) => this.#done(code),
      report: () => {},
    });
  }

  async run(operation: DiskOperation): Promise<void> {
    const code = await new Promise<string>((resolve) => {
      this.#done = resolve;
      this.#disk.submit(++this.#ticket, operation);
    });
    if (code !== 'OK') throw new Error(`${operation.kind}: ${code}`);
  }

  close(): Promise<void> {
    return this.#disk.close();
  }
}

async function writeRun(
  choice: Choice,
  { bytes, count }: { readonly bytes: number; readonly count: number },
): Promise<Figures> {
  await using cleanup = new AsyncDisposableStack();
  const caller = new Caller(choice, scratchFolder(cleanup));
  const file = 'segment';
  await caller.run({ kind: 'create', file, bytes: SEGMENT_BYTES });
  await caller.run({ kind: 'sync', file });
  const parts = [new Uint8Array(bytes).fill(1)];
  const tookUs: number[] = [];
  const cpu = process.cpuUsage();
  for (let n = 0; n < count; n++) {
    const offset = (n * bytes) % SEGMENT_BYTES;
    const begun = performance.now();
    await caller.run({ kind: 'write', file, offset, parts, sync: true });
    tookUs.push((performance.now() - begun) * 1000);
  }
  const { user, system } = process.cpuUsage(cpu);
  await caller.close();
  const rate = (count / sum(tookUs)) * 1e6;
  return { rate, p50us: median(tookUs), cpuUs: (user + system) / count };
}

const FLAGS = {
  ...flag.SHAPE,
  rounds: flag.rounds(5),
  writes: flag.integer('durable writes of each size in a round', 1000, [1, 1_000_000]),
};

export const benchmark = defineBenchmark(FLAGS, async (flags) => {
  const [native, plain] = [choiceOf('native'), choiceOf('node')];
  const comparisons: Comparison[] = [];
  for (const bytes of SIZES) {
    const port = (name: string, choice: Choice) => ({
      name,
      run: () => writeRun(choice, { bytes, count: flags.writes }),
    });
    const pair = [port('native', native), port('plain', plain)] as const;
    comparisons.push(...(await contest(`write ${bytes / KIB} KiB`, [pair], flags)));
  }
  const node = (name: string, disk: string) =>
    nodes(name, { flags: ['--disk', disk], fill: kvFill(flags) });
  const puts: Row = {
    name: 'PUT, one node',
    load: kvLoad(flags, KV_MIXES.PUT),
    pairs: [[node('native', 'native'), node('plain', 'node')]],
    isCold: true,
  };
  comparisons.push(...(await measureRows([puts], flags)));
  return reportOf(comparisons, { rate: 'per second', p50us: 'p50 µs', cpuUs: 'CPU µs' });
});
