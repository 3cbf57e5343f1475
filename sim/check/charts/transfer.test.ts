import { describe, expect, test } from 'vitest';
import type { IncomingSnapshot } from '../../../src/core/snapshots/work.ts';
import { arrowsOf } from './arrows.ts';
import { checkTransferStep, type TransferState, transferAt, transferChart } from './transfer.ts';

const receiving = (phase: IncomingSnapshot['phase']): IncomingSnapshot =>
  ({ phase }) as IncomingSnapshot;
const FIRST = receiving('arriving');
const SECOND = receiving('arriving');
const LANDED = receiving('landed');

const step = (
  [from, before]: readonly [TransferState, IncomingSnapshot | null],
  [to, after]: readonly [TransferState, IncomingSnapshot | null],
) => {
  return () =>
    checkTransferStep({ state: from, receiving: before }, { state: to, receiving: after });
};

describe('a snapshot that comes from a leader', () => {
  test('is received, verified and loaded', () => {
    expect(step(['idle', null], ['arriving', FIRST])).not.toThrow();
    expect(step(['arriving', FIRST], ['landed', FIRST])).not.toThrow();
    expect(step(['landed', LANDED], ['loading', LANDED])).not.toThrow();
    expect(step(['loading', LANDED], ['idle', null])).not.toThrow();
  });

  test('may be verified and loaded in one turn', () => {
    expect(step(['arriving', LANDED], ['loading', LANDED])).not.toThrow();
  });

  test('is never loaded before it is verified', () => {
    expect(step(['arriving', FIRST], ['loading', FIRST])).toThrow('unverified');
    expect(step(['idle', null], ['loading', SECOND])).toThrow('unverified');
    expect(step(['idle', null], ['loading', LANDED])).toThrow('never arrived');
  });

  test('is not verified in the turn in which it starts', () => {
    expect(step(['idle', null], ['landed', FIRST])).toThrow('never arrived');
    expect(step(['arriving', FIRST], ['landed', SECOND])).toThrow('never arrived');
  });

  test('never goes back, but another one may begin', () => {
    expect(step(['landed', FIRST], ['arriving', FIRST])).toThrow('illegal');
    expect(step(['landed', FIRST], ['arriving', SECOND])).not.toThrow();
    expect(step(['arriving', FIRST], ['idle', null])).not.toThrow();
  });
});

test('maps a group to a state of the chart', () => {
  const seen = (phase: IncomingSnapshot['phase'] | null, isLoading: boolean): TransferState => {
    const files = { receiving: phase === null ? null : receiving(phase) } as never;
    const install = { incoming: isLoading ? {} : null } as never;
    return transferAt({ files, install }).state;
  };
  expect(seen(null, false)).toBe('idle');
  expect(seen('arriving', false)).toBe('arriving');
  expect(seen('landed', false)).toBe('landed');
  expect(seen('landed', true)).toBe('loading');
});

test('every state of the chart can be left and reached', () => {
  const arrows = arrowsOf(transferChart);
  for (const state of ['idle', 'arriving', 'landed', 'loading']) {
    expect(arrows.some(({ source }) => source === state)).toBe(true);
    expect(arrows.some(({ target }) => target === state)).toBe(true);
  }
});
