import { isMainThread } from 'node:worker_threads';
import { expect, test } from 'vitest';

// vitest.config.ts has the reason.
test('tests with sockets do not share their process with one that runs at the same time', () => {
  expect(isMainThread).toBe(true);
});
