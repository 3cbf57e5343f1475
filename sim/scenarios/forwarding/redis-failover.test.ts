/** A follower finds the outcome of its Redis clients' writes in the log when the leader fails. */
import { expect, test } from 'vitest';
import { getU32 } from '../../../src/base/bytes.ts';
import { CHANNEL, PEER_HEADER_BYTES } from '../../../src/core/protocol/peer-frame.ts';
import { type Knobs, startSettled } from '../directed.ts';
import { bulk, ScriptedRedisClient } from '../redis-client.ts';

const error = (start: string): unknown => expect.stringMatching(new RegExp(`^-${start}`));

function start(knobs: Knobs = {}) {
  const scenario = startSettled(3, knobs);
  const leader = scenario.awaitLeader();
  const near = scenario.others(leader)[0]!;
  const far = scenario.others(leader)[1]!;
  const client = new ScriptedRedisClient(scenario, near);
  const drop = (source: number, target: number) =>
    scenario.world.net.drop((it) => it.source === source && it.target === target);
  /** Sends a pipeline that the leader commits with the other follower. We hear nothing of it. */
  const sendUnheard = (...commands: Parameters<ScriptedRedisClient['ask']>) => {
    const rule = drop(leader, near);
    const before = scenario.replica(leader)!.store.appliedIndex;
    client.send(commands);
    scenario.until(() => scenario.replica(leader)!.store.appliedIndex > before);
    return rule;
  };
  return { scenario, leader, near, far, client, drop, sendUnheard };
}

test('requests that never reached the leader run at the next one, before later requests', () => {
  const { scenario, leader, client } = start();
  scenario.kill(leader);
  client.send(['INCR n', 'GET n', 'PING']);
  for (let n = 0; n < 100; n++) {
    scenario.pass(scenario.timeouts(1) / 25);
    client.send(['INCR n']);
  }
  expect(client.texts(3)).toEqual([':1\r\n', bulk('1'), '+PONG\r\n']);
  expect(client.texts(100)).toEqual(Array.from({ length: 100 }, (_, n) => `:${n + 2}\r\n`));
  scenario.finish();
});

test('a write that the lost leader committed gets its result and does not run again', () => {
  const { scenario, leader, near, client, drop, sendUnheard } = start();
  sendUnheard('INCR n', 'PING', 'APPEND s ab', 'GETSET s c');
  drop(near, leader);
  client.send(['INCR n', 'GET n']);
  scenario.kill(leader);
  expect(client.texts(6)).toEqual([
    ...[':1\r\n', '+PONG\r\n', ':2\r\n', bulk('ab')],
    ...[':2\r\n', bulk('2')],
  ]);
});

test('a write that only the deposed leader holds runs once', () => {
  const { scenario, leader, near, far, client, drop } = start();
  const rules = [drop(leader, near), drop(leader, far)];
  expect(client.ask('INCR n')).toEqual([':1\r\n']);
  for (const rule of rules) scenario.release(rule);
  scenario.converge();
  expect(client.ask('GET n')).toEqual([bulk('1')]);
});

test('a read whose reply was lost gets the value from before the next write', () => {
  const { scenario, leader, client, sendUnheard } = start();
  sendUnheard('GET n', 'INCR n', 'GET n', 'INCR n', 'GET n');
  scenario.kill(leader);
  expect(client.texts(5)).toEqual(['$-1\r\n', ':1\r\n', bulk('1'), ':2\r\n', bulk('2')]);
});

test('a refused read has no word that clients retry if a later write has run', () => {
  const { scenario, leader, near, client } = start({ followerReadsMax: 0 });
  const value = 'v'.repeat(2_048);
  client.ask(`SET k ${value}`);
  scenario.world.net.drop((it) => it.target === near && it.bytes.length > value.length);
  client.send(['GET k']);
  scenario.pass(5);
  client.send(['INCR n']);
  scenario.pass(10);
  scenario.kill(leader);
  expect(client.texts(2)).toEqual([error('REFUSED UNAVAILABLE '), ':1\r\n']);
});

test('a refusal has a word that clients retry only if no later write can run', () => {
  const { scenario, near, client } = start({ requestTimeoutMs: 1_000 });
  scenario.isolate(near);
  scenario.pass(scenario.timeouts(3));
  expect(client.ask('GET n', 'INCR n')).toEqual([error('CLUSTERDOWN '), error('CLUSTERDOWN ')]);
  client.send(['GET n']);
  scenario.pass(500);
  expect(client.ask('INCR n')).toEqual([error('REFUSED NO_LEADER ')]);
  expect(client.texts(1)).toEqual([error('CLUSTERDOWN ')]);
  client.sendRaw('GET n\r\nINC');
  expect(client.texts(1)).toEqual([error('REFUSED NO_LEADER ')]);
});

test('an immediate refusal waits for the rest of its pipeline', () => {
  const { scenario, near, client } = start({ parkedMax: 1 });
  scenario.isolate(near);
  scenario.pass(scenario.timeouts(3));
  client.send(['GET fills-the-queue']);
  const other = new ScriptedRedisClient(scenario, near);
  expect(other.ask('GET n')).toEqual([error('TRYAGAIN ')]);
  other.send(['GET n']);
  scenario.heal();
  scenario.pass(200);
  other.send(['INCR n']);
  expect(other.texts(2)).toEqual([error('REFUSED OVERLOADED '), ':1\r\n']);
});

test.each([
  ['stops', (it: ReturnType<typeof start>) => it.scenario.shutDown(it.leader)],
  ['transfers', (it: ReturnType<typeof start>) => it.scenario.transfer(it.leader, it.far)],
])('a leader that %s causes no error at the nodes that stay', (name, act) => {
  for (let delayUs = 0; delayUs < 900; delayUs += 400) {
    const started = start();
    const { scenario, leader, near, far } = started;
    const staying = name === 'stops' ? [near, far] : [leader, near, far];
    const clients = staying.map((id) => new ScriptedRedisClient(scenario, id));
    const rounds = 50;
    for (let round = 0; round < rounds; round++) {
      for (const [n, client] of clients.entries()) client.send([`INCR n${n}`, `GET n${n}`]);
      if (round === 10) scenario.pass(delayUs / 1_000);
      if (round === 10) act(started);
      scenario.pass(0.3);
    }
    const counts = Array.from({ length: rounds }, (_, n) => [`:${n + 1}\r\n`, bulk(`${n + 1}`)]);
    for (const client of clients) expect(client.texts(2 * rounds)).toEqual(counts.flat());
    expect(scenario.awaitLeader()).not.toBe(leader);
  }
});

test('requests that waited for a transfer run at the same leader if it fails', () => {
  const { scenario, leader, far, client } = start();
  const own = new ScriptedRedisClient(scenario, leader);
  scenario.pause(far);
  scenario.transfer(leader, far);
  scenario.pass(5);
  own.send(['INCR m']);
  expect([...client.ask('INCR n'), ...own.texts(1)]).toEqual([':1\r\n', ':1\r\n']);
  expect(scenario.leader()).toBe(leader);
});

test('the writes of two followers in one entry are told apart', () => {
  const { scenario, leader, near, far, client } = start();
  const other = new ScriptedRedisClient(scenario, far);
  scenario.pause(leader);
  client.send(['INCRBY a 5']);
  other.send(['INCRBY b 7']);
  scenario.pass(10);
  // The entry reaches the followers. Their acknowledgements are lost, so the leader never replies.
  scenario.world.net.drop(({ target }) => target === leader);
  const { lastIndex } = scenario.log(near);
  scenario.resume(leader);
  scenario.until(() => [near, far].every((id) => scenario.log(id).lastIndex > lastIndex));
  scenario.kill(leader);
  expect([...client.texts(1), ...other.texts(1)]).toEqual([':5\r\n', ':7\r\n']);
});

test('a leader that was only silent answers in the same term', () => {
  const { scenario, leader, near, client, sendUnheard } = start();
  const { currentTerm } = scenario.replica(near)!.raft;
  const rule = sendUnheard('INCR n', 'GET n');
  scenario.pass(scenario.timeouts(4));
  client.send(['INCR n']);
  scenario.pass(10);
  scenario.release(rule);
  expect(client.texts(3)).toEqual([':1\r\n', bulk('1'), ':2\r\n']);
  expect(scenario.replica(leader)!.raft.currentTerm).toBe(currentTerm);
});

test('a write is UNCERTAIN if a snapshot replaced its entry', () => {
  const { scenario, leader, near, far, client, sendUnheard } = start({ trailingEntries: 0 });
  sendUnheard('INCR n');
  const index = scenario.replica(leader)!.store.appliedIndex;
  scenario.until(() => scenario.replica(far)!.store.appliedIndex >= index);
  scenario.snapshot(far);
  scenario.until(() => scenario.log(far).baseIndex >= index);
  scenario.kill(leader);
  const sentAt = scenario.state(near).now;
  expect(client.texts(1)).toEqual([error('UNCERTAIN ')]);
  expect(scenario.state(near).now - sentAt).toBeLessThan(scenario.timeouts(20));
  expect(client.ask('GET n')).toEqual([bulk('1')]);
});

function isForwarding(frame: Uint8Array): boolean {
  for (let at = PEER_HEADER_BYTES; at < frame.length; at += getU32(frame, at)) {
    if (frame[at + 4] === CHANNEL.FORWARD) return true;
  }
  return false;
}

test('a write does not run again if entries follow the snapshot that replaced its entry', () => {
  const { scenario, leader, near, client, sendUnheard } = start({ trailingEntries: 0 });
  const rule = sendUnheard('INCR n');
  const index = scenario.replica(leader)!.store.appliedIndex;
  scenario.snapshot(leader);
  scenario.until(() => scenario.log(leader).baseIndex >= index);
  // The leader's snapshot and entries arrive, but not its reply.
  const replies = scenario.world.net.drop(
    ({ channel, bytes }) => channel === 'frame' && isForwarding(bytes),
  );
  scenario.release(rule);
  scenario.until(() => scenario.replica(near)!.store.appliedIndex >= index);
  scenario.appendEntry('other');
  scenario.until(() => scenario.hasApplied(index + 1));
  scenario.kill(leader);
  scenario.release(replies);
  expect(client.texts(1)).toEqual([error('UNCERTAIN ')]);
  expect(client.ask('GET n')).toEqual([bulk('1')]);
});

test('a write does not run again if a snapshot replaced its entry and the next term began', () => {
  const { scenario, leader, near, far, client, drop, sendUnheard } = start({ trailingEntries: 0 });
  sendUnheard('INCR n');
  const index = scenario.replica(leader)!.store.appliedIndex;
  scenario.until(() => scenario.replica(far)!.store.appliedIndex >= index);
  const rule = drop(far, near);
  scenario.transfer(leader, far);
  scenario.until(() => scenario.replica(far)!.store.appliedIndex > index);
  scenario.snapshot(far);
  scenario.until(() => scenario.log(far).baseIndex > index);
  scenario.release(rule);
  expect(client.texts(1)).toEqual([error('UNCERTAIN ')]);
  expect(client.ask('GET n')).toEqual([bulk('1')]);
});

test('a write is UNCERTAIN if the leader records no origins, like an older version', () => {
  const { scenario, leader, client, sendUnheard } = start();
  const { writes } = scenario.replica(leader)!.batch;
  const take = writes.take.bind(writes);
  writes.take = () => {
    writes.origins.length = 0;
    const batch = take();
    batch.bytes.fill(0, 2, 4);
    return batch;
  };
  sendUnheard('INCR n');
  scenario.kill(leader);
  expect(client.texts(1)).toEqual([error('UNCERTAIN ')]);
  expect(client.ask('GET n')).toEqual([bulk('1')]);
});

test('a write is UNCERTAIN if no leader comes in time', () => {
  const { scenario, near, client } = start({ requestTimeoutMs: 1_000 });
  scenario.isolate(near);
  expect(client.ask('INCR n', 'GET n')).toEqual([error('UNCERTAIN '), error('CLUSTERDOWN ')]);
});

test('a node that stops tells its waiting clients before it closes', () => {
  const { scenario, leader, near, far, client } = start();
  scenario.kill(leader);
  scenario.kill(far);
  client.send(['INCR n']);
  scenario.pass(scenario.timeouts(3));
  scenario.shutDown(near);
  expect(client.texts(1)).toEqual([error('UNCERTAIN ')]);
});

test('a native client of the same node does not wait for a leader', () => {
  const { scenario, leader, near, far, client } = start();
  const native = scenario.client(near);
  scenario.kill(leader);
  scenario.pause(far);
  client.send(['INCR n']);
  native.put('k', 'v');
  expect(native.answer()?.outcome).toBe('unknown');
  expect(client.texts()).toEqual([]);
  scenario.resume(far);
  expect(client.texts(1)).toEqual([':1\r\n']);
});

test('a read is not retried behind a later write that waits for a leader', () => {
  const { scenario, leader, near, client } = start({
    forwardReplyBytesMax: 32_768,
    followerReadsMax: 0,
  });
  const value = 'v'.repeat(2_048);
  client.ask(`SET k ${value}`);
  scenario.converge();
  // The reply has space for only some of the values. It arrives after the follower gave up on
  // its leader.
  const { net } = scenario.world;
  const isToUs = (it: { source: number; target: number }) =>
    it.source === leader && it.target === near;
  const replies = net.hold((it) => isToUs(it) && it.bytes.length > value.length);
  const others = net.drop((it) => isToUs(it) && it.bytes.length <= value.length);
  client.send(Array(32).fill('GET k'));
  const { raft, routing } = scenario.replica(near)!;
  scenario.until(() => raft.leader !== leader);
  client.send(['SET k later']);
  scenario.until(() => routing.parkedCount > 0);
  scenario.release(replies);
  scenario.pass(10);
  scenario.release(others);
  const reads = client.texts(32);
  expect(reads).toContain(bulk(value));
  expect(reads).not.toContain(bulk('later'));
  expect(client.texts(1)).toEqual(['+OK\r\n']);
});
