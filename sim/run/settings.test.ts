import { isDeepStrictEqual } from 'node:util';
import { expect, test } from 'vitest';
import { Streams } from '../world/streams.ts';
import { drawRunConfig } from './config.ts';
import { NO_OVERRIDES } from './run.ts';
import { defaultSettings } from './settings.ts';

const SEEDS = 300;
const drawn = Array.from(
  { length: SEEDS },
  (_, at) => drawRunConfig(new Streams(`${at + 1}`), NO_OVERRIDES).node.settings,
);

test('every seed forms at feature level 8 or 9', () => {
  expect(new Set(drawn.map(({ featureLevel }) => featureLevel))).toEqual(new Set([8, 9]));
});

test('most seeds have the settings of a new cluster', () => {
  const plain = drawn.filter((it) => isDeepStrictEqual(it, defaultSettings(it.groupCount)));
  expect(plain.length).toBeGreaterThan(SEEDS / 2);
});
