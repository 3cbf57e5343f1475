/** Large writes through a follower. Values, bounds and link speed are 1/128 of the real ones. */
import { expect, test } from 'vitest';
import { PEER_FRAME_BYTES_MAX } from '../../src/core/protocol/peer-frame.ts';
import { VALUE_BYTES_MAX } from '../../src/core/types.ts';
import { NODE_DEFAULTS } from '../../src/node/config.ts';
import type { NodeKnobs } from '../run/config.ts';
import { DirectClient, insist } from './direct-client.ts';
import { Scene } from './scene.ts';

const SCALE = 128;
const GIGABIT_BYTES_PER_MS = 125_000;
const largeValue = (n: number): string => `${n}`.padEnd(VALUE_BYTES_MAX / SCALE, '.');

function scaledScene(changes: Partial<NodeKnobs> = {}): Scene {
  const knobs = {
    electionTimeoutMs: NODE_DEFAULTS.electionTimeoutMs,
    heartbeatMs: NODE_DEFAULTS.heartbeatMs,
    appendBytesMax: NODE_DEFAULTS.appendBytesMax / SCALE,
    inflightBytesMax: NODE_DEFAULTS.inflightBytesMax / SCALE,
    waitingBytesMax: NODE_DEFAULTS.waitingBytesMax / SCALE,
    forwardWindowBytes: NODE_DEFAULTS.forwardWindowBytes / SCALE,
    ...changes,
  };
  const scene = new Scene(3, knobs, { clients: 0 });
  insist(scene, (client) => client.put('k', 'old'));
  scene.pass(500);
  const { peers } = scene.cluster.world.config.net;
  peers.frames.capacityBytes = (2 * PEER_FRAME_BYTES_MAX) / SCALE;
  peers.uplinkBytesPerMs = Math.ceil(GIGABIT_BYTES_PER_MS / SCALE);
  return scene;
}

const errorsOf = (clients: readonly DirectClient[]): string[] =>
  clients.flatMap(({ told }) => told.flatMap(({ code }) => code ?? []));

test.each([
  { connections: 1, values: 40 },
  { connections: 2, values: 10 },
])('a follower takes $values largest values on each of $connections connections', (load) => {
  const scene = scaledScene();
  const connect = (): DirectClient => new DirectClient(scene, scene.follower());
  const clients = Array.from({ length: load.connections }, connect);
  for (const client of clients) {
    for (let n = 1; n <= load.values; n++) client.put('k', largeValue(n));
  }
  expect(scene.until(() => clients.every(({ told }) => told.length === load.values))).toBe(true);
  expect(errorsOf(clients)).toEqual([]);
  clients[0]!.get('k');
  expect(clients[0]!.answer()?.value).toBe(largeValue(load.values));
  expect(scene.outcome()).toBe('well');
});

test('values from many connections do not overflow the link to the leader', () => {
  const scene = scaledScene();
  const clients = Array.from({ length: 7 }, () => new DirectClient(scene, scene.follower()));
  for (const [n, client] of clients.entries()) {
    client.put('k', largeValue(n));
    scene.pass(1);
  }
  expect(scene.until(() => clients.every(({ told }) => told.length === 1))).toBe(true);
  expect(errorsOf(clients)).toEqual([]);
  expect(scene.cluster.world.faults.of('net-overflow')).toBe(0);
  expect(scene.outcome()).toBe('well');
});

test('large writes survive late heartbeats from a leader that stays', () => {
  const scene = scaledScene();
  const follower = scene.follower();
  const client = new DirectClient(scene, follower);
  const held = scene.hold(scene.leader()!, follower);
  for (let n = 1; n <= 6; n++) client.put('k', largeValue(n));
  const { raft } = scene.state(follower).groups[0]!;
  expect(scene.until(() => raft.role === 'pre-candidate')).toBe(true);
  scene.pass(100);
  scene.release(held);
  expect(client.answer()).not.toBeNull();
  expect(errorsOf([client])).toEqual([]);
  expect(scene.outcome()).toBe('well');
});

test('writers at a follower wait while the leader has to shorten its log', () => {
  const snapshotSizes = {
    ...NODE_DEFAULTS.snapshotSizes,
    writeBytesMax: 4096,
    bufferBytesMax: 8192,
  };
  const scene = scaledScene({
    snapshotLogBytes: NODE_DEFAULTS.snapshotLogBytes / SCALE,
    snapshotSizes,
    snapshotSliceBytes: 4096,
  });
  const leader = scene.state(scene.leader()!);
  // Only the leader runs out of log, and its snapshots take many slow writes.
  const logDiskBytesMax = NODE_DEFAULTS.logDiskBytesMax / SCALE;
  Object.assign(leader.config, { logDiskBytesMax });
  scene.cluster.world.config.net.peers.uplinkBytesPerMs = 0;
  scene.cluster.world.config.net.clients.segmentBytesMax = 16_384;
  const { knobs } = scene.cluster.world.disk(leader.config.id).options;
  knobs.lanes = 4;
  knobs.latency = { min: 5_000, spread: 0, max: 5_000 };
  const client = new DirectClient(scene, scene.follower());
  for (let n = 1; n <= 40; n++) client.put(`k${n % 10}`, largeValue(n));
  expect(scene.until(() => leader.slowSince !== null, 3_000)).toBe(true);
  expect(client.answer()).not.toBeNull();
  expect(errorsOf([client])).toEqual([]);
  expect(scene.outcome()).toBe('well');
});

test('a client is read again when the leader dies behind a full window', () => {
  const scene = scaledScene();
  const client = new DirectClient(scene, scene.follower());
  scene.kill(scene.leader()!);
  for (let n = 1; n <= 10; n++) client.put('k', largeValue(n));
  scene.pass(100);
  expect(client.answer()).not.toBeNull();
  expect(scene.outcome()).toBe('well');
});

test('a window of one batch stays linearizable while frames are lost', () => {
  const scene = new Scene(3, { forwardWindowBytes: 1 }, { clients: 6 });
  scene.awaitLeader();
  scene.lose(100);
  expect(scene.until(() => scene.hasWorked(100))).toBe(true);
  expect(scene.outcome()).toBe('well');
});
