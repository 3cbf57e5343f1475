/** A job for a waiting worker takes one entry, and a worker that waits again needs no probe. */
import { expect, test } from 'vitest';
import { QueueClients } from '../../workloads/redis/queue-clients.ts';
import { type Knobs, startThree } from '../directed.ts';
import { bulk, type ScriptedRedisClient } from '../redis-client.ts';

const array = (...words: string[]): string => `*${words.length}\r\n${words.map(bulk).join('')}`;
const POP = 'BRPOP q 2';

function start(knobs: Knobs = {}) {
  const three = startThree(knobs);
  const { scenario, connect } = three;
  const group = scenario.groupOf('q');
  scenario.until(() => scenario.leader(group) !== null);
  const leader = scenario.leader(group)!;
  const nodes = { leader, follower: scenario.others(leader)[0]! };
  const waiters = (node: number) => scenario.state(node).waiters;
  const block = (node: number, command = POP, client = connect(node)) => {
    const before = waiters(node).blocked;
    client.send([command]);
    scenario.until(() => waiters(node).blocked > before, { stepUs: 100 });
    return client;
  };
  /** A connection that has taken a job. */
  const worker = (node: number): ScriptedRedisClient => {
    const client = block(node);
    connect(node).ask('LPUSH q first');
    expect(client.texts(1)).toEqual([array('q', 'first')]);
    return client;
  };
  const entries = () => scenario.replica(leader, group)!.raft.commitIndex;
  return { scenario, connect, ...nodes, nodes, waiters, block, worker, entries };
}

test.each([
  ['leader', 'leader', 1],
  ['follower', 'follower', 1],
  ['leader', 'follower', 1],
  ['leader', 'leader', 3],
  ['follower', 'follower', 3],
] as const)(
  'workers at the %s and a producer at the %s of %i groups: one entry a job, no probe, and in order',
  (workersAt, producerAt, groupCount) => {
    const { scenario, nodes, connect, block, entries, waiters } = start({
      settings: { groupCount },
    });
    const [node, jobs] = [nodes[workersAt], 25];
    const workers = Array.from({ length: 3 }, () => block(node));
    const producer = connect(nodes[producerAt]);
    const [entriesBefore, requestsBefore] = [entries(), waiters(node).requests.next];
    for (let job = 0; job < jobs; job++) {
      const worker = workers[job % workers.length]!;
      producer.ask('SADD {q}names q', `LPUSH q ${job}`);
      expect(worker.texts(1)).toEqual([array('q', `${job}`)]);
      block(node, POP, worker);
    }
    expect([entries() - entriesBefore, waiters(node).requests.next - requestsBefore]).toEqual([
      jobs,
      jobs,
    ]);
    scenario.finish();
  },
);

test('the pushes of a transaction take the pops of their waiters along, oldest first', () => {
  const { leader, connect, block, entries } = start();
  const clients = ['BLPOP q 0', 'BZPOPMIN z 0', 'BLMOVE q p LEFT LEFT 0', 'BLPOP q 0'].map((it) =>
    block(leader, it),
  );
  const before = entries();
  connect(leader).ask('MULTI', 'RPUSH q a b', 'ZADD z 1 m', 'EXEC');
  expect(clients.map((client) => client.texts())).toEqual([
    [array('q', 'a')],
    [array('z', 'm', '1')],
    [bulk('b')],
    [],
  ]);
  expect(entries()).toBe(before + 1);
});

test('a push that fails ends no wait', () => {
  const { scenario, follower, connect, block } = start();
  const client = block(follower);
  const producer = connect(follower);
  expect(producer.ask('SET q text', 'LPUSH q a')[1]).toMatch(/^-WRONGTYPE/);
  scenario.pass(200);
  expect(client.texts()).toEqual([]);
  producer.ask('DEL q', 'LPUSH q b');
  expect(client.texts(1)).toEqual([array('q', 'b')]);
});

test('a waiter whose element another client has taken gets the next one', () => {
  const { scenario, leader, connect, block } = start();
  const [first, second] = [block(leader), block(leader)];
  const producer = connect(leader);
  const rules = scenario.others(leader).map((id) => scenario.hold(id, leader));
  for (const commands of [['LPUSH q a', 'RPOP q'], ['LPUSH q b']]) {
    producer.send(commands);
    scenario.pass(5);
  }
  for (const rule of rules) scenario.release(rule);
  expect([first.texts(1), second.texts()]).toEqual([[array('q', 'b')], []]);
});

test('a slow queue needs no probe at its leader either', () => {
  const { scenario, leader, block, worker, waiters } = start();
  const client = worker(leader);
  const before = waiters(leader).requests.next;
  block(leader, POP, client);
  expect([client.texts(1), waiters(leader).requests.next]).toEqual([['*-1\r\n'], before]);
  scenario.finish();
});

test.each(['leader', 'follower'] as const)(
  'a worker that waits again at the %s gets WRONGTYPE at once, and only for an earlier write',
  (role) => {
    const { scenario, nodes, leader, connect, block, worker } = start();
    const [client, writer] = [worker(nodes[role]), connect(leader)];
    block(nodes[role], POP, client);
    if (role === 'follower') scenario.pass(70);
    writer.ask('SET q text');
    scenario.pass(300);
    writer.ask('DEL q', 'LPUSH q a');
    expect(client.texts(1)).toEqual([array('q', 'a')]);
    const rule = role === 'follower' ? scenario.hold(leader, nodes[role]) : null;
    writer.ask('SET q text');
    client.send([POP]);
    scenario.pass(3);
    if (rule !== null) scenario.release(rule);
    scenario.pass(15);
    expect(client.texts()).toEqual([expect.stringMatching(/^-WRONGTYPE/)]);
  },
);

test('a stale replica makes no worker time out beside an element', () => {
  const { scenario, leader, follower, connect, worker } = start();
  const client = worker(follower);
  scenario.pass(100);
  const rule = scenario.hold(leader, follower);
  connect(leader).ask('LPUSH q a');
  client.send(['BRPOP q 0.01']);
  scenario.pass(100);
  scenario.release(rule);
  expect(client.texts(1)).toEqual([array('q', 'a')]);
});

test('a worker that has waited again outlasts an outage', () => {
  const { scenario, follower, leader, connect, block, worker } = start();
  const client = block(follower, 'BRPOP q 0', worker(follower));
  scenario.isolate(follower);
  scenario.pass(7000);
  scenario.heal();
  connect(leader).ask('LPUSH q a');
  expect(client.texts(1)).toEqual([array('q', 'a')]);
});

test('the same pop follows SELECT and HELLO', () => {
  const { leader, connect } = start();
  const client = connect(leader);
  client.ask('ZADD z 1 a 2 b', 'SELECT 1', 'ZADD z 3 c', 'SELECT 0');
  const pop = 'BZPOPMIN z 0.01';
  const replies = client.ask(pop, 'SELECT 1', pop, pop, 'HELLO 3', pop, 'SELECT 0', pop);
  expect([0, 2, 3, 5, 7].map((at) => replies[at])).toEqual([
    array('z', 'a', '1'),
    array('z', 'c', '3'),
    '*-1\r\n',
    '_\r\n',
    `*3\r\n${bulk('z')}${bulk('b')},2\r\n`,
  ]);
});

test('random consumers of several groups lose nothing while frames are lost and nodes fail', () => {
  const { scenario } = start({ settings: { groupCount: 3 } });
  const clients = new QueueClients(scenario);
  clients.start(5);
  scenario.loseFrames(30);
  for (const node of [1, 2, 3]) {
    scenario.pass(1000);
    scenario.powerCycle([node]);
  }
  clients.end();
  scenario.finish();
  clients.finish(true);
  expect(Object.keys(scenario.cluster.probes.summary({}))).toEqual(
    expect.arrayContaining(['pop-behind-push-at-follower', 'wait-assumed', 'assumption-probed']),
  );
});

test.each([1, 3])(
  'a follower of %i groups hands out at once a job that came while its worker was busy',
  (groupCount) => {
    const { scenario, leader, follower, connect, worker } = start({ settings: { groupCount } });
    const [client, producer] = [worker(follower), connect(leader)];
    const waitsUs = Array.from({ length: 6 }, (_, job) => {
      scenario.pass([0, 70, 600][job % 3]!);
      (job % 2 === 0 ? client : producer).ask(`LPUSH q ${job}`);
      const sentUs = scenario.nowUs();
      expect(client.ask(POP)).toEqual([array('q', `${job}`)]);
      return scenario.nowUs() - sentUs;
    });
    expect(Math.max(...waitsUs)).toBeLessThan(3_000);
  },
);

test.each(['leader', 'follower'] as const)(
  'pushes that keep failing do not keep WRONGTYPE from a waiter at the %s',
  (role) => {
    const { scenario, nodes, connect, worker } = start();
    const clients = [worker(nodes[role]), connect(nodes[role])];
    const producer = connect(nodes[role]);
    producer.ask('SET q text');
    for (let push = 0; push < 200; push++) {
      producer.send(['LPUSH q a']);
      if (push === 5) for (const client of clients) client.send([POP]);
      scenario.pass(0.25);
    }
    const refused = [expect.stringMatching(/^-WRONGTYPE/)];
    expect(clients.map((client) => client.texts())).toEqual([refused, refused]);
  },
);
