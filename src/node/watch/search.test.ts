import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Budget } from '../../core/budget/budget.ts';
import { Search, type Searched } from './search.ts';

/** Each position of the history has a list of keys. A watcher follows trails until the end. */
function setUp(history: readonly (readonly number[])[]) {
  const end = history.length;
  const search = new Search<{ key: number; from: number; seen: string[] }>(1);
  const add = (key: number, from: number, seen: string[] = []) => {
    const watcher = { key, from, seen };
    search.add(watcher, { name: Uint8Array.of(key), isPrefix: false }, { from, end });
    return watcher;
  };
  const searched: Searched<ReturnType<typeof add>> = {
    start: 0,
    end,
    watcherCount: 100_000,
    read(place) {
      const key = history[place.position]![place.offset++];
      if (key !== undefined) return { bytes: Uint8Array.of(key), keyAt: 0, keyBytes: 1 };
      Object.assign(place, { position: place.position + 1, offset: 0 });
      return 'none';
    },
    isWanted: () => true,
    release({ key, from, seen }, trail) {
      expect(trail.size).toBeLessThanOrEqual(16);
      let at = trail.skip(from);
      for (; at < end && at <= trail.end.position; at = trail.skip(at + 1)) {
        const keys = history[at]!;
        for (let offset = 0; offset < keys.length && trail.skip(at, offset) === at; offset++) {
          offset = trail.skipWithin(at, offset);
          if (keys[offset] === key) seen.push(`${at}.${offset}`);
        }
      }
      if (at < end) add(key, at, seen);
    },
  };
  return { search, add, step: () => search.step(searched, new Budget(4000)) };
}

test('trails lead each watcher to all its changes, while others come and go', async () => {
  const histories = fc.array(fc.array(fc.nat(3)), { minLength: 40 });
  const arrivals = fc.array(fc.tuple(fc.nat(4), fc.nat(39), fc.boolean()));
  const property = fc.property(histories, arrivals, (history, arrived) => {
    const { search, add, step } = setUp(history);
    const watchers = arrived.map(([key, from, hasTurn]) => {
      const [watcher, other] = [add(key, from), add(key, 39 - from)];
      if (hasTurn) step();
      search.remove(other);
      return watcher;
    });
    while (search.size > 0) step();
    for (const { key, from, seen } of watchers) {
      const wanted = history.flatMap((keys, at) =>
        keys.flatMap((each, offset) => (each === key && at >= from ? [`${at}.${offset}`] : [])),
      );
      expect(seen).toEqual(wanted);
    }
  });
  await fc.assert(property);
});

test('a watcher waits for at most two passes, also while others keep coming', () => {
  const { search, add, step } = setUp(Array(1000).fill([0]));
  add(1, 0);
  step();
  const watcher = add(2, 0);
  while (search.has(watcher)) {
    expect(search.reads).toBeLessThanOrEqual(2000);
    add(3, 0);
    step();
  }
});

test('a watcher that has missed little does not wait for a long pass', () => {
  const { search, add, step } = setUp(Array(1000).fill([0]));
  const far = add(1, 0);
  step();
  const near = add(2, 995);
  step();
  step();
  expect([search.has(far), search.has(near)]).toEqual([true, false]);
});
