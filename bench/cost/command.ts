/** What the flags of `npm run bench -- cost` do. */
import { fileURLToPath } from 'node:url';
import { CannotRun, defineBenchmark } from '../driver/benchmark.ts';
import * as flag from '../driver/flags.ts';
import { excessesOf, limitsOf, readLimits, writeLimits } from './limits.ts';
import { COST_LOADS } from './loads.ts';
import { costTable, topFunctions } from './report.ts';
import { type Cost, countCosts } from './run.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const REMEDY =
  'A request costs more than bench/cost/limits.json allows. Find the functions with\n' +
  '`npm run bench -- cost --top 20`. If the cost is intended, run `npm run bench -- cost --write`.\n';

/** The table holds for the whole sequence of loads. */
const PARTS = ['only', 'nodes', 'against'];

const FLAGS = {
  only: flag.names(COST_LOADS.map(({ name }) => name)),
  nodes: flag.CLUSTER_SIZES,
  top: flag.integer('list so many functions for each load', undefined, [1, 10_000]),
  against: flag.text('<folder>', 'another source tree, counted too', undefined),
  check: { ...flag.toggle('fail above the committed table'), conflicts: PARTS },
  write: { ...flag.toggle('rewrite the committed table'), conflicts: [...PARTS, 'check'] },
};

type CostFlags = flag.ValuesOf<typeof FLAGS>;

/** Each cluster has a process, and they run side by side. */
async function costsOf(tree: string, { nodes: sizes, only: loads }: CostFlags): Promise<Cost[]> {
  const runs = sizes.map((nodes) => countCosts({ tree, nodes, loads }));
  await Promise.allSettled(runs);
  return await Promise.all(runs).then(
    (costs) => costs.flat(),
    (error: Error) => Promise.reject(new CannotRun(error.message)),
  );
}

async function runCost(flags: CostFlags) {
  const { top, against } = flags;
  const costs = await costsOf(ROOT, flags);
  const others = against === undefined ? [] : await costsOf(against, flags);
  let text = top === undefined ? '' : costs.map((cost) => topFunctions(cost, top)).join('');
  text += costTable(costs, others);
  if (flags.write) writeLimits(limitsOf(costs));
  if (!flags.check) return { json: { costs, others }, text, isPassed: true };
  const limits = readLimits();
  if (limits.arch !== process.arch) text += `bytes are checked only on ${limits.arch}\n`;
  const excesses = excessesOf(costs, limits);
  if (excesses.length > 0) text += `\n${excesses.join('\n')}\n${REMEDY}`;
  return { json: { costs, others }, text, isPassed: excesses.length === 0 };
}

/** The counts do not depend on the machine or its load. */
export const benchmark = defineBenchmark(FLAGS, runCost, { showsMachine: false });
