/** Overwrites in a store that is as large as its log. Sizes are 1/256 of the real ones. */
import { expect, test } from 'vitest';
import { nodeId } from '../../../src/base/units.ts';
import { isSaving } from '../../../src/core/snapshots/state.ts';
import { footprintBytes } from '../../../src/core/wal/state.ts';
import { NODE_DEFAULTS } from '../../../src/node/config.ts';
import type { Client } from '../client.ts';
import { startScenario } from '../directed.ts';
import type { Scenario } from '../scenario.ts';

const SCALE = 256;
const KIB = 1024;
const LOG_BYTES = NODE_DEFAULTS.logDiskBytesMax / SCALE;
const KEYS = 125;
const VALUE = 'v'.repeat(8_000);
const KNOBS = {
  segmentBytes: NODE_DEFAULTS.segmentBytes / SCALE,
  logDiskBytesMax: LOG_BYTES,
  snapshotLogBytes: NODE_DEFAULTS.snapshotLogBytes / SCALE,
  forwardWindowBytes: NODE_DEFAULTS.forwardWindowBytes / SCALE,
  snapshotSliceBytes: 4 * KIB,
  snapshotSizes: {
    ...NODE_DEFAULTS.snapshotSizes,
    writeBytesMax: 16 * KIB,
    bufferBytesMax: 32 * KIB,
    readBytesMax: 64 * KIB,
  },
  requestTimeoutMs: 250,
};

function filledScenario() {
  const scenario = startScenario(3, KNOBS, { clients: 0 });
  const leader: number = scenario.awaitLeader();
  const client = scenario.client(leader);
  for (let key = 0; key < KEYS; key++) client.retry(() => client.put(`k${key}`, VALUE), 'fill');
  scenario.pass(200);
  return { scenario, leader, followers: [1, 2, 3].filter((id) => id !== leader) };
}

/** The log's flushes stay fast, because they sync. At 5 ms a snapshot outlasts a request timeout. */
function slowSnapshots(scenario: Scenario, ids: readonly number[], ms = 5): void {
  const latency = { min: ms * 1_000, spread: 0, max: ms * 1_000 };
  const knobs = { ...scenario.world.config.disk, queueDepth: 8, latency };
  // All disks share one set of knobs.
  for (const id of ids) Object.assign(scenario.world.disk(nodeId(id)).queue, { knobs });
}

/** Each client writes again as soon as it has its reply. Returns the waits in ms, shortest first. */
function overwrite(scenario: Scenario, clients: readonly Client[], isOver: () => boolean) {
  const sentAt = new Map<Client, number>();
  const waits: number[] = [];
  scenario.until(() => {
    for (const client of clients) {
      if (sentAt.has(client) && client.reply === null) continue;
      if (sentAt.has(client)) waits.push((scenario.nowUs() - sentAt.get(client)!) / 1_000);
      client.put(`k${repliesOf(clients).length % KEYS}`, VALUE);
      sentAt.set(client, scenario.nowUs());
    }
    const footprints = [1, 2, 3].map((id) => footprintBytes(scenario.state(id).wal!));
    scenario.check(Math.max(...footprints) <= LOG_BYTES, 'a log exceeds its limit');
    return isOver();
  });
  return waits.sort((left, right) => left - right);
}

const repliesOf = (clients: readonly Client[]) => clients.flatMap(({ replies }) => replies);
const errorsOf = (clients: readonly Client[]) =>
  repliesOf(clients).flatMap(({ code }) => code ?? []);

test.each([
  { slow: 'all nodes', at: 'leader', writers: 3 },
  { slow: 'all nodes', at: 'leader', writers: 16 },
  { slow: 'the leader', at: 'follower', writers: 3 },
  { slow: 'both followers', at: 'leader', writers: 3 },
])(
  'slow snapshots slow writers evenly: on $slow, with $writers writers at the $at',
  ({ slow, at, writers }) => {
    const { scenario, leader, followers } = filledScenario();
    if (slow !== 'the leader') slowSnapshots(scenario, followers);
    if (slow !== 'both followers') slowSnapshots(scenario, [leader]);
    const node = at === 'leader' ? leader : followers[0]!;
    const clients = Array.from({ length: writers }, () => scenario.client(node));
    const waits = overwrite(scenario, clients, () => repliesOf(clients).length >= 1.5 * KEYS);
    expect(errorsOf(clients)).toEqual([]);
    const meanMs = waits.reduce((sum, ms) => sum + ms) / waits.length;
    // A follower learns of a pause after its next write, so its writers wait for two at a time.
    expect(waits.at(-1)).toBeLessThan((at === 'leader' ? 6 : 12) * meanMs);
    scenario.finish();
  },
);

test('slow snapshots on one follower of two slow nobody', () => {
  const { scenario, leader, followers } = filledScenario();
  slowSnapshots(scenario, [followers[0]!]);
  const clients = [scenario.client(leader)];
  let hasReported = false;
  const waits = overwrite(scenario, clients, () => {
    hasReported ||= scenario.state(leader).throttle.reports.received.length > 0;
    return repliesOf(clients).length >= KEYS;
  });
  expect(hasReported).toBe(true);
  expect(waits.at(-1)).toBeLessThan(10);
  scenario.finish();
});

test('writers get OVERLOADED while a snapshot is stuck, and go on afterwards', () => {
  const { scenario, leader } = filledScenario();
  const { files } = scenario.state(leader).groups[0]!;
  const clients = [scenario.client(leader)];
  slowSnapshots(scenario, [leader]);
  overwrite(scenario, clients, () => isSaving(files));
  scenario.pass(50);
  slowSnapshots(scenario, [leader], 1_000);
  scenario.pass(20);
  slowSnapshots(scenario, [leader], 0.1);
  const waits = overwrite(scenario, clients, () => errorsOf(clients).length > 0);
  expect(errorsOf(clients)).toEqual(['OVERLOADED']);
  expect(waits.at(-1)).toBeLessThan(1.1 * KNOBS.requestTimeoutMs);
  scenario.pass(1_000);
  expect(scenario.request((client) => client.put('k0', VALUE)).code).toBeNull();
  scenario.finish();
});
