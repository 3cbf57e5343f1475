/** What the flags of `npm run bench -- cost` do. */
import { fileURLToPath } from 'node:url';
import { excessesOf, limitsOf, readLimits, writeLimits } from './limits.ts';
import { costTable, topFunctions } from './report.ts';
import { type Cost, countCosts } from './run.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const REMEDY =
  'A request costs more than bench/cost/limits.json allows. Find the functions with\n' +
  '`npm run bench -- cost --top 20`. If the cost is intended, run `npm run bench -- cost --write`.\n';

export interface CostFlags {
  readonly only: readonly string[];
  readonly nodes: readonly number[];
  readonly top?: number;
  readonly against?: string;
  readonly check: boolean;
  readonly write: boolean;
}

/** Each cluster has a process, and they run side by side. */
async function costsOf(tree: string, { nodes: sizes, only: loads }: CostFlags): Promise<Cost[]> {
  const runs = sizes.map((nodes) => countCosts({ tree, nodes, loads }));
  await Promise.allSettled(runs);
  return (await Promise.all(runs)).flat();
}

export async function runCost(flags: CostFlags) {
  const { top, against } = flags;
  const costs = await costsOf(ROOT, flags);
  const others = against === undefined ? [] : await costsOf(against, flags);
  let text = top === undefined ? '' : costs.map((cost) => topFunctions(cost, top)).join('');
  text += costTable(costs, others);
  if (flags.write) writeLimits(limitsOf(costs));
  if (!flags.check) return { costs, others, text, isPassed: true };
  const limits = readLimits();
  if (limits.arch !== process.arch) text += `bytes are checked only on ${limits.arch}\n`;
  const excesses = excessesOf(costs, limits);
  if (excesses.length > 0) text += `\n${excesses.join('\n')}\n${REMEDY}`;
  return { costs, others, text, isPassed: excesses.length === 0 };
}
