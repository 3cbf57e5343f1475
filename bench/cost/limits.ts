/** The committed table of costs (limits.json), and the check against it. */
import { readFileSync, writeFileSync } from 'node:fs';
import { rounded } from '../driver/table.ts';
import { type Cost, labelOf, totalOf } from './run.ts';

export interface Limits {
  /** The processor family on which the bytes hold. V8 may optimize otherwise on another. */
  readonly arch: string;
  readonly rows: Readonly<Record<string, { readonly calls: number; readonly bytes: number }>>;
}

const FILE = new URL('./limits.json', import.meta.url);
/** Bytes may exceed the table by the larger of these. The smallest object has 16. */
const SLACK = { bytes: 8, share: 0.01 };

/** Four digits hold a 400th exactly. With fewer, the order of the sum could decide the rounding. */
const callsOf = (cost: Cost): number => rounded(totalOf(cost.calls), 4);
const bytesOf = (cost: Cost): number => Math.round(totalOf(cost.bytes));

export function limitsOf(costs: readonly Cost[]): Limits {
  const rows = costs.map((cost) => [labelOf(cost), { calls: callsOf(cost), bytes: bytesOf(cost) }]);
  return { arch: process.arch, rows: Object.fromEntries(rows) };
}

export const readLimits = (): Limits => JSON.parse(readFileSync(FILE, 'utf8'));

/** One line for each row, as the formatter wants it. */
export function writeLimits(limits: Limits): void {
  const text = JSON.stringify(limits, null, 2).replaceAll(/\s+("calls".*)\s+(.*)\s+/g, ' $1 $2 ');
  writeFileSync(FILE, `${text}\n`);
}

/** One line for each figure above its limit. */
export function excessesOf(costs: readonly Cost[], { arch, rows }: Limits): string[] {
  return costs.flatMap((cost) => {
    const label = labelOf(cost);
    const limit = rows[label];
    if (limit === undefined) return [`${label}: the table has no such row`];
    const bytesMax = limit.bytes + Math.max(SLACK.bytes, SLACK.share * limit.bytes);
    const lines: string[] = [];
    if (callsOf(cost) > limit.calls) {
      lines.push(`${label}: ${callsOf(cost)} calls, but the table has ${limit.calls}`);
    }
    if (arch === process.arch && bytesOf(cost) > bytesMax) {
      lines.push(`${label}: ${bytesOf(cost)} bytes, but the table has ${limit.bytes}`);
    }
    return lines;
  });
}
