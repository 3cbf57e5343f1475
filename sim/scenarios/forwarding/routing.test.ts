import { describe, expect, test } from 'vitest';
import { latin1, latin1Bytes } from '../../../src/core/commands/arguments.ts';
import { encodeCommandList } from '../../../src/core/commands/payload.ts';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import { FLAG, REQUEST } from '../../../src/core/protocol/wire.ts';
import { TX } from '../../../src/core/transaction.ts';
import {
  decodePage,
  decodeRows,
  encodeTransaction,
} from '../../../src/core/transaction-objects.ts';
import { STATUS } from '../../../src/core/types.ts';
import { FAMILY } from '../../check/reference/scripts/family.ts';
import { shaOf } from '../../check/reference/scripts/rows.ts';
import { type Client, within } from '../client.ts';
import { bulk, type ScriptedRedisClient } from '../redis-client.ts';
import { SpreadCluster } from '../spread-cluster.ts';

const OK = '+OK\r\n';
const NULL = '$-1\r\n';
const CROSSSLOT = expect.stringMatching(/^-CROSSSLOT .* tag/);
const names = (count: number, prefix = 'k') => Array.from({ length: count }, (_, n) => prefix + n);

function scanAll(client: ScriptedRedisClient, options: string) {
  const keys: string[] = [];
  let [cursor, pages] = ['0', 0];
  do {
    client.send([`SCAN ${cursor} ${options}`]);
    const [next, page] = client.read(1)[0]!.items;
    cursor = textOf(next!)!;
    keys.push(...page!.items.map((item) => textOf(item)!));
    expect(++pages).toBeLessThan(100);
  } while (cursor !== '0');
  return { keys: keys.sort(), pages };
}

describe('a Redis client sees one server', () => {
  test('listing, counting and flushing cover all groups', () => {
    const client = new SpreadCluster().connect();
    const keys = names(40);
    client.ask(...keys.map((key) => `SET ${key} v`), 'SET {t}1 v EX 100', 'SET {t}2 v');
    expect(scanAll(client, 'MATCH k* COUNT 3').keys).toEqual(keys.toSorted());
    expect(scanAll(client, 'MATCH {t}* COUNT 99')).toEqual({ keys: ['{t}1', '{t}2'], pages: 1 });
    client.send(['KEYS k*', ...names(30).map(() => 'RANDOMKEY')]);
    const [listed, ...drawn] = client.read(31);
    expect(listed!.items.map((item) => textOf(item)).sort()).toEqual(keys.toSorted());
    expect(new Set(drawn.map((reply) => textOf(reply))).size).toBeGreaterThan(10);
    expect(client.ask('SCAN x', 'DBSIZE')).toEqual(['-ERR invalid cursor\r\n', ':42\r\n']);
    expect(client.ask('SELECT 1', 'SET a 1', 'SET b 1', 'INFO keyspace')[3]).toMatch(
      /db0:keys=42,.*\r\ndb1:keys=2,/,
    );
    expect(client.ask('FLUSHDB', 'RANDOMKEY', 'SELECT 0', 'DBSIZE', 'FLUSHALL', 'DBSIZE')).toEqual([
      OK,
      NULL,
      OK,
      ':42\r\n',
      OK,
      ':0\r\n',
    ]);
  });

  test('INFO counts the keys of groups that the node does not hold', () => {
    const cluster = new SpreadCluster();
    const client = cluster.connect();
    client.ask(...cluster.keysOfAll().map((key) => `SET ${key} v EX 100`));
    cluster.scenario.until(() => client.ask('INFO')[0]!.includes('db0:keys=3,expires=3,'));
  });

  test('commands on several keys keep their place in a pipeline', () => {
    const cluster = new SpreadCluster();
    const [a, b, c] = cluster.keysOfAll();
    const all = `${c} ${a} none ${b} ${a}`;
    expect(
      cluster
        .connect()
        .ask(
          `SET ${a} 1`,
          `SET ${c} 3`,
          `MGET ${all}`,
          `SET ${b} 2`,
          `EXISTS ${all}`,
          `TOUCH ${all}`,
          `DEL ${a} ${b}`,
          `UNLINK ${all}`,
          `GET ${c}`,
        )
        .slice(2),
    ).toEqual([
      `*5\r\n${bulk('3')}${bulk('1')}${NULL}${NULL}${bulk('1')}`,
      OK,
      ':4\r\n',
      ':4\r\n',
      ':2\r\n',
      ':1\r\n',
      NULL,
    ]);
  });

  test('what must be atomic needs a tag', () => {
    const cluster = new SpreadCluster();
    const client = cluster.connect();
    const [a, b] = cluster.keysOfAll();
    for (const command of [
      `MSET ${a} 1 ${b} 2`,
      `RENAME ${a} ${b}`,
      `SINTER ${a} ${b}`,
      `WATCH ${a} ${b}`,
    ]) {
      expect(client.ask(command, 'UNWATCH'), command).toEqual([CROSSSLOT, OK]);
    }
    for (const command of [`DEL ${a} ${b}`, 'DBSIZE', 'FLUSHALL', 'SCAN 0']) {
      expect(client.ask('MULTI', command, 'EXEC')[2], command).toEqual(CROSSSLOT);
    }
    const exec = ['MULTI', 'MSET {a}1 x {a}2 y', 'EXEC'];
    expect(client.ask('WATCH {a}1', `MGET ${a} ${b} {a}1`, ...exec).at(-1)).toBe(`*1\r\n${OK}`);
    expect(client.ask('WATCH {a}1', `DEL ${a} ${b} {a}1`, ...exec).at(-1)).toBe('*-1\r\n');
  });

  test('a script that ran in one group can be called by its SHA-1 in all, at every node', () => {
    const cluster = new SpreadCluster();
    const client = cluster.connect();
    const { source } = FAMILY.unlock;
    const sha = shaOf(source);
    const calls = cluster.keysOfAll().map((key) => `EVALSHA ${sha} 1 ${key} me`);
    const nulls = calls.map(() => NULL);
    expect(client.ask(['EVAL', source, '1', 'k', 'me'], ...calls).slice(1)).toEqual(nulls);
    const other = cluster.connect(cluster.leader);
    expect(other.ask(...calls)).toEqual(nulls);
    cluster.scenario.until(() => other.ask(`SCRIPT EXISTS ${sha}`)[0] === '*1\r\n:1\r\n');
    for (const reply of other.ask('SCRIPT FLUSH', ...calls).slice(1))
      expect(reply).toMatch(/^-NOSCRIPT/);
  });

  test('a message waits for the earlier writes of its connection', () => {
    const cluster = new SpreadCluster();
    const { scenario } = cluster;
    const [writer, listener] = [cluster.connect(), cluster.connect()];
    listener.ask('SUBSCRIBE news');
    const rule = scenario.hold(cluster.outsider, cluster.leader);
    writer.send(['SET {a} 1', 'PUBLISH news done']);
    scenario.pass(40);
    expect(listener.texts()).toEqual([]);
    scenario.release(rule);
    expect(writer.texts(2)).toEqual([OK, ':1\r\n']);
    expect(listener.texts(1)[0]).toContain('done');
  });
});

describe('a node without the replica hides a change of leader', () => {
  test('it gets the results of applied writes from the next leader, and sends the others again', () => {
    const cluster = new SpreadCluster();
    const client = cluster.connect();
    const [other] = cluster
      .keysOfAll()
      .filter((key) => cluster.scenario.groupOf(key) !== cluster.group);
    const near = cluster.keyOf(cluster.group, 'near');
    cluster.loseReplies(() =>
      client.send([`GET ${near}`, 'INCR {a}', `INCR ${other}`, 'INCR {a}']),
    );
    client.send(['INCR {a}', 'GET {a}']);
    expect(client.texts(6)).toEqual([NULL, ':1\r\n', ':1\r\n', ':2\r\n', ':3\r\n', bulk('3')]);
  });

  test('it refuses a read that a write of the same tag has overtaken', () => {
    const cluster = new SpreadCluster();
    const client = cluster.connect();
    cluster.loseReplies(() => client.send(['GET {a}', 'INCR {a}']));
    expect(client.texts(2)).toEqual([expect.stringMatching(/^-REFUSED /), ':1\r\n']);
  });

  test('a part of DEL is counted once', () => {
    const cluster = new SpreadCluster();
    const client = cluster.connect();
    const keys = cluster.keysOfAll();
    client.ask(...keys.map((key) => `SET ${key} v`));
    cluster.loseReplies(() => client.send([['DEL', ...keys]]));
    expect(client.texts(1)).toEqual([':3\r\n']);
  });

  test('counters stay exact while the leader leaves the cluster', () => {
    const cluster = new SpreadCluster();
    const { scenario, leader } = cluster;
    const client = cluster.connect();
    const keys = cluster.keysOfAll();
    expect(cluster.operator().ask(`MEMBER REMOVE ${leader}`)).toEqual([OK]);
    for (let count = 1; scenario.state(leader).roster.standing === 'member'; count++) {
      expect(client.ask(...keys.map((key) => `INCR ${key}`))).toEqual(
        keys.map(() => `:${count}\r\n`),
      );
      scenario.pass(50);
      expect(count).toBeLessThan(200);
    }
    expect(scenario.replica(cluster.outsider, cluster.group)).not.toBeNull();
  });

  test('a group without a quorum holds up only its own requests', () => {
    const cluster = new SpreadCluster({ replicas: 1, requestTimeoutMs: 1_000 });
    const { scenario } = cluster;
    const node = scenario.others(cluster.leader).find((id) => id !== scenario.leader())!;
    const client = cluster.connect(node);
    const [other] = cluster
      .keysOfAll()
      .filter((key) => scenario.leader(scenario.groupOf(key)) !== cluster.leader);
    scenario.kill(cluster.leader);
    expect(client.ask('INCR {a}', `INCR ${other}`)).toEqual([
      expect.stringMatching(/^-UNCERTAIN/),
      ':1\r\n',
    ]);
    expect(client.ask(`DEL {a} ${other}`, `MGET {a} ${other}`, `GET ${other}`)).toEqual([
      expect.stringMatching(/^-UNCERTAIN/),
      expect.stringMatching(/^-CLUSTERDOWN/),
      NULL,
    ]);
    const native = scenario.client(node);
    native.retry(() => native.openSession(), 'no session');
    native.putWithin(native.reply!.revision, 1, other!, 'v');
    expect(native.answer()!.status).toBe(STATUS.OK);
  });
});

describe('a native client needs no ring', () => {
  function open(client: Client): number {
    client.openSession();
    return client.answer()!.revision;
  }

  test('its session applies a retry once in every group, at any node', () => {
    const cluster = new SpreadCluster();
    const { scenario } = cluster;
    const [first, second] = [scenario.client(cluster.outsider), scenario.client(cluster.leader)];
    const session = open(first);
    const keys = cluster.keysOfAll();
    const flags = FLAG.TYPED | FLAG.SESSION | FLAG.REDIRECT;
    for (const [at, key] of keys.entries()) {
      for (const client of [first, second]) {
        client.send(REQUEST.INCREMENT, key, '5', { ...within(session, at + 1), flags });
        expect(client.answer()!.value).toBe('5');
      }
    }
    const value = encodeCommandList([{ words: ['DEL', ...keys] }]);
    for (const client of [first, second]) {
      client.send(REQUEST.CALL, '', '', { ...within(session, 9), value });
      expect(client.answer()!.value).toBe(':3\r\n');
    }
    first.closeSession(session, 10);
    scenario.until(() => scenario.replicas().every(({ store }) => store.sessions.count === 0));
  });

  test('a session that is used in one group stays open in the others', () => {
    const cluster = new SpreadCluster({}, { sessionIdleMs: 1_000 });
    const client = cluster.scenario.client(cluster.outsider);
    const session = open(client);
    const [busy, idle] = cluster.keysOfAll();
    const other = cluster.connect();
    for (let sequence = 1; sequence <= 20; sequence++) {
      other.ask(`SET ${idle} x`);
      client.putWithin(session, sequence, busy!, 'v');
      cluster.scenario.pass(100);
    }
    client.putWithin(session, 21, idle!, 'v');
    expect(client.answer()!.status).toBe(STATUS.OK);
  });

  test('its scan and its count cover all groups, and its stale reads any key', () => {
    const cluster = new SpreadCluster();
    const keys = names(30);
    cluster.connect().ask(...keys.map((key) => `SET ${key} v`), 'SET {a} far');
    const client = cluster.scenario.client(cluster.outsider);
    let bytes = '';
    client.onValue = (value) => {
      bytes = latin1(value);
    };
    const run = (step: Parameters<typeof encodeTransaction>[0][0]) => {
      client.send(REQUEST.READ, '', '', { value: encodeTransaction([step]) });
      client.answer();
      return decodeRows(latin1Bytes(bytes))[0]!.value;
    };
    const listed: string[] = [];
    let number = 0n;
    do {
      const filter = { value: latin1Bytes('*'), expected: latin1Bytes('k') };
      const page = decodePage(run({ operation: TX.SCAN, number, second: 1, ...filter }));
      listed.push(...page.keys.map((key) => latin1(key)));
      number = page.cursor;
      expect(listed.length).toBeLessThanOrEqual(keys.length);
    } while (number !== 0n);
    expect(listed.sort()).toEqual(keys.sort());
    expect(latin1(run({ operation: TX.COUNT }))).toBe('31');
    client.getStale('{a}');
    expect(client.answer()).toMatchObject({ value: 'far', staleMs: 0 });
  });
});
