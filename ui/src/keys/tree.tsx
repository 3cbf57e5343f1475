/** The prefixes above and below the current one: from the keys that were found, or from an index. */
import { useEffect, useMemo, useState } from 'preact/hooks';
import type { Branches } from '../../../src/operator/keys/types.ts';
import { compact, count, plural } from '../format.ts';
import { Card } from '../parts/basics.tsx';
import { Icon } from '../parts/icon.tsx';
import { linkWith } from '../route.ts';
import type { Listing } from './listing.ts';
import { type Branch, branchesOf, countBranches, shownKey } from './names.ts';
import { readBranches } from './store.ts';

const PATH_ROWS = 20;
const CHILD_ROWS = 70;

/** Null: the listing has all keys or no index, or the answer is still to come. */
function useIndexed(listing: Listing): Branches | null {
  const { db, prefix, indexed, cursor } = listing;
  const isNeeded = indexed !== null && cursor !== null;
  const [found, setFound] = useState<Branches | null>(null);
  useEffect(() => {
    let isWanted = isNeeded;
    setFound(null);
    // Without them the tree shows its sample, and says so.
    if (isNeeded)
      readBranches(listing).then(
        (next) => isWanted && setFound(next),
        () => {},
      );
    return () => {
      isWanted = false;
    };
  }, [db, prefix, isNeeded]);
  return isNeeded ? found : null;
}

export function Tree({ listing, total }: { listing: Listing; total: number }) {
  const { prefix, keys, cursor, indexed } = listing;
  const exact = useIndexed(listing);
  const { path, children } = useMemo(
    () => branchesOf(prefix, exact?.branches ?? countBranches(prefix, keys)),
    [keys, exact],
  );
  const isSample = cursor !== null && exact === null;
  const hidden = Math.max(0, children.length - CHILD_ROWS);
  const row = (branch: Branch, depth: number) => (
    <li key={branch.prefix} style={{ paddingLeft: `${10 * Math.min(depth, 6)}px` }}>
      <a
        href={linkWith({ prefix: branch.prefix, match: null })}
        title={shownKey(branch.prefix)}
        aria-current={branch.prefix === prefix}
      >
        <Icon name="folder" />
        <span>{branch.prefix === '' ? 'all keys' : shownKey(branch.name)}</span>
        {branch.count !== null && (
          <small>
            {compact(branch.count)}
            {isSample && branch.prefix !== '' && '+'}
          </small>
        )}
      </a>
    </li>
  );
  return (
    <Card title="Prefixes" class="tree">
      {isSample && keys.length > 0 && (
        <p class="hint">
          A sample of {plural(keys.length, 'key')}: prefixes may be missing.
          {indexed === null && (
            <>
              {' '}
              <code>kv index add</code> makes it exact.
            </>
          )}
        </p>
      )}
      <ul class="rows">
        {row({ prefix: '', name: '', depth: 0, count: total }, 0)}
        {[...path.slice(-PATH_ROWS), ...children.slice(0, CHILD_ROWS)].map((branch) =>
          row(branch, branch.depth + 1),
        )}
      </ul>
      {exact?.more === true ? (
        <p class="hint">Only the first keys were searched. Type a longer prefix for others.</p>
      ) : (
        hidden > 0 && <p class="hint">and {count(hidden)} more</p>
      )}
    </Card>
  );
}
