/** Decides which of Redis' databases an import copies, and names what it leaves. */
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
  readonly maySelect: boolean;
  /** What could not be checked. */
  readonly notes: readonly string[];
}

export interface Wish {
  /** The URL's database and that of `--db`. Each is null if it was not given. */
  readonly source: number | null;
  readonly target: number | null;
}

export interface Plan {
  readonly copies: readonly (Database & { readonly target: number })[];
  readonly notes: readonly string[];
}

export function planOf({ first, others, maySelect }: Survey, wish: Wish): Plan {
  const target = wish.target ?? 0;
  const wantsAll = wish.source === null && wish.target === null;
  const whyLeft = ({ index }: Database): string | null => {
    const alone = `end the URL with /${index} to import them`;
    if (!wantsAll) return alone;
    if (!maySelect) return 'they are left, because Redis refused SELECT. The user needs +select';
    return index < DATABASES ? null : `the last one here is 15, so ${alone}, with --db`;
  };
  const taken = others.filter((each) => whyLeft(each) === null);
  return {
    copies: [{ ...first, target }, ...taken.map((each) => ({ ...each, target: each.index }))],
    notes: others
      .filter((each) => !taken.includes(each))
      .map((each) => `database ${each.index} has ${each.keys} keys; ${whyLeft(each)}`),
  };
}
