/** Reads the pages of /api/v1/memory, for the dashboard and `kv memory`. */
import { firstLimitOf } from '../status/capacity-texts.ts';
import type { ClusterView } from '../status/types.ts';
import { addedUp, type Branch, estimate, nothingIn, plus } from './sums.ts';
import type { IndexUsage, LargeKey, Measure, PrefixUsage, Usage, UsagePage } from './types.ts';

const PREFIXES_MAX = 2000;
/** Smaller prefixes may be missing from some pages, so their sums would be too low. */
const SHOWN_SHARE_MIN = 0.005;

/** What the pages so far say about all keys. */
export interface Survey {
  /** The share of the keys that was read. Below 1 the figures are estimates. */
  readonly covered: number;
  /** What the trees and the largest keys are ranked by. */
  readonly by: Measure;
  /** Of all trees together. */
  readonly total: Omit<PrefixUsage, 'db' | 'prefix'>;
  readonly trees: readonly Branch[];
  /** Among the keys that were read. */
  readonly largest: readonly LargeKey[];
  readonly indexes: IndexUsage;
  readonly otherBytes: number;
}

/** Returns the measure of the limit that comes first, so that deleting the first prefix helps most. */
export const measureOf = (view: ClusterView): Measure =>
  firstLimitOf(view)?.name === 'memory' ? 'memoryBytes' : 'bytes';

export function queryOf(
  { db, prefix, by }: { db: number | null; prefix: string; by: Measure },
  cursor: string,
): string {
  return `prefix=${prefix}${db === null ? '' : `&db=${db}`}&by=${by}&cursor=${cursor}`;
}

/** Yields after each page. It ends early if `pageAt` gives null. */
export async function* surveys(
  pageAt: (cursor: string) => Promise<UsagePage | null>,
  by: Measure = 'bytes',
): AsyncGenerator<Survey> {
  let usage: Usage = { prefixes: [], largest: [] };
  for (let cursor: string | null = '0'; cursor !== null;) {
    const page: UsagePage | null = await pageAt(cursor);
    if (page === null) return;
    const { covered, otherBytes, indexes = { bytes: 0, largest: [] } } = page;
    usage = addedUp([usage, page], PREFIXES_MAX, by);
    cursor = page.cursor;
    const all = estimate(usage, covered, by);
    const { db, prefix, ...total } = all.reduce<PrefixUsage>(
      (sum, tree) => plus(sum, tree),
      nothingIn(0, ''),
    );
    const trees = all.map((tree) => pruned(tree, total));
    yield { covered, by, total, trees, largest: usage.largest, indexes, otherBytes };
  }
}

/** A prefix stays if it is large by either measure, so that one on disk shows how little memory it takes. */
function pruned(branch: Branch, total: Survey['total']): Branch {
  const children = branch.children.filter(
    ({ bytes, memoryBytes }) =>
      Math.max(bytes / total.bytes, memoryBytes / total.memoryBytes) >= SHOWN_SHARE_MIN,
  );
  return { ...branch, children: children.map((child) => pruned(child, total)) };
}

/** The branches in the order of a table, each with its depth. */
export const rowsOf = (branches: readonly Branch[], depth = 0): [Branch, number][] =>
  branches.flatMap((branch) => [[branch, depth], ...rowsOf(branch.children, depth + 1)]);

/** A share in whole per cents, which is 0 or 100 only if it is so exactly. */
export function percentText(part: number, whole: number): string {
  const percent = Math.round((100 * part) / Math.max(whole, Number.MIN_VALUE));
  if (percent === 0 && part > 0) return '< 1 %';
  return percent === 100 && part < whole ? '> 99 %' : `${percent} %`;
}
