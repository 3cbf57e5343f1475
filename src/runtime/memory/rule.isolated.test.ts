import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { nodeId } from '../../base/units.ts';
import { DEFAULT_SETTINGS, REQUEST_MEMORY } from '../../core/settings.ts';
import { NODE_DEFAULTS, type NodeConfig } from '../../node/config.ts';
import { fullBytesOf, MEMORY_LIMIT_BYTES_MIN, requestBytesOf, withinMemory } from './rule.ts';

const [MIB, GIB] = [2 ** 20, 2 ** 30];
const CONFIG: NodeConfig = {
  ...NODE_DEFAULTS,
  id: nodeId(1),
  ids: [nodeId(1)],
  addresses: new Map(),
  settings: DEFAULT_SETTINGS,
};

const read = (path: string) => readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8');
const size = (bytes: number) =>
  bytes < GIB ? `${Math.floor(bytes / MIB)} MiB` : `${Number((bytes / GIB).toFixed(1))} GiB`;

test.each([0.5, 1, 2, 4, 16])('the manual has the figures for %d GiB', (gib) => {
  const config = withinMemory(CONFIG, gib * GIB, gib * GIB);
  const { storeMemoryBytesMax, fullMemoryBytes, requestMemoryBytes } = config;
  const cells = [gib * GIB, storeMemoryBytesMax, fullMemoryBytes, requestMemoryBytes];
  expect(read('docs/operate/sizing.md')).toContain(`| ${cells.map(size).join(' | ')} |`);
});

test('at every limit, full stores and a request leave 300 MiB, and more memory holds no less', () => {
  for (let limit = MEMORY_LIMIT_BYTES_MIN; limit < 100 * GIB; limit += 37 * MIB) {
    expect(limit - fullBytesOf(limit) - requestBytesOf(limit)).toBeGreaterThan(300 * MIB);
    expect(fullBytesOf(limit + 37 * MIB)).toBeGreaterThan(fullBytesOf(limit));
  }
});

test('a large machine lowers no limit of clients', () => {
  const config = withinMemory(CONFIG, 8 * GIB, 6 * GIB);
  expect([config.limits, config.settings]).toEqual([CONFIG.limits, CONFIG.settings]);
  expect(config.requestMemoryBytes).toBe(REQUEST_MEMORY.high);
});

test('a small heap lowers the memory of a request, and a lower setting or budget stays', () => {
  expect(withinMemory(CONFIG, 8 * GIB, 256 * MIB).requestMemoryBytes).toBe(256 * MIB);
  const named = { ...DEFAULT_SETTINGS.named, requestMemoryBytes: 64 * MIB };
  const own = { settings: { ...DEFAULT_SETTINGS, named }, storeMemoryBytesMax: MIB };
  expect(withinMemory({ ...CONFIG, ...own }, 8 * GIB, 6 * GIB)).toMatchObject(own);
});
