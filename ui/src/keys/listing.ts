/**
 * Finds the keys with a prefix or a pattern. Without an index the store has no order, so this scans it
 * page by page and sorts what it found. It stops after a batch, and continues on request.
 */
import { useEffect, useState } from 'preact/hooks';
import type { ErrorBody } from '../../../src/operator/status/types.ts';
import { errorBodyOf } from '../api.ts';
import { matches } from './names.ts';
import { readNames, scan } from './store.ts';

const BATCH_KEYS = 2000;
const BATCH_CHARACTERS = 2_000_000;
/** Beyond this the user must choose a longer prefix. */
export const KEYS_MAX = 50_000;
const VISITS_MIN = 500;
const VISITS_MAX = 16_000;
/** Waits for the next keystroke. */
const TYPING_MS = 150;

export interface Search {
  readonly db: number;
  readonly prefix: string;
  /** Null: every key with the prefix. */
  readonly pattern: string | null;
  /** Null: keys of every type. */
  readonly type: string | null;
}

export const isFound = ({ prefix, pattern }: Search, key: string): boolean =>
  key.startsWith(prefix) && (pattern === null || matches(pattern, key));

export interface Listing extends Search {
  readonly keys: readonly string[];
  /** A scan's cursor, or the last key from an index. Null: these are all. */
  readonly cursor: string | null;
  /** The number of all keys with the prefix. Null: they do not come from an index. */
  readonly indexed: number | null;
  readonly visited: number;
  readonly isBusy: boolean;
  readonly error: ErrorBody | null;
}

const started = (search: Search): Listing => ({
  ...search,
  keys: [],
  cursor: '0',
  indexed: null,
  visited: 0,
  isBusy: true,
  error: null,
});

/** Numbers sort by value: `user:9` comes before `user:10`. */
const { compare } = new Intl.Collator('en', { numeric: true });

/** `unescape` gives one character for each byte. */
function byBytes(left: string, right: string): number {
  const [a, b] = [unescape(left), unescape(right)];
  return a < b ? -1 : Number(a > b);
}

export const orderOf = ({ indexed }: Listing) => (indexed === null ? compare : byBytes);

/** Null: no index has the keys. */
async function fromIndex(from: Listing): Promise<Listing | null> {
  const after = from.indexed === null ? null : from.cursor;
  const page = await readNames(from, after, BATCH_KEYS);
  if (page === null) return null;
  const names = page.keys.map(({ key }) => key);
  // The page's own changes may have added later keys.
  const before = after === null ? [] : from.keys.filter((key) => byBytes(key, after) <= 0);
  const cursor = page.more ? names.at(-1)! : null;
  const indexed = before.length + page.count!;
  return { ...from, keys: [...before, ...names], cursor, indexed, isBusy: false };
}

async function* batch(from: Listing): AsyncGenerator<Listing> {
  let listing = from;
  let visits = VISITS_MIN;
  let characters = 0;
  try {
    const isPlain = from.pattern === null && from.type === null;
    const ordered = from.visited === 0 && isPlain ? await fromIndex(from) : null;
    if (ordered !== null) return yield ordered;
    while (listing.isBusy && listing.cursor !== null) {
      const page = await scan(listing, listing.cursor, visits);
      const keys =
        page.keys.length === 0
          ? listing.keys
          : [...new Set([...listing.keys, ...page.keys])].sort(compare);
      characters += page.keys.join('').length;
      const hasRoom = keys.length < from.keys.length + BATCH_KEYS && characters < BATCH_CHARACTERS;
      const isBusy = hasRoom && page.cursor !== null;
      listing = {
        ...listing,
        keys,
        cursor: page.cursor,
        visited: listing.visited + visits,
        isBusy,
      };
      if (page.keys.length < VISITS_MIN / 2) visits = Math.min(2 * visits, VISITS_MAX);
      yield listing;
    }
  } catch (error) {
    yield { ...listing, isBusy: false, error: errorBodyOf(error) };
  }
}

export function useListing(search: Search) {
  const { db, prefix, pattern, type } = search;
  const [listing, setListing] = useState(started(search));
  /** A new value starts a batch. */
  const [order, setOrder] = useState({ isRestart: true });
  useEffect(() => {
    const isSame =
      db === listing.db &&
      prefix === listing.prefix &&
      pattern === listing.pattern &&
      type === listing.type;
    const from =
      order.isRestart || !isSame ? started(search) : { ...listing, isBusy: true, error: null };
    let isWanted = true;
    setListing(from);
    const timer = setTimeout(async () => {
      for await (const next of batch(from)) {
        if (!isWanted) return;
        setListing(next);
      }
    }, TYPING_MS);
    return () => {
      isWanted = false;
      clearTimeout(timer);
    };
  }, [db, prefix, pattern, type, order]);
  /** Records the page's own change. Only a new key under a filter by type needs a new scan. */
  const note = (key: string, exists: boolean): void => {
    if (type !== null && exists && !listing.keys.includes(key)) {
      setOrder({ isRestart: true });
      return;
    }
    setListing((old) => {
      if (old.db !== db) return old;
      const others = old.keys.filter((each) => each !== key);
      const order = orderOf(old);
      return {
        ...old,
        keys: exists && isFound(old, key) ? [...others, key].sort(order) : others,
      };
    });
  };
  return {
    listing,
    note,
    more: () => setOrder({ isRestart: false }),
    refresh: () => setOrder({ isRestart: true }),
  };
}
