/** The flags of `npm run bench -- large`. Each part runs on three nodes, beside Valkey with two replicas. */
import { type Add, Figures } from '../backlog/figures.ts';
import { defineBenchmark } from '../driver/benchmark.ts';
import * as flag from '../driver/flags.ts';
import { measureLrem } from './lrem.ts';

const PARTS = ['lrem'] as const;

const FLAGS = {
  only: flag.names(PARTS),
  memoryMib: flag.integer('the memory limit of each node', 1024, [512, 2 ** 20]),
  jobs: flag.integer('lrem: the backlog, in jobs of 1 KiB', 300_000, [32_000, 16_000_000]),
  server: flag.SERVER,
  rounds: flag.rounds(5),
};

export const benchmark = defineBenchmark(FLAGS, async (flags) => {
  const parts: Record<(typeof PARTS)[number], (add: Add) => Promise<void>> = {
    lrem: (add) => measureLrem(flags, add),
  };
  const figures = new Figures();
  for (const part of flags.only) await parts[part](figures.of(part));
  return figures.report();
});
