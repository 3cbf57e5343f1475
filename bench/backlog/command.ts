/** The flags of `npm run bench -- backlog`. Without flags it has its full sizes, and needs 70 GiB of disk. */
import { defineBenchmark } from '../driver/benchmark.ts';
import * as flag from '../driver/flags.ts';
import { type Add, Figures } from './figures.ts';
import { measureList, measureStrings } from './one-node.ts';
import { measureBullMqRate, measureGets, measureListRate, measureUntouched } from './rates.ts';
import { measureThreeNodes } from './three-nodes.ts';
import { measureBackups, measureStandby } from './tools.ts';

const PARTS = [
  'strings',
  'list',
  'bullmq',
  'bullmq-rate',
  'list-rate',
  'gets',
  'untouched',
  'backups',
  'standby',
] as const;
const MEMORY_RANGE: [number, number] = [512, 2 ** 20];

const FLAGS = {
  only: flag.names(PARTS),
  stringsMib: flag.integer('strings: the data, in values of 4 KiB', 20 * 1024),
  listMib: flag.integer('list: the data, in jobs of 1 KiB', 12 * 1024),
  memoryMib: flag.integer("strings, list: the node's memory limit", 2048, MEMORY_RANGE),
  bullmqMib: flag.integer('bullmq: the backlog, in jobs of 2 KiB', 3 * 1024),
  bullmqMemoryMib: flag.integer('bullmq: the memory limit of each node', 1024, MEMORY_RANGE),
  cacheMib: flag.integer('bullmq: the size of the cache', 128),
  rateMib: flag.integer('bullmq-rate, list-rate, gets, untouched: the data', 256, [32, 16 * 1024]),
  toolsMib: flag.integer('backups, standby: the data, half in strings and half in a list', 2048),
  rounds: flag.rounds(3),
};

export const benchmark = defineBenchmark(FLAGS, async (flags) => {
  const { memoryMib, cacheMib, rounds } = flags;
  const rate = { dataMib: flags.rateMib, rounds };
  const cluster = { dataMib: flags.bullmqMib, memoryMib: flags.bullmqMemoryMib, cacheMib };
  const parts: Record<(typeof PARTS)[number], (add: Add) => Promise<void>> = {
    strings: (add) => measureStrings({ dataMib: flags.stringsMib, memoryMib }, add),
    list: (add) => measureList({ dataMib: flags.listMib, memoryMib }, add),
    bullmq: (add) => measureThreeNodes(cluster, add),
    'bullmq-rate': (add) => measureBullMqRate(rate, add),
    'list-rate': (add) => measureListRate(rate, add),
    gets: (add) => measureGets(rate, add),
    untouched: (add) => measureUntouched(rate, add),
    backups: (add) => measureBackups(flags.toolsMib, add),
    standby: (add) => measureStandby(flags.toolsMib, add),
  };
  const figures = new Figures();
  for (const part of flags.only) await parts[part](figures.of(part));
  return figures.report();
});
