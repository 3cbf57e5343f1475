import { expect, test } from 'vitest';
import { FairQueue } from './fair-queue.ts';

/** No task starts before the test awaits something, except the very first. */
function newQueue() {
  const queue = new FairQueue<string>();
  const ran: string[] = [];
  const add = (host: string, user: string, id: string) =>
    queue.add({ host, user, id, run: async () => `${ran.push(id)}` });
  void add('first', 'first', 'first');
  return { queue, ran, add };
}

test('addresses take turns, and so do the users of one address', async () => {
  const { ran, add } = newQueue();
  await Promise.all([
    ...['a1', 'a2', 'a3'].map((id) => add('crowd', 'a', id)),
    add('crowd', 'b', 'b1'),
    add('other', 'a', 'other'),
  ]);
  expect(ran).toEqual(['first', 'a3', 'other', 'b1', 'a2', 'a1']);
});

test('a task that several callers wait for runs once, and before newer ones', async () => {
  const { ran, add } = newQueue();
  const ids = ['right', 'right', 'guess 1', 'guess 2'];
  const results = await Promise.all(ids.map((id) => add('host', 'user', id)));
  expect(ran).toEqual(['first', 'right', 'guess 2', 'guess 1']);
  expect(results).toEqual(['2', '2', '4', '3']);
});

test.each([
  { hosts: 1, each: 2100, from: 'host 0', bound: 2048 + 1 },
  { hosts: 5, each: 1650, from: 'elsewhere', bound: 8192 },
])('a flood from $hosts addresses stays bounded, and keeps no newcomer out', async (flood) => {
  const { queue, add } = newQueue();
  const early = add(flood.from, 'another user', 'early');
  const guesses = Array.from({ length: flood.hosts * flood.each }, (_, n) =>
    add(`host ${n % flood.hosts}`, 'user', `guess ${n}`),
  );
  const late = add(flood.from, 'user', 'late');
  expect(queue.length).toBe(flood.bound);
  expect(await guesses[0]).toBeNull();
  expect(await Promise.all([early, late])).not.toContain(null);
  queue.clear();
});
