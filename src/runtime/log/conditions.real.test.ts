import { expect, test } from 'vitest';
import { TestLog } from '../testing/tls.ts';
import { ConditionLog } from './conditions.ts';

test('a condition that flickers is logged once at its beginning, and once at its end', () => {
  const { lines, log: daemonLog } = new TestLog();
  const log = new ConditionLog(daemonLog);
  const full = { event: 'writes.refused', reason: 'disk', text: 'full', endText: 'free' };
  for (const [second, mark] of [...'x-x--xx-----'].entries()) {
    log.update(mark === 'x' ? [full] : [], 1000 * second);
  }
  expect(lines).toMatchObject([
    { level: 'warn', reason: 'disk', active: true, msg: 'full' },
    { level: 'info', reason: 'disk', active: false, msg: 'free' },
  ]);
});
