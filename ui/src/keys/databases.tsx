/** The chooser of a database, with the number of keys in each. */
import { useEffect, useState } from 'preact/hooks';
import type { DatabaseCounts } from '../../../src/operator/keys/types.ts';
import { callJson } from '../api.ts';
import { plural } from '../format.ts';
import { Select } from '../parts/basics.tsx';
import { linkWith } from '../route.ts';

/** Empty until the first answer. It asks again when one of `causes` changes. */
export function useKeyCounts(causes: readonly unknown[]): readonly number[] {
  const [counts, setCounts] = useState<readonly number[]>([]);
  useEffect(() => {
    let isWanted = true;
    callJson<DatabaseCounts>('databases').then(
      ({ keys }) => isWanted && setCounts(keys),
      // The listing fails for the same cause, and shows it.
      () => null,
    );
    return () => {
      isWanted = false;
    };
  }, causes);
  return counts;
}

export function DatabaseSelect({ db, counts }: { db: number; counts: readonly number[] }) {
  const options = Array.from({ length: Math.max(counts.length, db + 1) }, (_, at) => {
    const keys = counts[at];
    const size = keys === undefined ? '' : ` · ${keys === 0 ? 'empty' : plural(keys, 'key')}`;
    return [at, `Database ${at}${size}`] as const;
  });
  const choose = (next: number): void => {
    location.hash = linkWith({ db: next === 0 ? null : `${next}`, key: null, new: null });
  };
  return <Select label="Database" value={db} options={options} onChange={choose} />;
}
