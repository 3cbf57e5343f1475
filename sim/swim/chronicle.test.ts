import { expect, test } from 'vitest';
import { SwimChronicle } from './chronicle.ts';
import { DEFAULT_SWIM_OPTIONS, runSwimWorld } from './world.ts';

test('the chronicle describes a run without changing it', () => {
  const chronicle = new SwimChronicle();
  const options = { ...DEFAULT_SWIM_OPTIONS, members: 3 };
  const logged = runSwimWorld('2', { ...options, chronicle });
  expect(logged.digest).toBe(runSwimWorld('2', options).digest);
  const text = chronicle.happenings.map(({ node, what }) => `${node} ${what}`).join('\n');
  expect(text).toMatch(/^1 starts at /);
  expect(text).toContain('0 the chaos is over');
  expect(text).toMatch(
    /\n0 (\d) crashes, and the others must detect it\n(.*\n)*[^0] marks \1 dead/,
  );
  expect(text).toMatch(/\n\d leaves, at incarnation/);
});

test('the chronicle omits faults of single datagrams', () => {
  const chronicle = new SwimChronicle();
  for (const kind of ['loss', 'crash'])
    chronicle.fault({ timeUs: 7_000, kind, node: 2, detail: '' });
  expect(chronicle.happenings).toEqual([{ timeMs: 7, node: 2, what: 'crashes', target: 0 }]);
});
