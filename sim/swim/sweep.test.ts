import { describe, expect, test } from 'vitest';
import { SWIM_DEFAULTS } from '../../src/core/swim/state.ts';
import { detectionPeriods } from './plan.ts';
import { type MeasurementOptions, measureDetector } from './sweep.ts';

const MEASUREMENT: MeasurementOptions = {
  seed: '1',
  members: 5,
  periods: 500,
  lossPermille: 0,
  hasLifeguard: true,
  isOneSlow: false,
  crashes: 0,
};

describe('one member that reads datagrams 0.1 to 30 s late (S22)', () => {
  const falseDeaths = (members: number, hasLifeguard: boolean): number =>
    measureDetector({ ...MEASUREMENT, members, hasLifeguard, isOneSlow: true }).falseDeathsByAll;

  test.each([3, 5, 10])('with %i members, no healthy member is declared dead', (members) => {
    expect(falseDeaths(members, true)).toBe(0);
  });

  test('without Lifeguard healthy members are repeatedly declared dead', () => {
    expect(falseDeaths(3, false)).toBeGreaterThan(5);
    expect(falseDeaths(10, false)).toBeGreaterThan(5);
  });

  test('without Lifeguard there are several times as many suspicions', () => {
    const suspicions = (hasLifeguard: boolean): number =>
      measureDetector({ ...MEASUREMENT, hasLifeguard, isOneSlow: true }).suspicions;
    expect(suspicions(false)).toBeGreaterThan(3 * suspicions(true));
  });
});

describe('loss (S25)', () => {
  test('of 10 % causes suspicions but no false death', () => {
    const measurement = measureDetector({ ...MEASUREMENT, members: 10, lossPermille: 100 });
    expect(measurement.suspicions).toBeGreaterThan(10);
    expect(measurement.falseDeathsByAll).toBe(0);
  });

  test.each([0, 100])('of %i permille still lets members detect a crash in time', (loss) => {
    const members = 10;
    const measurement = measureDetector({
      ...MEASUREMENT,
      members,
      periods: 20,
      lossPermille: loss,
      crashes: 3,
    });
    const knobs = { ...SWIM_DEFAULTS, membersMax: members };
    expect(measurement.detections.length).toBe(3);
    for (const { first, last } of measurement.detections) {
      expect(first).toBeGreaterThanOrEqual(16);
      expect(last).toBeLessThanOrEqual(detectionPeriods({ members, knobs }));
    }
  });
});
