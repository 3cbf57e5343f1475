import { expect, test } from 'vitest';
import { BurstChecker, type Outcome } from './burst-checker.ts';

/** Two writes with a read between them, which shows `shown`. */
function check(shown: string | null, options: { isStale?: boolean; first?: Outcome } = {}) {
  const { isStale = false, first = 'done' } = options;
  const burst = new BurstChecker();
  burst.write('k', 'before').outcome = first;
  burst.read('k', isStale).shown = shown;
  burst.write('k', 'behind').outcome = 'done';
  return () => burst.check();
}

test('a read shows what was written before it', () => {
  expect(check('before')).not.toThrow();
  expect(check(null)).toThrow('shows null');
  expect(check('before', { first: 'open' })).not.toThrow();
  expect(check(null, { first: 'open' })).not.toThrow();
  expect(check('before', { first: 'refused' })).toThrow('shows before');
});

test('only a stale read may show a later write', () => {
  expect(check('behind')).toThrow('shows behind');
  expect(check('behind', { isStale: true })).not.toThrow();
});
