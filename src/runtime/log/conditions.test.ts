import { expect, test } from 'vitest';
import { ConditionLog } from './conditions.ts';
import { DaemonLog } from './log.ts';

test('a condition that flickers is logged once at its beginning, and once at its end', () => {
  const lines: object[] = [];
  const options = { format: 'json', debug: false, service: '', version: '', node: 1 } as const;
  const log = new ConditionLog(
    DaemonLog.to({ write: (line) => lines.push(JSON.parse(line)) }, options),
  );
  const full = { event: 'writes.refused', reason: 'disk', text: 'full', endText: 'free' };
  for (const [second, mark] of [...'x-x--xx-----'].entries()) {
    log.update(mark === 'x' ? [full] : [], 1000 * second);
  }
  expect(lines).toMatchObject([
    { level: 'warn', reason: 'disk', active: true, msg: 'full' },
    { level: 'info', reason: 'disk', active: false, msg: 'free' },
  ]);
});
