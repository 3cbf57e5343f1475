import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { InFlight } from './in-flight.ts';

test('it holds what a Map holds, in the same order', async () => {
  await fc.assert(
    fc.property(fc.array(fc.option(fc.nat(20)), { maxLength: 60 }), (steps) => {
      const running = new InFlight<string>();
      const model = new Map<number, string>();
      let next = 0;
      for (const ended of steps) {
        if (ended === null || ended >= next) {
          running.add(next, `value ${next}`);
          model.set(next, `value ${next++}`);
        } else {
          expect(running.take(ended)).toBe(model.get(ended) ?? null);
          model.delete(ended);
        }
        expect(running.size).toBe(model.size);
        expect(running.tickets()).toEqual([...model.keys()]);
        expect(running.values()).toEqual([...model.values()]);
      }
    }),
  );
});
