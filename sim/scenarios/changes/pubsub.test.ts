/** Pub/sub on a simulated cluster: who gets what, who is counted, and who is closed. */
import { expect, test } from 'vitest';
import { encodeCommandList } from '../../../src/core/commands/payload.ts';
import { REQUEST } from '../../../src/core/protocol/wire.ts';
import { NODE_DEFAULTS } from '../../../src/node/config.ts';
import { PubSubClients } from '../../workloads/redis/pubsub-clients.ts';
import { within } from '../client.ts';
import { type Knobs, startThree } from '../directed.ts';

const bulks = (...words: string[]): string =>
  words.map((word) => `$${word.length}\r\n${word}\r\n`).join('');
const message = (channel: string, text: string): string =>
  `*3\r\n${bulks('message', channel, text)}`;
const confirmation = (command: string, name: string, count: number): string =>
  `*3\r\n${bulks(command, name)}:${count}\r\n`;
const numsub = (name: string, count: number): string => `*2\r\n${bulks(name)}:${count}\r\n`;

function start(knobs: Knobs = {}) {
  const { scenario, leader, one, other, connect } = startThree(knobs);
  const subscribe = (node: number, command = 'SUBSCRIBE c') => {
    const client = connect(node);
    expect(client.ask(command)[0]).toMatch(/subscribe\r\n/);
    return client;
  };
  const closed = (node: number) => scenario.state(node).pubsub.subscribers.closed;
  return { scenario, leader, one, other, connect, subscribe, closed };
}

test('every node counts a subscriber from its confirmation to its end', () => {
  const { scenario, leader, one, other, connect, subscribe } = start();
  const callers = [leader, one, other].map(connect);
  const subscriber = subscribe(one);
  for (const caller of callers) expect(caller.ask('PUBSUB NUMSUB c')).toEqual([numsub('c', 1)]);
  subscribe(other, 'PSUBSCRIBE [bc]');
  subscribe(leader, 'PSUBSCRIBE [bc]');
  subscribe(leader, 'SSUBSCRIBE c');
  for (const caller of callers) {
    expect(caller.ask('PUBLISH c x', 'SPUBLISH c x', 'PUBSUB NUMPAT', 'PUBSUB CHANNELS')).toEqual([
      ':3\r\n',
      ':1\r\n',
      ':1\r\n',
      `*1\r\n${bulks('c')}`,
    ]);
  }
  subscriber.send(['UNSUBSCRIBE']);
  expect(subscriber.texts(4).at(-1)).toBe(confirmation('unsubscribe', 'c', 0));
  for (const caller of callers) expect(caller.ask('PUBLISH c x')).toEqual([':2\r\n']);
  scenario.kill(other);
  scenario.pass(scenario.timeouts(7));
  expect(callers[0]!.ask('PUBLISH c x')).toEqual([':1\r\n']);
  scenario.start(other);
  scenario.converge();
  scenario.pass(scenario.timeouts(2));
  expect(connect(other).ask('PUBLISH c x')).toEqual([':1\r\n']);
});

test('counts agree again after lost frames, also if they need many messages', () => {
  const { scenario, leader, one, connect } = start();
  const names = Array.from({ length: 300 }, (_, n) => `c${n}`.padEnd(n === 0 ? 0 : 4000, '.'));
  const subscriber = connect(one);
  scenario.loseFrames(200);
  subscriber.send([
    ['SUBSCRIBE', ...names],
    ['UNSUBSCRIBE', ...names.slice(1)],
  ]);
  expect(subscriber.texts(599).at(-1)).toBe(confirmation('unsubscribe', names.at(-1)!, 1));
  scenario.loseFrames(0);
  const caller = connect(leader);
  scenario.until(() => caller.ask('PUBSUB CHANNELS')[0] === `*1\r\n${bulks('c0')}`);
});

test('later commands wait for the confirmation of a long SUBSCRIBE, also after a half-close', () => {
  const { one, connect } = start();
  const name = 'n'.repeat(2000);
  const client = connect(one);
  client.send([`SUBSCRIBE ${name}`, 'PING']);
  client.connection.halfClose();
  expect(client.texts(3)).toEqual([
    confirmation('subscribe', name, 1),
    `*2\r\n${bulks('pong', '')}`,
  ]);
});

test('a follower delivers without waiting for a heartbeat, and nothing older', () => {
  const { scenario, leader, one, connect, subscribe } = start();
  const publisher = connect(leader);
  const subscriber = connect(one);
  scenario.awaitHeartbeat(leader);
  publisher.ask('PUBLISH c before');
  subscriber.ask('SUBSCRIBE c');
  subscribe(one);
  scenario.awaitHeartbeat(leader);
  const sinceUs = scenario.nowUs();
  publisher.send(['PUBLISH c after']);
  expect(subscriber.texts(1)).toEqual([message('c', 'after')]);
  expect(scenario.nowUs() - sinceUs).toBeLessThan(scenario.knobs.heartbeatMs * 500);
});

test('only a transaction that commits publishes, and a full quota does not stop PUBLISH', () => {
  const { one, other, connect, subscribe } = start({
    settings: { quotaBytes: 200 },
  });
  const subscriber = subscribe(other);
  const client = connect(one);
  const last = (...commands: string[]) => client.ask(...commands).at(-1);
  expect(last('WATCH k', 'SET k 1', 'MULTI', 'PUBLISH c watched', 'EXEC')).toBe('*-1\r\n');
  expect(last('MULTI', 'PUBLISH c full', `SET k ${'v'.repeat(200)}`, 'EXEC')).toMatch(/^-OOM/);
  expect(last('MULTI', 'PUBLISH c 1', 'PING', 'GET k', 'PUBLISH d 2', 'EXEC')).toBe(
    '*4\r\n:1\r\n+PONG\r\n$1\r\n1\r\n:0\r\n',
  );
  expect(last(`PUBLISH c ${'v'.repeat(5000)}`)).toBe(':1\r\n');
  expect(subscriber.texts(2)).toEqual([message('c', '1'), message('c', 'v'.repeat(5000))]);
});

test('a script publishes with its commit, and sees no receivers', () => {
  const { scenario, one, other, connect, subscribe } = start({
    settings: { scriptBudget: 100_000 },
  });
  const subscriber = subscribe(other);
  // This turns the reference store off, which knows only the scripts of the workload.
  scenario.cluster.allowDataLoss();
  const run = (command: string, source: string) => connect(one).ask([command, source, '0'])[0];
  expect(run('EVAL', "redis.call('publish', 'c', 'runaway') while true do end")).toMatch(/^-/);
  expect(run('EVAL_RO', "return redis.call('publish', 'c', 'read')")).toMatch(/^-ERR Write/);
  expect(run('EVAL', "return redis.call('publish', 'c', 'script')")).toBe(':1\r\n');
  expect(subscriber.texts(1)).toEqual([message('c', 'script')]);
});

test('a native call that its session repeats is delivered once, and counts receivers', () => {
  const { scenario, one, other, subscribe } = start();
  const subscriber = subscribe(other);
  const native = scenario.client(one);
  native.openSession();
  const session = native.answer()!.revision;
  const publish = (text: string, sequence: number) => {
    const value = encodeCommandList([{ words: ['PUBLISH', 'c', text] }]);
    native.send(REQUEST.CALL, '', '', { value, ...within(session, sequence) });
    return native.answer()!;
  };
  const first = publish('once', 1);
  expect(first).toMatchObject({ value: ':1\r\n', revision: expect.toSatisfy((it) => it > 0) });
  expect(publish('once', 1)).toMatchObject({ value: ':1\r\n', revision: first.revision });
  publish('next', 2);
  expect(subscriber.texts(2)).toEqual([message('c', 'once'), message('c', 'next')]);
});

test('a subscriber stays through a change of leader, and a restarted node replays nothing', () => {
  const { scenario, leader, one, other, connect, subscribe } = start();
  const subscriber = subscribe(one);
  const publisher = connect(other);
  const texts = Array.from({ length: 20 }, (_, n) => `${n}`);
  for (const text of texts) {
    publisher.send([`PUBLISH c ${text}`]);
    if (text === '10') scenario.kill(leader);
    scenario.pass(1);
  }
  expect(subscriber.texts(20)).toEqual(texts.map((text) => message('c', text)));
  scenario.start(leader);
  const late = subscribe(leader);
  publisher.send(['PUBLISH c new']);
  expect(late.texts(1)).toEqual([message('c', 'new')]);
});

test('a node closes its subscribers if a snapshot replaces entries', () => {
  const { scenario, leader, one, connect, subscribe, closed } = start({ trailingEntries: 0 });
  const subscriber = subscribe(one);
  scenario.isolate(one);
  connect(leader).ask('PUBLISH c missed');
  scenario.pass(scenario.timeouts(3));
  for (const id of scenario.others(one)) scenario.snapshot(id);
  scenario.until(() => scenario.log(leader).baseIndex > scenario.log(one).lastIndex);
  scenario.heal();
  expect(subscriber.texts(1)).toEqual([]);
  expect(closed(one)).toMatchObject({ gap: 1 });
});

test('a node without a leader closes its subscribers, and accepts no new one', () => {
  const { scenario, one, connect, subscribe, closed } = start();
  const subscriber = subscribe(one);
  scenario.isolate(one);
  const late = connect(one);
  expect(late.ask('SUBSCRIBE c', 'PING')).toEqual([
    expect.stringMatching(/^-CLUSTERDOWN NO_LEADER/),
  ]);
  expect([subscriber.isClosed, late.isClosed, closed(one)['no-leader']]).toEqual([true, true, 1]);
});

test('an UNSUBSCRIBE is not confirmed without the messages before it', () => {
  const { scenario, leader, one, connect, subscribe } = start({ requestTimeoutMs: 1_000 });
  const subscriber = subscribe(one);
  scenario.isolate(one);
  expect(connect(leader).ask('PUBLISH c missed')).toEqual([':1\r\n']);
  expect(subscriber.ask('UNSUBSCRIBE c', 'PING')).toEqual([expect.stringMatching(/^-CLUSTERDOWN/)]);
  expect(subscriber.isClosed).toBe(true);
});

test('a subscriber that does not read is closed, and the others go on', () => {
  const limits = { ...NODE_DEFAULTS.limits, unsentBytesMax: 50_000, unsentTotalBytesMax: 800_000 };
  const { leader, one, connect, subscribe, closed } = start({ limits });
  subscribe(one).connection.read(false);
  const reader = subscribe(one);
  const publisher = connect(leader);
  let sent = 0;
  for (; closed(one).slow === 0 && sent < 200; sent++)
    publisher.ask(`PUBLISH c ${'v'.repeat(20_000)}`);
  expect([closed(one).slow, reader.texts(sent).length]).toEqual([1, sent]);
});

test('fan-out takes turns, and closes only the receivers of a flood', () => {
  const { scenario, leader, connect, subscribe, closed } = start({
    turnWorkMax: 4000,
    messageBytesMax: 30_000,
  });
  const crowd = Array.from({ length: 40 }, () => subscribe(leader));
  const bystander = subscribe(leader, 'SUBSCRIBE d');
  const { fanOut } = scenario.state(leader).pubsub;
  const process = scenario.world.process(leader as never);
  const { afterTurn } = process;
  const perTurn: number[] = [];
  process.afterTurn = () => {
    perTurn.push(fanOut.deliveries - perTurn.reduce((sum, count) => sum + count, 0));
    afterTurn?.();
  };
  const publisher = connect(leader);
  publisher.ask('PUBLISH c x');
  for (const client of crowd) expect(client.texts(1)).toEqual([message('c', 'x')]);
  expect(Math.max(...perTurn)).toBeLessThan(crowd.length);
  publisher.ask('MULTI', ...new Array(100).fill('PUBLISH c flood'), 'PUBLISH d y', 'EXEC');
  expect(bystander.texts(1)).toEqual([message('d', 'y')]);
  expect(closed(leader).lagging).toBe(crowd.length);
});

test('subscriptions have a limit on their memory, which a closed connection gives back', () => {
  const { scenario, one, subscribe } = start({ subscriptionBytesMax: 8000 });
  const client = subscribe(one);
  expect(client.ask('SUBSCRIBE d e f', `SUBSCRIBE ${'n'.repeat(8193)}`, 'SUBSCRIBE d')).toEqual([
    expect.stringMatching(/^-OOM too many subscriptions/),
    expect.stringMatching(/^-ERR a channel's name/),
    confirmation('subscribe', 'd', 2),
  ]);
  client.connection.close(false);
  const { pubsub, storeOut } = scenario.state(one);
  scenario.until(() => pubsub.subscribers.bytes === 0 && storeOut.messages === null);
  scenario.until(() =>
    scenario.world.nodes.every((id) => scenario.state(id).pubsub.remotes.byNode.size === 0),
  );
});

test('a user reaches and sees only its channels, and is closed when it loses one', () => {
  const { scenario, leader, one, connect, subscribe } = start();
  const admin = connect(leader);
  const limit = (rules: string): void => {
    expect(admin.ask(`ACL SETUSER default resetchannels ${rules}`)).toEqual(['+OK\r\n']);
    scenario.converge();
  };
  const secret = subscribe(one, 'SUBSCRIBE secret');
  const kept = subscribe(one, 'PSUBSCRIBE app:?');
  limit('&app:*');
  scenario.until(() => secret.isClosed);
  const denied = '-NOPERM No permissions to access a channel\r\n';
  const commands = ['SUBSCRIBE app:1 secret', 'PSUBSCRIBE a*', 'SSUBSCRIBE x', 'PUBLISH secret x'];
  expect(connect(one).ask(...commands, 'PUBLISH app:1 x')).toEqual([
    ...commands.map(() => denied),
    ':1\r\n',
  ]);
  expect(kept.texts(1)).toEqual([`*4\r\n${bulks('pmessage', 'app:?', 'app:1', 'x')}`]);
});

test('with several groups, a message goes with its keys or else with the tag of its channel', () => {
  const { scenario, one, other, connect, subscribe } = start({
    settings: { groupCount: 3 },
  });
  const names = ['a', 'b', 'c', 'd', 'e', 'f'];
  expect(new Set(names.map((name) => scenario.groupOf(name))).size).toBeGreaterThan(1);
  const subscriber = subscribe(one, 'PSUBSCRIBE *');
  const client = connect(other);
  const revisionOf = (name: string) => scenario.leaderState(scenario.groupOf(name))!.commitIndex;
  for (const name of names) {
    const before = revisionOf(name);
    expect(client.ask(`PUBLISH {${name}} x`)).toEqual([':1\r\n']);
    expect(client.ask('MULTI', 'PUBLISH a x', `SET ${name} 1`, 'EXEC').at(-1)).toBe(
      '*2\r\n:1\r\n+OK\r\n',
    );
    expect(revisionOf(name)).toBeGreaterThanOrEqual(before + 2);
  }
  expect(subscriber.texts(12)).toHaveLength(12);
});

test('random subscribers miss nothing while frames are lost and leaders fail', () => {
  const { scenario } = start();
  const clients = new PubSubClients(scenario);
  clients.start(15);
  scenario.loseFrames(30);
  for (let round = 0; round < 3; round++) {
    scenario.pass(700);
    scenario.powerCycle([scenario.awaitLeader()]);
  }
  clients.end();
  scenario.finish();
  clients.finish(true);
  const deliveries = scenario.cluster.running().map(({ state }) => state.pubsub.fanOut.deliveries);
  expect(Math.max(...deliveries)).toBeGreaterThan(0);
});
