/** The flags of `npm run bench -- large`. Each part runs on three nodes. Valkey has two replicas. */
import { type Add, Figures } from '../backlog/figures.ts';
import { defineBenchmark } from '../driver/benchmark.ts';
import * as flag from '../driver/flags.ts';
import { compareLatency, loadNodes, type NodesRun, reportLoad } from './load.ts';
import { measureLrem } from './lrem.ts';
import { measureSetbit } from './setbit.ts';

const PARTS = ['load', 'latency', 'setbit', 'lrem'] as const;

const FLAGS = {
  only: flag.names(PARTS),
  memoryMib: flag.integer('the memory limit of each node', 1024, [512, 2 ** 20]),
  valueMib: flag.integer('load, latency: the size of each large string', 64, [1, 512]),
  listMib: flag.integer('load, latency: the size of the list', 2048, [1, 15_000]),
  seconds: flag.integer('load, latency: the least duration of the load', 30, [1, 3600]),
  bitmapMib: flag.integer('setbit: the size of the large bitmap', 128, [2, 512]),
  flips: flag.integer('setbit: the commands of a turn', 10_000, [1, 1_000_000]),
  jobs: flag.integer('lrem: the backlog, in jobs of 1 KiB', 300_000, [32_000, 16_000_000]),
  server: flag.SERVER,
  rounds: flag.rounds(5),
};

export const benchmark = defineBenchmark(FLAGS, async (flags) => {
  // `load` and `latency` report on the same run of the nodes.
  let run: Promise<NodesRun> | null = null;
  const ours = () => (run ??= loadNodes(flags));
  const parts: Record<(typeof PARTS)[number], (add: Add) => Promise<void>> = {
    load: async (add) => reportLoad(flags, await ours(), add),
    latency: async (add) => compareLatency(flags, await ours(), add),
    setbit: (add) => measureSetbit(flags, add),
    lrem: (add) => measureLrem(flags, add),
  };
  const figures = new Figures();
  for (const part of flags.only) await parts[part](figures.of(part));
  return figures.report();
});
