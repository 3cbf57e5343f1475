/** Large writes through a follower. Values, bounds and link speed are 1/128 of the real ones. */
import { expect, test } from 'vitest';
import { PEER_FRAME_BYTES_MAX } from '../../../src/core/protocol/peer-frame.ts';
import { VALUE_BYTES_MAX } from '../../../src/core/types.ts';
import { NODE_DEFAULTS } from '../../../src/node/config.ts';
import type { Client } from '../client.ts';
import { type Knobs, startScenario } from '../directed.ts';
import type { Scenario } from '../scenario.ts';

const SCALE = 128;
const GIGABIT_BYTES_PER_MS = 125_000;
const largeValue = (n: number): string => `${n}`.padEnd(VALUE_BYTES_MAX / SCALE, '.');

function scaledScenario(changes: Knobs = {}): Scenario {
  const knobs = {
    electionTimeoutMs: NODE_DEFAULTS.electionTimeoutMs,
    heartbeatMs: NODE_DEFAULTS.heartbeatMs,
    appendBytesMax: NODE_DEFAULTS.appendBytesMax / SCALE,
    inflightBytesMax: NODE_DEFAULTS.inflightBytesMax / SCALE,
    waitingBytesMax: NODE_DEFAULTS.waitingBytesMax / SCALE,
    forwardWindowBytes: NODE_DEFAULTS.forwardWindowBytes / SCALE,
    ...changes,
  };
  const scenario = startScenario(3, knobs, { clients: 0 });
  scenario.request((client) => client.put('k', 'old'));
  scenario.pass(500);
  const { peers } = scenario.world.config.net;
  peers.frames.capacityBytes = (2 * PEER_FRAME_BYTES_MAX) / SCALE;
  peers.uplinkBytesPerMs = Math.ceil(GIGABIT_BYTES_PER_MS / SCALE);
  return scenario;
}

const errorsOf = (clients: readonly Client[]): string[] =>
  clients.flatMap(({ replies }) => replies.flatMap(({ code }) => code ?? []));

test.each([
  { connections: 1, values: 40 },
  { connections: 2, values: 10 },
])('a follower takes $values largest values on each of $connections connections', (load) => {
  const scenario = scaledScenario();
  const connect = (): Client => scenario.client(scenario.follower());
  const clients = Array.from({ length: load.connections }, connect);
  for (const client of clients) {
    for (let n = 1; n <= load.values; n++) client.put('k', largeValue(n));
  }
  scenario.until(() => clients.every(({ replies }) => replies.length === load.values));
  expect(errorsOf(clients)).toEqual([]);
  clients[0]!.get('k');
  expect(clients[0]!.answer()?.value).toBe(largeValue(load.values));
  scenario.finish();
});

test('values from many connections do not overflow the link to the leader', () => {
  const scenario = scaledScenario();
  const clients = Array.from({ length: 7 }, () => scenario.client(scenario.follower()));
  for (const [n, client] of clients.entries()) {
    client.put('k', largeValue(n));
    scenario.pass(1);
  }
  scenario.until(() => clients.every(({ replies }) => replies.length === 1));
  expect(errorsOf(clients)).toEqual([]);
  expect(scenario.world.faults.of('net-overflow')).toBe(0);
  scenario.finish();
});

test('large writes survive late heartbeats from a leader that stays', () => {
  const scenario = scaledScenario();
  const follower = scenario.follower();
  const client = scenario.client(follower);
  const held = scenario.hold(scenario.leader()!, follower);
  for (let n = 1; n <= 6; n++) client.put('k', largeValue(n));
  const { raft } = scenario.state(follower).groups[0]!;
  scenario.until(() => raft.role === 'pre-candidate');
  scenario.pass(100);
  scenario.release(held);
  expect(client.answer()).not.toBeNull();
  expect(errorsOf([client])).toEqual([]);
  scenario.finish();
});

test('writers at a follower wait while the leader has to shorten its log', () => {
  const snapshotSizes = {
    ...NODE_DEFAULTS.snapshotSizes,
    writeBytesMax: 4096,
    bufferBytesMax: 8192,
  };
  const scenario = scaledScenario({
    snapshotLogBytes: NODE_DEFAULTS.snapshotLogBytes / SCALE,
    snapshotSizes,
    snapshotSliceBytes: 4096,
  });
  const leader = scenario.state(scenario.leader()!);
  // Only the leader runs out of log, and its snapshots take many slow writes.
  const logDiskBytesMax = NODE_DEFAULTS.logDiskBytesMax / SCALE;
  Object.assign(leader.config, { logDiskBytesMax });
  scenario.world.config.net.peers.uplinkBytesPerMs = 0;
  scenario.world.config.net.clients.segmentBytesMax = 16_384;
  const { knobs } = scenario.world.disk(leader.config.id).options;
  knobs.queueDepth = 4;
  knobs.latency = { min: 5_000, spread: 0, max: 5_000 };
  const client = scenario.client(scenario.follower());
  for (let n = 1; n <= 40; n++) client.put(`k${n % 10}`, largeValue(n));
  scenario.until(() => leader.throttle.isOn, { ms: 3_000 });
  expect(client.answer()).not.toBeNull();
  expect(errorsOf([client])).toEqual([]);
  scenario.finish();
});

test('a client is read again when the leader dies behind a full window', () => {
  const scenario = scaledScenario();
  // An entry's limit is not scaled, so a follower that wins may put all ten values into one.
  scenario.world.config.net.peers.frames.capacityBytes = (2 * 10 * VALUE_BYTES_MAX) / SCALE;
  const client = scenario.client(scenario.follower());
  scenario.kill(scenario.leader()!);
  for (let n = 1; n <= 10; n++) client.put('k', largeValue(n));
  scenario.pass(100);
  expect(client.answer()).not.toBeNull();
  scenario.finish();
});

test('a window of one batch stays linearizable while frames are lost', () => {
  const scenario = startScenario(3, { forwardWindowBytes: 1 }, { clients: 6 });
  scenario.awaitLeader();
  scenario.loseFrames(100);
  scenario.until(() => scenario.hasApplied(100));
  scenario.finish();
});
