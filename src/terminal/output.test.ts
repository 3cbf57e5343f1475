import { expect, test } from 'vitest';
import { exitOnClosedStdout } from './output.ts';

test('commands that run in one process share one listener for a closed stdout', () => {
  exitOnClosedStdout();
  const listeners = process.stdout.listenerCount('error');
  for (let status = 0; status < 20; status++) exitOnClosedStdout(status);
  expect(process.stdout.listenerCount('error')).toBe(listeners);
});
