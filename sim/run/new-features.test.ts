import { expect, test } from 'vitest';
import { SINCE } from '../../src/core/capabilities.ts';
import { DEFAULT_SETTINGS } from '../../src/core/settings.ts';
import { Streams } from '../world/streams.ts';
import { drawRunConfig } from './config.ts';
import { usesJson, withNewFeatures } from './new-features.ts';
import { NO_OVERRIDES } from './run.ts';

function hasAllFeatures(seed: number): boolean {
  const streams = new Streams(`${seed}`);
  const config = withNewFeatures(drawRunConfig(streams, NO_OVERRIDES), streams);
  const { featureLevel, quotaBytes } = config.node.settings;
  return (
    usesJson(config, streams) &&
    featureLevel >= SINCE.defaultRedelivery &&
    quotaBytes === DEFAULT_SETTINGS.quotaBytes
  );
}

test.each([
  { first: 1, count: 12 },
  { first: 1_000, count: 32 },
])('one of $count seeds from $first has JSON, room for indexes, and redelivery', (range) => {
  const seeds = Array.from({ length: range.count }, (_, at) => range.first + at);
  expect(seeds.some(hasAllFeatures)).toBe(true);
});
