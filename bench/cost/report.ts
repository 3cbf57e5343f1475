/** What `npm run bench -- cost` prints. */
import { tableOf } from '../driver/table.ts';
import type { Counts } from './counters.ts';
import { type Cost, labelOf, totalOf } from './run.ts';

const UNITS = ['calls', 'bytes'] as const;

/** `others` are the same costs in another tree, or none. */
export function costTable(costs: readonly Cost[], others: readonly Cost[]): string {
  const more = others.length === 0 ? [] : ['other tree', 'ratio'];
  const rows = costs.map((cost, at) => [
    labelOf(cost),
    ...UNITS.flatMap((unit) => {
      const own = totalOf(cost[unit]);
      if (others.length === 0) return [own.toFixed(1)];
      const other = totalOf(others[at]![unit]);
      return [own.toFixed(1), other.toFixed(1), (own / other).toFixed(2)];
    }),
  ]);
  return tableOf([['for each request', ...UNITS.flatMap((unit) => [unit, ...more])], ...rows]);
}

function topLines(counts: Counts, count: number): string {
  return Object.entries(counts)
    .sort(([, left], [, right]) => right - left)
    .slice(0, count)
    .map(([name, amount]) => `${amount.toFixed(2).padStart(10)}  ${name}\n`)
    .join('');
}

/** The `count` functions with the most calls, and those with the most bytes. */
export const topFunctions = (cost: Cost, count: number): string =>
  UNITS.map((unit) => `${labelOf(cost)}: ${unit}\n${topLines(cost[unit], count)}\n`).join('');
