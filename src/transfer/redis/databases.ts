/** Decides which of Redis' databases an import copies, and names what it leaves. */

import type { Gap } from '../../core/features/gap.ts';
import { DATABASES } from '../../core/types.ts';

export interface Database {
  readonly index: number;
  readonly keys: number;
}

export interface Survey {
  /** The URL's database, or 0. */
  readonly first: Database;
  /** The other databases that have keys, as far as Redis tells. */
  readonly others: readonly Database[];
  readonly knowsOthers: boolean;
  readonly maySelect: boolean;
  /** Whether the server is a node of a Redis Cluster, or null if it does not tell. */
  readonly isInCluster: boolean | null;
  /** Remarks on the login and the clock. */
  readonly notes: readonly string[];
}

export interface Wish {
  /** The URL's database and that of `--db`. Each is null if it was not given. */
  readonly source: number | null;
  readonly target: number | null;
}

export interface Plan {
  readonly copies: readonly (Database & { readonly target: number })[];
  readonly gaps: readonly Gap[];
}

const UNKNOWN =
  'Redis may have keys in other databases, and refused both INFO and SELECT. Give the user +info or +select, or end the URL with /0';

/** A URL with a database makes that one the whole source. */
export function planOf({ first, others, knowsOthers, maySelect }: Survey, wish: Wish): Plan {
  const copies = [{ ...first, target: wish.target ?? 0 }];
  if (wish.source !== null) return { copies, gaps: [] };
  const gaps: Gap[] = knowsOthers ? [] : [{ part: 'databases', text: UNKNOWN, count: null }];
  const whyLeft = (index: number): string | null => {
    const alone = `end the URL with /${index} to import them`;
    if (wish.target !== null) return alone;
    if (!maySelect) return 'they are left, because Redis refused SELECT. The user needs +select';
    return index < DATABASES ? null : `the last one here is 15, so ${alone}, with --db`;
  };
  for (const { index, keys } of others) {
    const reason = whyLeft(index);
    if (reason === null) copies.push({ index, keys, target: index });
    else gaps.push({ part: 'databases', text: `database ${index} has ${keys} keys; ${reason}` });
  }
  return { copies, gaps };
}
