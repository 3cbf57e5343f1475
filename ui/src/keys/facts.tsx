/** The type, size and TTL of the keys that the list shows. */
import { useEffect, useState } from 'preact/hooks';
import type { KeyFacts } from '../../../src/operator/collections/types.ts';
import { compact, duration, NONE, size } from '../format.ts';
import { kindOf, sizeText } from './collections/kinds.ts';
import { describe } from './store.ts';

/** A request may have 1 MiB, and a key 192 KiB as text. */
const REQUEST_CHARACTERS = 500_000;
/** A search changes the first rows many times. */
const SETTLE_MS = 100;

type Known = ReadonlyMap<string, KeyFacts | null>;

async function describeAll(db: number, keys: readonly string[]): Promise<Known> {
  const known = new Map<string, KeyFacts | null>();
  for (let from = 0, to = 0; from < keys.length; from = to) {
    for (let length = 0; to < keys.length && length < REQUEST_CHARACTERS; to++) {
      length += keys[to]!.length;
    }
    const facts = await describe(db, keys.slice(from, to));
    for (const [at, each] of facts.entries()) known.set(keys[from + at]!, each);
  }
  return known;
}

/** It asks again when `keys` is a new array. Null: the key is gone. */
export function useFacts(db: number, keys: readonly string[]): Known {
  const [known, setKnown] = useState<Known>(new Map());
  useEffect(() => {
    let isWanted = true;
    const show = (next: Known) => isWanted && setKnown(next);
    // The names are useful without them, and opening a key shows the error.
    const ask = () => describeAll(db, keys).then(show, () => show(new Map()));
    const timer = setTimeout(ask, SETTLE_MS);
    return () => {
      isWanted = false;
      clearTimeout(timer);
    };
  }, [db, keys]);
  return known;
}

export function Facts({ facts }: { facts: KeyFacts | null | undefined }) {
  if (!facts) return <div class="key-facts">{facts === null && <small>gone</small>}</div>;
  const { type, ttlMs } = facts;
  const left = ttlMs === null ? null : duration(ttlMs);
  return (
    <div class="key-facts">
      <small class={`type ${kindOf(type).colour}`} title={kindOf(type).title}>
        {type === 'ReJSON-RL' ? 'json' : type === 'MBbloom--' ? 'bloom' : type}
      </small>
      <small title={sizeText(facts) + (type === 'ReJSON-RL' ? ' of the quota' : '')}>
        {kindOf(type).one === 'byte' ? size(facts.size) : compact(facts.size)}
      </small>
      <small title={left === null ? 'Never expires' : `Expires in ${left}`}>
        {left?.split(' ', 2).join(' ') ?? NONE}
      </small>
    </div>
  );
}
