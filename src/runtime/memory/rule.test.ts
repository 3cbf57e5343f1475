import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { DEFAULT_SETTINGS } from '../../core/settings.ts';
import type { LogLine } from '../log/log.ts';
import { HEAP_BYTES_MIN } from './heap.ts';
import { defaultQuotaBytes, MemoryCheck } from './limit.ts';
import {
  capacityBytes,
  LARGEST_REQUEST_BYTES,
  neededMemoryBytes,
  OVERHEAD_BYTES,
  QUOTA_FACTOR,
  safeMemoryBytes,
} from './rule.ts';

const [MIB, GIB] = [2 ** 20, 2 ** 30];
const [NEEDED, SAFE] = [
  neededMemoryBytes(defaultQuotaBytes()),
  safeMemoryBytes(defaultQuotaBytes()),
];
const RULE = `${QUOTA_FACTOR} × the quota + ${OVERHEAD_BYTES / MIB} MiB`;

const read = (path: string) => readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8');
const size = (bytes: number) => (bytes % (GIB / 4) ? `${bytes / MIB} MiB` : `${bytes / GIB} GiB`);
const cells = (gib: number) =>
  `| ${size(neededMemoryBytes(gib * GIB))} | ${size(safeMemoryBytes(gib * GIB))} |`;

test.each([
  ['README.md', [RULE, size(LARGEST_REQUEST_BYTES)]],
  ['docs/operate/sizing.md', [RULE, size(LARGEST_REQUEST_BYTES), ...[0.25, 1, 4, 16].map(cells)]],
  ['docs/concepts/groups.md', [12, 6, 3].map((groups) => `| ${groups} ${cells(groups)}`)],
  ['docs/operate/kubernetes.md', [`${size(NEEDED)} free`, `up to ${size(SAFE)}`]],
  [
    'deploy/kubernetes/apex-kv.yaml',
    [`requests: { cpu: "1", memory: ${NEEDED / MIB}Mi }`, `limits: { memory: ${SAFE / MIB}Mi }`],
  ],
])('%s has the figures of the rule', (path, texts) => {
  expect(texts.filter((text) => !read(path).includes(text))).toEqual([]);
});

test('with room for the largest request, even the smallest node gets the heap for it', () => {
  const percent = Number(/--max-old-space-size-percentage=(\d+)/.exec(read('bin/kv'))![1]);
  expect((safeMemoryBytes(0) * percent) / 100).toBeGreaterThanOrEqual(HEAP_BYTES_MIN);
});

test('placement gives a node as much data as the rule allows', () => {
  expect([NEEDED, NEEDED - 1, MIB].map(capacityBytes)).toEqual([GIB, GIB - MIB, 1]);
});

test.each([
  [NEEDED - 1, 1, ['node.memory-limit'], 1],
  [NEEDED, 1, ['node.request-memory'], 0],
  [SAFE - 1, 1, ['node.request-memory'], 0],
  [SAFE, 1, [], 0],
  [SAFE, 2, ['node.request-memory'], 0],
  [SAFE, 3, ['node.memory-limit'], 1],
])('a node with %d bytes and %d groups logs %j once', (limitBytes, groups, expected, warnings) => {
  const events: string[] = [];
  const write = ({ event }: LogLine) => void events.push(event);
  const check = new MemoryCheck({ info: write, warn: write }, limitBytes);
  check.check({ ...DEFAULT_SETTINGS }, groups);
  check.check({ ...DEFAULT_SETTINGS }, groups);
  expect([events, check.warnings.length]).toEqual([expected, warnings]);
});
