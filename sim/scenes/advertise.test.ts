/** The address that a follower's redirect names. */
import { expect, test } from 'vitest';
import { asciiBytes, decodeUtf8 } from '../../src/base/text.ts';
import { nodeId } from '../../src/base/units.ts';
import { newRequestView, writeRequest } from '../../src/core/protocol/client.ts';
import { FrameWriter } from '../../src/core/protocol/frame-writer.ts';
import { ReplyReader } from '../../src/core/protocol/replies.ts';
import { FLAG, REPLY, REQUEST } from '../../src/core/protocol/wire.ts';
import { Scene } from './scene.ts';

/** Asks as soon as the node knows a leader. */
function redirectAt(scene: Scene, id: number): string {
  scene.until(() => scene.state(id).groups[0]?.raft.leader === scene.leader());
  const writer = new FrameWriter(7);
  const request = { command: REQUEST.GET, flags: FLAG.REDIRECT, seq: 1, key: asciiBytes('k') };
  writeRequest(writer, { ...newRequestView(), ...request });
  const reader = new ReplyReader();
  const connection = scene.cluster.world.net.connect(nodeId(id), 'redirected', {
    connected: () => connection.send(writer.take()),
    received: (bytes) => reader.receive(bytes),
    closed: () => undefined,
  });
  scene.until(() => reader.count > 0);
  expect(reader.command[0]).toBe(REPLY.REDIRECT);
  return decodeUtf8(reader.value(0));
}

function restart(scene: Scene, id: number, advertised: string | null): void {
  scene.kill(id);
  Object.assign(scene.cluster.config.node, { advertised });
  scene.start(id);
}

/** The other nodes keep running, and so keep what they have learned. */
function restartAsLeader(scene: Scene, id: number, advertised: string | null): void {
  restart(scene, id, advertised);
  for (let round = 0; round < 50 && scene.awaitLeader() !== id; round++) {
    scene.pass(300);
    const other = scene.awaitLeader();
    scene.isolate(other);
    scene.awaitHeir(other);
    scene.heal();
    scene.pass(300);
  }
  expect(scene.leaders()).toEqual([id]);
}

function formedScene(): Scene {
  const scene = new Scene(3, {}, { clients: 0 });
  scene.awaitLeader();
  scene.pass(500);
  return scene;
}

test('redirects follow a name that is added, changed and removed in a formed cluster', () => {
  const scene = formedScene();
  const listed = scene.state(2).config.addresses.get(nodeId(1));
  for (const advertised of ['kv1.example.com:7001', 'new.example.com:7001', null]) {
    restartAsLeader(scene, 1, advertised);
    for (const id of [2, 3]) expect(redirectAt(scene, id)).toBe(advertised ?? listed);
  }
  expect(scene.outcome()).toBe('well');
});

test('a restarted follower names the advertised address in its first redirect', () => {
  const scene = formedScene();
  restartAsLeader(scene, 1, 'kv1.example.com:7001');
  restart(scene, 2, 'kv2.example.com:7002');
  expect(redirectAt(scene, 2)).toBe('kv1.example.com:7001');
  expect(scene.outcome()).toBe('well');
});
