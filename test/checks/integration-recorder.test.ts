import { describe, expect, test } from 'vitest';
import { type ErrorCode, errorRow } from '../../src/base/errors.ts';
import { Ledger } from '../system/integration/ledger.ts';
import { Recorder } from '../system/integration/recorder.ts';
import { getOf, putOf, record } from '../system/integration/requests.ts';

const result = { kind: 'result', seq: 1, revision: 1, staleMs: 0 } as const;
const ok = { ...result, status: 'OK', value: Buffer.alloc(0) } as const;
const value = (text: string) => ({ ...result, status: 'VALUE', value: Buffer.from(text) }) as const;
const refused = (code: ErrorCode, message: string) =>
  ({
    kind: 'failure',
    seq: 1,
    code,
    message,
    outcome: errorRow(code).outcome,
    retryAfterMs: 0,
  }) as const;
const lost = { kind: 'lost', reason: 'a test' } as const;

/** Checks a history: "old" is acknowledged, "new" is written, and a read follows. */
function verdictOf(fate: Parameters<typeof record>[2], seen: string, isRepeated = false): string {
  const recorder = new Recorder(null);
  const write = (text: string) => {
    const { key, call } = putOf('k', text);
    return recorder.call('writer', key, call);
  };
  record(recorder, write('old'), ok);
  record(recorder, write('new'), fate, isRepeated);
  record(recorder, recorder.call('reader', 'k', getOf('k').call), value(seen));
  return recorder.checkHistory(1000).verdict;
}

describe('a recorded history', () => {
  test('with a stale read is not linearizable', () => {
    expect(verdictOf(ok, 'new')).toBe('linearizable');
    expect(verdictOf(ok, 'old')).toBe('not-linearizable');
  });

  test('may show a write of unknown outcome or not', () => {
    expect(verdictOf(lost, 'new')).toBe('linearizable');
    expect(verdictOf(lost, 'old')).toBe('linearizable');
    expect(verdictOf(refused('UNCERTAIN', ''), 'new')).toBe('linearizable');
  });

  test('must not show a refused write, unless it was a retry', () => {
    const refusal = refused('NO_LEADER', '');
    expect(verdictOf(refusal, 'old')).toBe('linearizable');
    expect(verdictOf(refusal, 'new')).toBe('not-linearizable');
    expect(verdictOf(refusal, 'new', true)).toBe('linearizable');
  });
});

test('the ledger reports a missing write only if it was acknowledged', () => {
  const ledger = new Ledger();
  ledger.acknowledged.set('a', '1');
  ledger.uncertain.set('b', '2');
  expect(ledger.complain('a', '1')).toBe(null);
  expect(ledger.complain('a', null)).toContain('is gone');
  expect([ledger.complain('b', null), ledger.complain('b', '2')]).toEqual([null, null]);
  expect(ledger.complain('b', '3')).toContain('holds 3');
});
