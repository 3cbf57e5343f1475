/** Keeps the list and the open key current with the changes that arrive. */
import { useMemo, useState } from 'preact/hooks';
import type { Listener } from './changes.ts';
import { isFound, type Listing, orderOf } from './listing.ts';

/** Later changes of further keys show only after Refresh. */
const KEYS_MAX = 5000;

interface Seen {
  /** The database and prefix that they belong to. */
  readonly scope: string;
  /** Whether each key exists. They lie on top of the scan, which may be older. */
  readonly keys: ReadonlyMap<string, boolean>;
}

const NOTHING: Seen = { scope: '', keys: new Map() };

/** `scope` is null while the page does not follow changes. `rescan` starts the listing again. */
export function useLiveListing(
  scanned: Listing,
  { scope, openKey }: { readonly scope: string | null; readonly openKey: string | null },
  rescan: () => void,
) {
  const [seen, setSeen] = useState(NOTHING);
  /** It counts the changes of the open key. */
  const [version, setVersion] = useState(0);
  const refresh = (): void => {
    setSeen(NOTHING);
    rescan();
  };
  const listener: Listener = {
    started() {
      refresh();
      setVersion((old) => old + 1);
    },
    changed(events) {
      const flush = events.findLastIndex(({ kind }) => kind === 'flush');
      if (flush >= 0) refresh();
      setSeen((old) => {
        const keys = new Map(old.scope === scope ? old.keys : []);
        for (const { key, kind } of events.slice(flush + 1)) {
          if (keys.size < KEYS_MAX || keys.has(key)) keys.set(key, kind === 'put');
        }
        return { scope: scope ?? '', keys };
      });
      const isHit = flush >= 0 || events.some(({ key }) => key === openKey);
      if (isHit) setVersion((old) => old + 1);
    },
  };
  const isSeen = seen.scope === scope;
  const keys = useMemo(() => {
    if (!isSeen) return scanned.keys;
    // A change does not name its key's type, so new keys wait for the next scan.
    if (scanned.type !== null) return scanned.keys.filter((key) => seen.keys.get(key) !== false);
    const added = [...seen.keys]
      .filter(([key, exists]) => exists && isFound(scanned, key))
      .map(([key]) => key);
    const others = scanned.keys.filter((key) => !seen.keys.has(key));
    return [...others, ...added].sort(orderOf(scanned));
  }, [scanned.keys, seen, isSeen]);
  return { listing: { ...scanned, keys }, version, listener, refresh };
}
