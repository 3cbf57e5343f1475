/** The address that a follower's redirect names. */
import { expect, test } from 'vitest';
import { asciiBytes, decodeUtf8 } from '../../../src/base/text.ts';
import { nodeId } from '../../../src/base/units.ts';
import { newRequestView, writeRequest } from '../../../src/core/protocol/client.ts';
import { FrameWriter } from '../../../src/core/protocol/frame-writer.ts';
import { ReplyReader } from '../../../src/core/protocol/replies.ts';
import { FLAG, REPLY, REQUEST } from '../../../src/core/protocol/wire.ts';
import { startScenario } from '../directed.ts';
import type { Scenario } from '../scenario.ts';

/** Asks as soon as the node knows a leader. */
function redirectAt(scenario: Scenario, id: number): string {
  scenario.wait(() => scenario.state(id).groups[0]?.raft.leader === scenario.leader());
  const writer = new FrameWriter(7);
  const request = { command: REQUEST.GET, flags: FLAG.REDIRECT, seq: 1, key: asciiBytes('k') };
  writeRequest(writer, { ...newRequestView(), ...request });
  const reader = new ReplyReader();
  const connection = scenario.world.net.connect(nodeId(id), 'redirected', {
    connected: () => connection.send(writer.take()),
    received: (bytes) => reader.receive(bytes),
  });
  scenario.wait(() => reader.count > 0);
  expect(reader.command[0]).toBe(REPLY.REDIRECT);
  return decodeUtf8(reader.value(0));
}

function restart(scenario: Scenario, id: number, advertised: string | null): void {
  scenario.kill(id);
  Object.assign(scenario.cluster.config.node, { advertised });
  scenario.start(id);
}

/** The other nodes keep running, and so keep what they have learned. */
function restartAsLeader(scenario: Scenario, id: number, advertised: string | null): void {
  restart(scenario, id, advertised);
  for (let round = 0; round < 50 && scenario.awaitLeader() !== id; round++) {
    scenario.pass(300);
    const other = scenario.awaitLeader();
    scenario.isolate(other);
    scenario.awaitNewLeader(other);
    scenario.heal();
    scenario.pass(300);
  }
  expect(scenario.leaders()).toEqual([id]);
}

function formedScenario(): Scenario {
  const scenario = startScenario(3, {}, { clients: 0 });
  scenario.awaitLeader();
  scenario.pass(500);
  return scenario;
}

test('redirects follow a name that is added, changed and removed in a formed cluster', () => {
  const scenario = formedScenario();
  const listed = scenario.state(2).config.addresses.get(nodeId(1));
  for (const advertised of ['kv1.example.com:7001', 'new.example.com:7001', null]) {
    restartAsLeader(scenario, 1, advertised);
    for (const id of [2, 3]) expect(redirectAt(scenario, id)).toBe(advertised ?? listed);
  }
  scenario.finish();
});

test('a restarted follower names the advertised address in its first redirect', () => {
  const scenario = formedScenario();
  restartAsLeader(scenario, 1, 'kv1.example.com:7001');
  restart(scenario, 2, 'kv2.example.com:7002');
  expect(redirectAt(scenario, 2)).toBe('kv1.example.com:7001');
  scenario.finish();
});
