import { expect, test } from 'vitest';
import { NEW_ENTRIES_MAX, OTHERS, PERIOD_MS, REFUSALS_MAX, RefusalLog } from './refusal-log.ts';

function start() {
  const log = new RefusalLog();
  const clock = { ms: 0 };
  log.witness = { ...log.witness, wallMs: () => clock.ms };
  const refuse = (user: string, name: string) =>
    log.addDenied({ denial: 'key', command: 'get', name }, user, 1);
  const shown = () => log.entries.map(({ user, object, count }) => `${user} ${object} ${count}`);
  return { clock, refuse, shown };
}

test('equal refusals within a minute share an entry, which becomes the newest', () => {
  const { clock, refuse, shown } = start();
  for (const key of 'aba') refuse('u', key);
  expect(shown()).toEqual(['u b 1', 'u a 2']);
  clock.ms = 60_001;
  refuse('u', 'b');
  expect(shown()).toEqual(['u b 1', 'u a 2', 'u b 1']);
});

test("a flood is counted whole, and leaves other users' entries", () => {
  const { clock, refuse, shown } = start();
  refuse('quiet', 'a');
  for (let n = 0; n < 1000; n++) refuse('loud', `k${n}`);
  expect(shown()).toHaveLength(NEW_ENTRIES_MAX + 2);
  expect([shown()[0], shown().at(-1)]).toEqual(['quiet a 1', `loud ${OTHERS} 980`]);
  clock.ms = PERIOD_MS;
  refuse('loud', 'later');
  expect(shown().at(-1)).toBe('loud later 1');
});

test('the oldest entries make room', () => {
  const { refuse, shown } = start();
  for (let n = 0; n <= REFUSALS_MAX; n++) refuse(`u${n}`, 'k');
  expect([shown().length, shown()[0]]).toEqual([REFUSALS_MAX, 'u1 k 1']);
});
