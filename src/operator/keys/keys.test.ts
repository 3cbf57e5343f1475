import { expect, test } from 'vitest';
import { ApexError } from '../../../clients/js/apex_kv.mjs';
import type { LocalConnectors } from '../http/connectors.ts';
import { Keys } from './keys.ts';

test('only a change without an answer may have been applied', async () => {
  const silence = Object.assign(Object.create(ApexError.prototype), {
    code: 'UNCERTAIN',
    detail: 'no answer; the command may or may not have been applied',
  });
  const keys = new Keys({} as LocalConnectors);
  const answerTo = (isRead: boolean) => keys.guarded(() => Promise.reject(silence), isRead);
  const [read, change] = [await answerTo(true), await answerTo(false)];
  expect([read.status, change.status]).toEqual([503, 504]);
  expect(read.body).not.toContain('applied');
});
