/** Members that are added, removed and moved by command. */
import { expect, test } from 'vitest';
import { nodeId } from '../../../src/base/units.ts';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import { currentConfiguration } from '../../../src/core/raft/state.ts';
import { refusesPeer } from '../../../src/node/membership/removed-peers.ts';
import { type Knobs, startGrowing } from '../directed.ts';
import { ScriptedRedisClient } from '../redis-client.ts';

const OK = '+OK\r\n';
const SLOWLY = { stepUs: 10_000 };

function start(founders: number, nodes: number, knobs: Knobs = {}) {
  const scenario = startGrowing(founders, nodes, knobs);
  scenario.until(() => scenario.replica(founders)?.store.settings != null, SLOWLY);
  scenario.pass(200);
  const at = (node: number, address = '127.0.0.1:1') =>
    new ScriptedRedisClient(scenario, node, address);
  const ask = (line: string, node = scenario.awaitLeader()): string => at(node).ask(line)[0]!;
  /** Each group's voters, and its learners after a slash. */
  const shapes = (): string[] =>
    scenario.groups.map((group) => {
      const leader = scenario.leaderState(group);
      if (leader === null) return 'no leader';
      const { voters, outgoing, learners } = currentConfiguration(leader);
      const ids = [voters, learners].map((half) => half.map(({ id }) => id).join(''));
      return outgoing.length > 0 ? 'joint' : ids.join('/');
    });
  const become = (shape: string): void =>
    scenario.until(() => shapes().every((it) => it === shape), SLOWLY, `no group is ${shape}`);
  const finish = (): void => {
    for (const client of scenario.workload) client.isStopped = true;
    scenario.until(() => scenario.workload.every(({ isIdle }) => isIdle), SLOWLY);
    scenario.checkHistory();
  };
  return { scenario, at, ask, shapes, become, finish };
}

test('one node becomes three in one joint change, once both have caught up', () => {
  const { scenario, ask, shapes, become, finish } = start(1, 3);
  expect([2, 3].map((id) => scenario.state(id).cluster)).toEqual([null, null]);
  scenario.kill(3);
  expect(ask('MEMBER ADD 2 node:2 3 node:3')).toBe(OK);
  become('1/2');
  scenario.pass(1000);
  expect(shapes()).toEqual(['1/2']);
  scenario.start(3);
  scenario.until(() => !shapes()[0]!.startsWith('1/'));
  expect(currentConfiguration(scenario.leaderState()!).voters).toHaveLength(3);
  become('123/');
  finish();
});

test('all groups outlive their first members, and restart from the saved addresses', () => {
  const settings = { groupCount: 3 };
  const { scenario, ask, become, finish } = start(1, 3, { settings });
  expect(ask('SET kept 1')).toBe(OK);
  expect(ask('MEMBER ADD 2 node:2 3 node:3')).toBe(OK);
  become('123/');
  expect(ask('GROUPS SET replicas 2')).toBe(OK);
  expect(ask('MEMBER REMOVE 1')).toBe(OK);
  become('23/');
  scenario.kill(1);
  scenario.powerCycle([2, 3]);
  become('23/');
  expect(ask('GET kept')).toBe('$1\r\n1\r\n');
  finish();
});

test('a removed leader hands over, serves nothing, and returns only with a new store', () => {
  const { scenario, at, ask, shapes, become } = start(3, 3);
  const gone = scenario.awaitLeader();
  const rest = scenario.others(gone).join('');
  const subscriber = at(gone);
  subscriber.ask('SUBSCRIBE news');
  const term = scenario.leaderState()!.currentTerm;
  expect(ask(`MEMBER REMOVE ${gone}`)).toBe(OK);
  become(`${rest}/`);
  expect(scenario.leaderState()!.currentTerm).toBe(term + 1);
  expect(subscriber.isClosed).toBe(true);
  for (const client of scenario.workload) client.isStopped = true;
  for (const restarts of [false, true]) {
    if (restarts) scenario.powerCycle([gone]);
    scenario.until(() => scenario.state(gone).phase === 'serving');
    const reader = scenario.client(gone);
    reader.getStale('k0');
    expect(reader.answer()?.code).toBe('UNAVAILABLE');
    expect(at(gone).ask('GET k0')[0]).toMatch(/^-CLUSTERDOWN .* was removed/);
    expect(at(gone).ask('SUBSCRIBE news').join()).not.toContain('subscribe');
    const lister = at(gone);
    lister.send(['MEMBER LIST']);
    expect(
      lister
        .read(1)[0]!
        .items.map(({ items }) => textOf(items[0]!))
        .join(''),
    ).toBe(rest);
  }
  expect(ask(`MEMBER ADD ${gone} node:${gone}`)).toBe(OK);
  scenario.pass(2000);
  expect(shapes()).toEqual([`${rest}/`]);
  scenario.replaceDisk(gone);
  become('123/');
});

test('a node that was down while it was removed is told when it returns', () => {
  const { scenario, ask, become } = start(3, 3);
  const gone = scenario.follower();
  scenario.kill(gone);
  expect(ask(`MEMBER REMOVE ${gone}`)).toBe(OK);
  become(`${scenario.others(gone).join('')}/`);
  const linked = () => scenario.cluster.running().some(({ state }) => state.roster.links.size > 1);
  scenario.until(() => !linked(), SLOWLY);
  scenario.start(gone);
  scenario.until(() => scenario.state(gone).roster.standing === 'removed', SLOWLY);
});

test('a removal that leaves no reachable majority is refused, or waits if that comes later', () => {
  const { scenario, ask, shapes, become } = start(3, 3);
  const leader = scenario.awaitLeader();
  const [down, up] = scenario.others(leader);
  scenario.kill(down!);
  scenario.until(() => !scenario.state(leader).memberWatch.linksUp.has(down!));
  expect(ask(`MEMBER REMOVE ${up}`)).toContain(`but node ${down} would not be reachable`);
  scenario.start(down!);
  scenario.until(() => scenario.state(leader).memberWatch.linksUp.has(down!));
  scenario.pause(down!);
  scenario.pass(scenario.timeouts(3));
  expect(ask(`MEMBER REMOVE ${up}`)).toBe(OK);
  scenario.pass(2000);
  expect(shapes()).toEqual(['123/']);
  scenario.resume(down!);
  become(`${scenario.others(up!).join('')}/`);
});

test('a learner stays one, serves reads, and votes when it is added again', () => {
  const { scenario, ask, shapes, become } = start(1, 2);
  expect([ask('SET a 1'), ask('MEMBER ADD 2 node:2 LEARNER')]).toEqual([OK, OK]);
  become('1/2');
  scenario.pass(1000);
  expect([shapes(), ask('GET a', 2)]).toEqual([['1/2'], '$1\r\n1\r\n']);
  expect(ask('MEMBER ADD 2 node:2', 2)).toBe(OK);
  become('12/');
});

test('a moved member is found at its new address, whatever the flags say', () => {
  const { scenario, ask, finish } = start(3, 3);
  const moved = nodeId(scenario.follower());
  expect(ask(`MEMBER MOVE ${moved} elsewhere:1`)).toBe(OK);
  scenario.pass(100);
  scenario.cluster.sites.relocate(moved, 'elsewhere:1');
  scenario.powerCycle([1, 2, 3]);
  scenario.converge(SLOWLY);
  const seen = (id: number) => scenario.state(id).swim?.members.get(moved)?.address;
  scenario.until(() => scenario.others(moved).every((id) => seen(id) === 'elsewhere:1'), SLOWLY);
  finish();
});

test('a certificate admits a node, but only an admin brings a removed id back', () => {
  const { scenario, ask, shapes, become } = start(2, 3, { arePeersCertified: true });
  become('123/');
  expect(ask('MEMBER REMOVE 3')).toBe(OK);
  become('12/');
  scenario.powerCycle([3]);
  scenario.pass(1000);
  expect(shapes()).toEqual(['12/']);
  scenario.replaceDisk(3);
  scenario.pass(1000);
  expect(shapes()).toEqual(['12/']);
  expect(ask('MEMBER ADD 3 node:3')).toBe(OK);
  become('123/');
});

function startCertified(nodes: number) {
  const started = start(nodes, nodes, { arePeersCertified: true });
  const { scenario } = started;
  for (const client of scenario.workload) client.isStopped = true;
  const passTimeouts = (count: number): void =>
    scenario.pass(count * scenario.state(1).config.electionTimeoutMs);
  return { ...started, passTimeouts };
}

test('a refused node still learns of its removal, and a partition does not let it in', () => {
  const { scenario, ask, become, passTimeouts } = startCertified(3);
  scenario.kill(3);
  passTimeouts(5);
  expect(ask('MEMBER REMOVE 3')).toBe(OK);
  become('12/');
  passTimeouts(25);
  expect(scenario.state(1).roster.links.has(nodeId(3))).toBe(false);
  scenario.kill(2);
  scenario.start(3);
  scenario.until(() => scenario.state(3).roster.standing === 'removed', SLOWLY);
  passTimeouts(50);
  expect(refusesPeer(scenario.state(1), nodeId(3))).toBe(true);
});

test('a node that was down while a removed id replaced all that it knows still returns', () => {
  const { scenario, ask, become } = startCertified(3);
  expect(ask('MEMBER ADD 2 node:2 LEARNER')).toBe(OK);
  become('13/2');
  expect(ask('MEMBER REMOVE 3')).toBe(OK);
  become('1/2');
  scenario.pass(500);
  scenario.kill(2);
  scenario.replaceDisk(3);
  expect(ask('MEMBER ADD 3 node:3')).toBe(OK);
  become('13/2');
  expect(ask('MEMBER REMOVE 1')).toBe(OK);
  become('3/2');
  scenario.kill(1);
  scenario.start(2);
  expect(ask('MEMBER ADD 2 node:2')).toBe(OK);
  scenario.pass(1000);
  expect(refusesPeer(scenario.state(2), nodeId(3))).toBe(true);
  become('23/');
  scenario.pass(300);
  expect(refusesPeer(scenario.state(2), nodeId(1))).toBe(true);
});

test('a joining node admits no client until it knows the users', () => {
  const { scenario, at, become } = start(1, 2);
  const admin = at(1);
  const lines = ['ACL SETUSER admin reset on >pw ~* &* +@all', 'AUTH admin pw'];
  for (const line of [...lines, 'ACL SETUSER default off']) expect(admin.ask(line)).toEqual([OK]);
  for (const client of scenario.workload) client.isStopped = true;
  const early = at(2);
  expect(early.ask('MEMBER LIST', 'MONITOR')).toEqual([
    '*0\r\n',
    expect.stringContaining('UNAVAIL'),
  ]);
  expect(admin.ask('MEMBER ADD 2 node:2')).toEqual([OK]);
  const { users } = scenario.state(2).connections.logins;
  scenario.until(() => users.isKnown, { stepUs: 100 });
  expect(users.anonymous).toBeNull();
  become('12/');
  expect(early.ask('MEMBER LIST')[0]).toMatch(/^-NOAUTH/);
});

test('only an admin changes members, and an anonymous one only on loopback', () => {
  const { at, ask } = start(1, 2);
  const add = 'MEMBER ADD 2 node:2';
  expect(ask('ACL SETUSER app reset on >pw ~* +@all -@admin')).toBe(OK);
  expect(ask('ACL SETUSER admin reset on >pw ~* &* +@all')).toBe(OK);
  const remote = at(1, '10.0.0.9:1');
  expect(remote.ask(add)[0]).toMatch(/^-NOPERM .* loopback/);
  const [, refused, list] = remote.ask('AUTH app pw', add, 'MEMBER LIST');
  expect([refused, list]).toEqual([
    expect.stringMatching(/^-NOPERM/),
    expect.stringMatching(/^\*1/),
  ]);
  expect(remote.ask('AUTH admin pw', add)).toEqual([OK, OK]);
  expect(ask('MEMBER FORGET 2')).toMatch(/^-ERR only a leader/);
  expect(ask('MEMBER REMOVE 1 FROM x')).toMatch(/^-ERR an id/);
});

test('a removed node closes its Redis clients, so that they move', () => {
  const { scenario, at, ask, become } = start(3, 3);
  const removed = scenario.follower();
  const idle = at(removed);
  expect(idle.ask('SET k v')).toEqual([OK]);
  expect(ask(`MEMBER REMOVE ${removed}`)).toBe(OK);
  become(`${scenario.others(removed).join('')}/`);
  scenario.until(() => idle.isClosed, SLOWLY);
  const late = at(removed);
  expect(late.ask('GET k')[0]).toMatch(/^-CLUSTERDOWN .*was removed/);
  scenario.until(() => late.isClosed);
});
