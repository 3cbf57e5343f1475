import { expect, test } from 'vitest';
import { type Held, whyNotDelete } from './guard.ts';

/** Each letter is the history of one master. */
function held(histories: string): Held {
  const marks = new Map(
    [...histories].map((it) => [it, { source: it, history: it, offset: 1, database: 0 }]),
  );
  return { name: 'new:7001', keys: 600, statuses: [{ attempt: 'aof_1', marks }] };
}

test.each([
  ['a source that was flushed on purpose', 'a', 'a', 0, true],
  ['a failover that has lost some keys', 'a', 'b', 300, true],
  ['a restart without most keys', 'a', 'b', 299, false],
  ['a cluster that was formed again', 'a', 'bc', 0, false],
  ['one empty master of three', 'abc', 'abd', 400, false],
  ['a master that has handed over its slots', 'abc', 'ab', 600, true],
  ['an empty source after an interrupted copy', '', 'a', 0, false],
])('a snapshot of %s', (_, followed, histories, keys, mayReplace) => {
  const snapshot = { kind: 'snapshot', source: 'old', keys, histories: [...histories] } as const;
  expect(whyNotDelete(held(followed), snapshot) === null).toBe(mayReplace);
});

test.each([
  ['FLUSHALL', null, /FLUSHALL.* 600 keys/],
  ['FLUSHDB of half of the keys', [0], null],
  ['FLUSHDB of an empty database', [7], null],
  ['a transaction that flushes most keys', [0, 2, 2], /FLUSHDB.* 301 keys/],
])('%s', (_, databases, refusal) => {
  const counts = new Map([300, 299, 1].entries());
  expect(
    whyNotDelete({ ...held('a'), counts }, { kind: 'flush', source: 'old', databases }),
  ).toEqual(refusal && expect.stringMatching(refusal));
});

test('an import is refused only if it would overwrite a newer value', () => {
  const over = (newerKeys: number) => ({ kind: 'import', source: 'old', newerKeys }) as const;
  expect(whyNotDelete(held('a'), over(2))).toMatch(/new:7001 was cut over from old.* 2 keys/);
  expect(whyNotDelete(held('a'), over(0))).toBeNull();
});

test('other keys are deleted only if their importer or a file has them', () => {
  expect(whyNotDelete(held(''), { kind: 'own-attempt', importer: 'aof' })).toBeNull();
  expect(whyNotDelete(held(''), { kind: 'own-attempt', importer: 'x' })).toMatch(/another import/);
  expect(whyNotDelete(held(''), { kind: 'saved', file: 'f', unsavedKeys: 0 })).toBeNull();
  expect(whyNotDelete(held(''), { kind: 'saved', file: 'f', unsavedKeys: 1 })).toMatch(
    /lacks 1 key/,
  );
});
