/** What a Redis client learns of the other nodes: SENTINEL, CLUSTER, and CLIENT LIST and KILL. */
import { describe, expect, test } from 'vitest';
import { encodeCommandList } from '../../../src/core/commands/payload.ts';
import { USUAL_NAMED } from '../../../src/core/named-settings.ts';
import { type RespReply, textOf } from '../../../src/core/protocol/resp/client.ts';
import { COMMANDS } from '../../../src/core/protocol/resp/table.ts';
import { REQUEST } from '../../../src/core/protocol/wire.ts';
import { groupCountFor } from '../../../src/core/router/ring.ts';
import type { SettingChange } from '../../../src/core/settings.ts';
import type { Settings } from '../../../src/core/types.ts';
import { encodeSetting } from '../../workloads/entries/raw-commands.ts';
import { startSettled } from '../directed.ts';
import { ScriptedRedisClient } from '../redis-client.ts';

const OK = '+OK\r\n';
const MASTER = 'SENTINEL GET-MASTER-ADDR-BY-NAME shop';
const CLUSTER_MODE = { named: { ...USUAL_NAMED, clusterMode: 'on' } } as const;

type Plain = string | null | Plain[];

const plain = (reply: RespReply): Plain =>
  reply.items.length > 0 ? reply.items.map(plain) : textOf(reply);

function ask(client: ScriptedRedisClient, command: string): Plain {
  client.send([command]);
  return plain(client.read(1)[0]!);
}

/** One field of each map in a list. */
const column = (list: Plain, name: string): Plain[] =>
  (list as Plain[][]).map((fields) => fields[fields.indexOf(name) + 1]!);

function start(given: Partial<Settings> = {}) {
  const scenario = startSettled(3, { settings: given });
  scenario.pass(200);
  const leader = scenario.awaitLeader();
  const [one, other] = scenario.others(leader) as number[] as [number, number];
  const connect = (at: number) => new ScriptedRedisClient(scenario, at);
  const addressOf = (id: number) =>
    scenario
      .state(one)
      .roster.addresses.get(id as never)!
      .split(':');
  const set = (change: SettingChange): void => {
    scenario.proposeAtLeader([encodeSetting(change)]);
    scenario.pass(scenario.timeouts(2));
  };
  return { scenario, leader, one, other, connect, addressOf, set };
}

describe('Sentinel', () => {
  test.each([1, 4])('with %i groups, all nodes name the leader and list the others', (groups) => {
    const { leader, one, other, connect, addressOf } = start({ groupCount: groupCountFor(groups) });
    for (const id of [leader, one, other])
      expect(ask(connect(id), MASTER)).toEqual(addressOf(leader));
    const client = connect(one);
    const replicas = ask(client, 'SENTINEL REPLICAS shop');
    expect(column(replicas, 'name')).toEqual([one, other].map((id) => addressOf(id).join(':')));
    expect(column(replicas, 'flags')).toEqual(['slave', 'slave']);
    const ids = [leader, other].map((id) => ask(connect(id), 'SENTINEL MYID'));
    expect(column(ask(client, 'SENTINEL SENTINELS shop'), 'runid')).toEqual(ids);
  });

  test('a node that was never asked for the name publishes the switch under it, once', () => {
    const { scenario, leader, one, other, connect, addressOf } = start();
    ask(connect(leader), MASTER);
    const [listener, client] = [connect(other), connect(one)];
    ask(listener, 'SUBSCRIBE +switch-master');
    scenario.pass(200);
    scenario.kill(leader);
    scenario.until(() => !scenario.state(one).memberWatch.linksUp.has(leader as never));
    expect(ask(client, MASTER)).toEqual(addressOf(one));
    const next = scenario.awaitNewLeader(leader);
    const message = ['shop', ...addressOf(leader), ...addressOf(next)].join(' ');
    expect(plain(listener.read(1)[0]!)).toEqual(['message', '+switch-master', message]);
    scenario.pass(scenario.timeouts(4));
    expect(listener.texts()).toEqual([]);
    expect(ask(client, MASTER)).toEqual(addressOf(next));
    expect(column(ask(client, 'SENTINEL SLAVES shop'), 'flags').sort()).toEqual([
      's_down,slave,disconnected',
      'slave',
    ]);
  });

  test.each([true, false])(
    'a node that is cut off closes its clients only if Sentinel is used: %s',
    (isUsed) => {
      const { scenario, leader, one, connect } = start();
      if (isUsed) ask(connect(one), MASTER);
      const [client, listener] = [connect(leader), connect(one)];
      ask(client, 'PING');
      ask(listener, 'PSUBSCRIBE *');
      scenario.pass(200);
      scenario.isolate(leader);
      scenario.pass(scenario.timeouts(16));
      expect([client.isClosed, listener.texts().length]).toEqual([isUsed, Number(isUsed)]);
      expect(connect(leader).ask(MASTER)).toEqual(['*-1\r\n']);
      expect(ask(connect(leader), 'SENTINEL MASTER shop')).toMatch(/^CLUSTERDOWN NO_LEADER/);
    },
  );

  test('a leader that has lost its quorum does not stand in', () => {
    const { scenario, leader, connect } = start();
    const client = connect(leader);
    scenario.isolate(leader);
    scenario.pass(scenario.timeouts(4));
    expect(client.ask(MASTER)).toEqual(['*-1\r\n']);
  });

  test('MASTERS is an error for tools that would take the node for a Sentinel', () => {
    const { one, connect, set } = start();
    const [python, tool, nameless] = [connect(one), connect(one), connect(one)];
    python.ask('CLIENT SETINFO LIB-NAME redis-py(celery)');
    tool.ask('CLIENT SETNAME redisinsight-common');
    expect(column(ask(python, 'SENTINEL MASTERS'), 'name')).toEqual(['mymaster']);
    expect(ask(nameless, 'SENTINEL MASTERS')).toMatch(/^ERR /);
    set({ name: 'sentinelNames', value: ['a', 'b'] });
    for (const it of [python, nameless])
      expect(column(ask(it, 'SENTINEL MASTERS'), 'name')).toEqual(['a', 'b']);
    expect(ask(tool, 'SENTINEL MASTERS')).toMatch(/^ERR /);
  });

  test('a follower is listed as it advertises itself, until it restarts without that', () => {
    const { scenario, leader, one, connect, addressOf } = start();
    for (const advertised of ['[fd00::7]:17001', null]) {
      scenario.kill(one);
      Object.assign(scenario.cluster.config.node, { advertised });
      scenario.start(one);
      scenario.pass(advertised === null ? 6000 : 2000);
      const replicas = ask(connect(leader), 'SENTINEL REPLICAS shop');
      const wanted = advertised === null ? addressOf(one) : ['fd00::7', '17001'];
      expect([column(replicas, 'ip')[0], column(replicas, 'port')[0]]).toEqual(wanted);
    }
  });
});

describe("Sentinel's operators", () => {
  test.each([1, 4])('with %i groups, FAILOVER at any node moves the master', (groups) => {
    const { scenario, leader, one, connect, addressOf } = start({
      groupCount: groupCountFor(groups),
    });
    const listener = connect(one);
    ask(listener, 'SUBSCRIBE +switch-master');
    expect(connect(one).ask('SENTINEL FAILOVER shop', 'SET k 1')).toEqual([OK, OK]);
    const next = scenario.awaitNewLeader(leader);
    expect(listener.texts(1)[0]).toContain([leader, next].flatMap(addressOf).join(' '));
    scenario.pass(200);
    const twice = ['SENTINEL FAILOVER shop COORDINATED', 'SENTINEL FAILOVER shop'];
    expect(connect(next).ask(...twice)).toEqual([OK, expect.stringMatching(/^-INPROG/)]);
    scenario.awaitNewLeader(next);
  });

  test('CKQUORUM counts the nodes that are up, and FAILOVER needs another one', () => {
    const { scenario, leader, one, other, connect } = start();
    const client = connect(leader);
    const verdicts = [one, other].map((id) => {
      scenario.kill(id);
      scenario.until(() => !scenario.state(leader).memberWatch.linksUp.has(id as never));
      return `${ask(client, 'SENTINEL CKQUORUM shop')}`.split(' usable')[0];
    });
    expect(verdicts).toEqual(['OK 2', 'NOQUORUM 1']);
    expect(ask(client, 'SENTINEL FAILOVER shop')).toMatch(/^NOGOODSLAVE/);
  });

  test('with follower-role replica, the roles agree with SENTINEL, and a replica still writes', () => {
    const { scenario, leader, one, other, connect, addressOf, set } = start();
    const [master, replica] = [connect(leader), connect(one)];
    expect(ask(replica, 'ROLE')![0]).toBe('master');
    set({ name: 'followerRole', value: 'replica' });
    const offset = `${scenario.replica(leader)!.store.appliedIndex}`;
    const [host, port] = addressOf(leader);
    expect(ask(replica, 'ROLE')).toEqual(['slave', host, port, 'connected', offset]);
    const listed = [one, other].map((id) => [...addressOf(id), offset]);
    expect(ask(master, 'ROLE')).toEqual(['master', offset, listed]);
    expect(ask(master, 'INFO')).toMatch(/role:master\r\nconnected_slaves:2\r\nslave0:ip=/);
    expect(ask(replica, 'INFO')).toContain(
      `role:slave\r\nmaster_host:${host}\r\nmaster_port:${port}`,
    );
    expect(column([ask(master, 'HELLO'), ask(replica, 'HELLO')], 'role')).toEqual([
      'master',
      'replica',
    ]);
    expect(replica.ask('SET k 1')).toEqual([OK]);
    scenario.kill(leader);
    scenario.until(() => !scenario.state(one).memberWatch.linksUp.has(leader as never));
    expect([ask(replica, MASTER), ask(replica, 'ROLE')![0]]).toEqual([addressOf(one), 'master']);
  });
});

describe('Sentinel without a login', () => {
  function startClosed() {
    const stage = start({ named: { ...USUAL_NAMED, sentinelWithoutLogin: 'on' } });
    const [admin, earlier] = [stage.connect(stage.leader), stage.connect(stage.one)];
    earlier.ask('PSUBSCRIBE *');
    expect(admin.ask('CONFIG SET requirepass pw')).toEqual([OK]);
    stage.scenario.until(() => earlier.isClosed);
    return { ...stage, admin, stranger: stage.connect(stage.one) };
  }

  test('opens these commands and no others', () => {
    const { one, connect } = startClosed();
    const open = COMMANDS.filter(({ name, arity }) => {
      const words = name.split('|');
      while (words.length < Math.abs(arity)) words.push('1');
      return !/^-(NOAUTH|ERR unknown subcommand)/.test(connect(one).ask(words)[0]!);
    });
    expect(open.map(({ name }) => name.replace('sentinel|', '')).join(' ')).toBe(
      'ping hello auth quit reset client|setname client|setinfo get-master-addr-by-name master ' +
        'masters replicas slaves sentinels myid ckquorum unsubscribe punsubscribe',
    );
  });

  test('shows addresses and switches, but no figures and no messages of clients', () => {
    const { scenario, leader, one, admin, stranger, addressOf } = startClosed();
    expect(ask(stranger, MASTER)).toEqual(addressOf(leader));
    const replicas = ask(stranger, 'SENTINEL REPLICAS shop');
    expect(column(replicas, 'slave-repl-offset')).toEqual(['0', '0']);
    expect(`${replicas}`).not.toContain(scenario.state(one).cluster);
    for (const line of ['SUBSCRIBE +switch-master news', 'PSUBSCRIBE n*'])
      expect(ask(stranger, line)).toBe('NOAUTH Authentication required.');
    stranger.ask('SUBSCRIBE +switch-master', 'PSUBSCRIBE *');
    expect(admin.ask('CONFIG SET notify-keyspace-events KEA')).toEqual([OK]);
    admin.ask('PUBLISH news secret', 'PUBLISH +switch-master secret', 'SET secret 1');
    expect(admin.ask('SENTINEL FAILOVER shop')).toEqual([OK]);
    const message = [leader, scenario.awaitNewLeader(leader)].flatMap(addressOf).join(' ');
    scenario.pass(500);
    expect(stranger.texts()).toEqual([message, message].map((it) => expect.stringContaining(it)));
  });

  test('ends with the setting, which the refusal names', () => {
    const { one, stranger, connect, set } = startClosed();
    stranger.ask('SUBSCRIBE +switch-master');
    set({ name: 'sentinelWithoutLogin', value: 'off' });
    expect(stranger.isClosed).toBe(true);
    expect(ask(connect(one), MASTER)).toMatch(/^NOAUTH .* sentinel-without-login on$/);
    for (const line of ['PING', 'HELLO 3', 'SUBSCRIBE +switch-master'])
      expect(ask(connect(one), line)).toMatch(/^NOAUTH/);
  });
});

describe('cluster mode', () => {
  test('is off by default', () => {
    const { one, connect, set } = start();
    const client = connect(one);
    for (const command of ['CLUSTER SLOTS', 'CLUSTER KEYSLOT a', 'READONLY']) {
      expect(ask(client, command)).toBe('ERR This instance has cluster support disabled');
    }
    set({ name: 'clusterMode', value: 'on' });
    expect(client.ask('READONLY', 'SET a 1', 'READWRITE')).toEqual([OK, OK, OK]);
    expect(ask(client, 'INFO')).toMatch(/redis_mode:cluster.*cluster_enabled:1/s);
    expect(ask(client, 'HELLO')).toContain('cluster');
    const slots = ['123456789', 'foo', '{foo}.a', 'a{}{foo}', '{{bar}}'].map((key) =>
      ask(client, `CLUSTER KEYSLOT ${key}`),
    );
    expect(slots).toEqual(['12739', '12182', '12182', '700', '4015']);
  });

  test('each node counts its own subscribers, so that the sum is right with and without READONLY', () => {
    const { leader, one, other, connect } = start(CLUSTER_MODE);
    for (const command of ['SUBSCRIBE c', 'SSUBSCRIBE c', 'PSUBSCRIBE c*'])
      connect(one).ask(command);
    connect(leader).ask('SUBSCRIBE c');
    const lines = ['NUMSUB c', 'SHARDNUMSUB c', 'NUMPAT', 'CHANNELS', 'SHARDCHANNELS'];
    const counts = (client: ScriptedRedisClient) =>
      lines
        .map((it) => ask(client, `PUBSUB ${it}`) ?? '')
        .join(' ')
        .trim();
    const clients = [leader, one, other].map(connect);
    const own = ['c,1 c,0 0 c', 'c,1 c,1 1 c c', 'c,0 c,0 0'];
    expect(clients.map(counts)).toEqual(own);
    for (const client of clients) client.ask('READONLY');
    expect(clients.map(counts)).toEqual(own);
  });

  test('has one master for all slots, and another after its death', () => {
    const { scenario, leader, one, other, connect, addressOf } = start(CLUSTER_MODE);
    const client = connect(one);
    const served = (): Plain[] => {
      const [[from, to, ...places]] = ask(client, 'CLUSTER SLOTS') as [Plain[][]];
      return [from!, to!, ...places.map((place) => place.slice(0, 2))];
    };
    expect(served()).toEqual(['0', '16383', ...[leader, one, other].map(addressOf)]);
    const [master, own] = [connect(leader), client].map((it) => ask(it, 'CLUSTER MYID'));
    const lines = `${ask(client, 'CLUSTER NODES')}`.split('\n');
    expect(lines[0]).toMatch(
      new RegExp(`^${master} \\S+@\\d+ master - 0 0 \\d+ connected 0-16383$`),
    );
    expect(lines[1]).toMatch(new RegExp(`^${own} \\S+ myself,slave ${master} 0 0 \\d+ connected$`));
    expect(ask(client, `CLUSTER REPLICAS ${master}`)).toEqual(lines.slice(1, 3));
    expect(ask(client, `CLUSTER SLAVES ${own}`)).toBe('ERR The specified node is not a master');
    expect(ask(client, 'CLUSTER REPLICAS x')).toBe('ERR Unknown node x');
    scenario.kill(leader);
    const next = scenario.awaitNewLeader(leader);
    scenario.pass(200);
    expect(served()).toEqual(['0', '16383', ...[next, one + other - next].map(addressOf)]);
    expect(ask(client, 'CLUSTER NODES')).not.toContain(master);
    const [nodes] = column(ask(client, 'CLUSTER SHARDS'), 'nodes');
    expect(column(nodes!, 'health').sort()).toEqual(['fail', 'online', 'online']);
    scenario.kill(other);
    scenario.until(() => client.isClosed);
    expect(ask(connect(one), 'CLUSTER INFO')).toMatch(/^cluster_state:fail/);
    expect(ask(connect(one), 'CLUSTER SLOTS')).toMatch(/^CLUSTERDOWN NO_LEADER/);
  });
});

describe('the clients of all nodes', () => {
  /** The nodes of the listed clients that have a name. */
  const nodesIn = (list: Plain): number[] =>
    [...`${list}`.matchAll(/ name=at(\d) .*\n/g)].map(([, id]) => Number(id));

  function startNamed(given: Partial<Settings> = {}) {
    const stage = start(given);
    const clients = [1, 2, 3].map(stage.connect);
    for (const [at, client] of clients.entries()) client.ask(`CLIENT SETNAME at${at + 1}`);
    const ids = clients.map((client) => ask(client, 'CLIENT ID'));
    return { ...stage, clients, ids, first: clients[0]! };
  }

  test('are listed with ids that differ, and are closed from any node', () => {
    const { scenario, clients, ids, first } = startNamed();
    expect(new Set(ids).size).toBe(3);
    const [list, pong] = first.ask('CLIENT LIST', 'PING');
    expect([nodesIn(list!), pong]).toEqual([[1, 2, 3], '+PONG\r\n']);
    expect(list).toMatch(new RegExp(`id=${ids[1]} .* name=at2 .* node=2\n`));
    clients[2]!.ask('SUBSCRIBE news');
    const forms = [
      'NODE 2',
      'NODE THIS',
      'NODE 9',
      'TYPE PUBSUB',
      `ID ${ids[0]} ${ids[2]}`,
      'NODE ALL TYPE NORMAL',
      'NAME at2 USER default',
      'NOT-FLAGS P SKIPME yes',
    ];
    const lists = forms.map((form) => nodesIn(ask(first, `CLIENT LIST ${form}`)));
    expect(lists).toEqual([[2], [1], [], [3], [1, 3], [1, 2], [2], [2]]);
    expect(nodesIn(first.ask('MULTI', 'CLIENT LIST', 'EXEC')[2]!)).toEqual([1]);

    const native = scenario.connect(2, 'tool');
    native.send(REQUEST.CALL, '', '', {
      value: encodeCommandList([{ words: ['CLIENT', 'LIST'] }]),
    });
    expect(nodesIn(native.answer()!.value)).toEqual([1, 2, 3]);

    const kill = `CLIENT KILL ID ${ids[1]}`;
    expect(first.ask('CLIENT KILL TYPE MASTER', `${kill} TYPE PUBSUB`, kill, kill)).toEqual([
      ':0\r\n',
      ':0\r\n',
      ':1\r\n',
      ':0\r\n',
    ]);
    scenario.pass(100);
    expect(clients.map(({ isClosed }) => isClosed)).toEqual([false, true, false]);
  });

  test('KILL with several ids closes clients of several nodes', () => {
    const { scenario, connect, clients, ids } = startNamed();
    const [admin, kill] = [connect(1), `CLIENT KILL ID ${ids.join(' ')}`];
    expect(admin.ask('MULTI', kill, 'EXEC')[2]).toMatch(/-ERR another node/);
    expect(admin.ask(kill, kill)).toEqual([':3\r\n', ':0\r\n']);
    scenario.pass(100);
    expect(clients.map(({ isClosed }) => isClosed)).toEqual([true, true, true]);
  });

  test('KILL with any filter closes what LIST shows, or gives an error', () => {
    const { scenario, connect, clients, first } = startNamed();
    expect(ask(first, 'CLIENT KILL NAME at2')).toBe('1');
    expect(ask(first, 'ACL SETUSER app reset on >pw -@all')).toBe('OK');
    scenario.converge();
    const logIn = (node: number) => {
      const client = connect(node);
      expect(ask(client, 'AUTH app pw')).toBe('OK');
      return client;
    };
    const ofApp = [1, 2, 2, 3].map(logIn);
    expect(first.ask('MULTI', 'CLIENT KILL USER app', 'EXEC')[2]).toMatch(/-ERR another node/);
    expect(first.ask('CLIENT KILL USER app', 'PING')).toEqual([':4\r\n', '+PONG\r\n']);
    ofApp.push(logIn(1), logIn(2));
    scenario.pause(3);
    expect(ask(first, 'CLIENT KILL USER app')).toMatch(
      /^ERR 2 clients were closed, but node 3 does not/,
    );
    scenario.pass(100);
    expect(ofApp.every(({ isClosed }) => isClosed)).toBe(true);
    expect(clients.map(({ isClosed }) => isClosed)).toEqual([false, true, false]);
  });

  test('a silent node delays all that ask by a bounded time, and a dead one by none', () => {
    const { scenario, connect, ids, first } = startNamed();
    const askers = Array.from({ length: 20 }, () => connect(1));
    scenario.pause(3);
    const since = scenario.nowUs();
    for (const asker of askers) asker.send(['CLIENT LIST']);
    for (const asker of askers) expect(nodesIn(asker.texts(1)[0]!)).toEqual([1, 2]);
    expect(scenario.nowUs() - since).toBeLessThan(1000 * (scenario.timeouts(4) + 250));
    expect(scenario.state(1).directory.pollsSent).toBe(2);
    for (const command of ['CLIENT LIST NODE 3', `CLIENT KILL ID ${ids[2]}`]) {
      expect(ask(first, command)).toMatch(/^ERR node 3 does not answer/);
    }
    scenario.kill(3);
    scenario.pass(200);
    const later = scenario.nowUs();
    expect(nodesIn(ask(first, 'CLIENT LIST'))).toEqual([1, 2]);
    expect(scenario.nowUs() - later).toBeLessThan(1000 * scenario.timeouts(1));
  });

  test('a node holds a bounded number of such requests', () => {
    const { scenario, first } = startNamed();
    const { answered } = scenario.state(1).directory;
    const held = { connection: 0, slot: 0, reply: () => () => {} };
    scenario.state(1).directory.polls.push({
      question: { kind: 'LIST', node: 3, text: '' },
      held: new Array(1024).fill(held),
      answers: new Map([[3, null]]),
      sent: { number: 0, until: scenario.state(1).now + 1000 },
    });
    expect(ask(first, 'CLIENT LIST')).toMatch(/^TRYAGAIN OVERLOADED/);
    expect(scenario.state(1).counters.overloaded).toBe(1);
    scenario.pass(1200);
    expect([answered, nodesIn(ask(first, 'CLIENT LIST'))]).toEqual([[], [1, 2, 3]]);
  });

  test('an upgraded cluster keeps to one node until the setting changes', () => {
    const { ids, first, set } = startNamed({});
    set({ name: 'clientList', value: 'node' });
    expect(nodesIn(ask(first, 'CLIENT LIST'))).toEqual([1]);
    expect(ask(first, `CLIENT KILL ID ${ids[1]}`)).toBe('0');
    expect(nodesIn(ask(first, 'CLIENT LIST NODE ALL'))).toEqual([1, 2, 3]);
    set({ name: 'clientList', value: 'cluster' });
    expect(nodesIn(ask(first, 'CLIENT LIST'))).toEqual([1, 2, 3]);
  });
});
