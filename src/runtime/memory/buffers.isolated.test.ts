import { expect, test } from 'vitest';
import { BufferScavenger, SCAVENGE_BYTES } from './buffers.ts';

const ROOMY = { isTight: () => false, collect() {}, trim() {} };

/** Returns the positions of the readings after which it has asked for a scavenge. */
function scavengesAt(readings: readonly number[]): number[] {
  const found: number[] = [];
  let at = 0;
  const scavenger = new BufferScavenger({
    ...ROOMY,
    bytes: () => readings[at]! * SCAVENGE_BYTES,
    scavenge: () => found.push(at),
  });
  for (; at < readings.length; at++) scavenger.check(at);
  return found;
}

test('the data that a node has at its start causes no scavenge', () => {
  expect(scavengesAt([50, 50.5, 50.9])).toEqual([]);
});

test('growth counts from the lowest reading since the last scavenge', () => {
  expect(scavengesAt([5, 6, 6, 5, 5.5, 6, 2, 3])).toEqual([1, 5, 7]);
});

test('buffers that stay alive cause one scavenge, and not one in each turn', () => {
  expect(scavengesAt([0, 3, 3, 3.5, 3])).toEqual([1]);
});

test('readings become rarer while buffers do not grow, and frequent again when they do', () => {
  let bytes = 0;
  const scavenger = new BufferScavenger({ ...ROOMY, bytes: () => bytes, scavenge: () => {} });
  const waits = [0, 0, 0, 0, 0.5].map((reading) => {
    bytes = reading * SCAVENGE_BYTES;
    scavenger.check(0);
    return scavenger.checkAt;
  });
  expect(waits).toEqual([8, 16, 32, 32, 4]);
});

test('near its limit, a node collects the buffers that scavenges have left, and then trims', () => {
  const calls: string[] = [];
  const readings = [0, 1, 2, 2, 0.5, 1, 1.5];
  let at = 0;
  const scavenger = new BufferScavenger({
    bytes: () => readings[at]! * SCAVENGE_BYTES,
    isTight: () => at > 2,
    scavenge: () => calls.push(`scavenge ${at}`),
    collect: () => calls.push(`collect ${at}`),
    trim: () => calls.push(`trim ${at}`),
  });
  for (; at < readings.length; at++) scavenger.check(at);
  expect(calls).toEqual(['scavenge 1', 'scavenge 2', 'collect 3', 'trim 4', 'collect 6']);
});
