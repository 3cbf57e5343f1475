import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { QUEUE_TYPES } from '../parts.ts';
import type { ReadRecord } from './records.ts';
import { Rounds } from './rounds.ts';

const keys = fc.record({
  name: fc.constantFrom('a', 'b', 'c'),
  type: fc.constantFrom('hash', ...QUEUE_TYPES),
  ends: fc.constantFrom(['last'], ['more', 'last'], ['more', 'gone']),
});

async function* each(records: readonly ReadRecord[]) {
  for (let at = 0; at < records.length; at += 3) yield records.slice(at, at + 3);
}

/** By name: the line of the key that an import leaves. */
const winnersOf = (records: readonly ReadRecord[]) =>
  new Map(records.filter(({ end }) => end === 'last').map(({ key, line }) => [`${key}`, line]));

test('queues are written last, and of equal keys the last still wins', async () => {
  const property = fc.asyncProperty(fc.array(keys), async (file) => {
    const records = file.flatMap(({ name, type, ends }, line) =>
      ends.map((end) => ({ line, db: 0, key: Buffer.from(name), part: { type }, end })),
    ) as unknown as ReadRecord[];
    const rounds = new Rounds();
    for (const record of records) rounds.add(record);
    const written: ReadRecord[] = [];
    for (const round of rounds.all)
      for await (const page of rounds.select(round, each(records))) written.push(...page);
    const order = written.map(({ part }) => QUEUE_TYPES.indexOf(part.type));
    expect(order).toEqual(order.toSorted());
    expect(winnersOf(written)).toEqual(winnersOf(records));
  });
  await fc.assert(property);
});
