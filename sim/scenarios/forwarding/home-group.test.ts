import { describe, expect, test } from 'vitest';
import { FEATURE_LEVEL_MAX } from '../../../src/core/capabilities.ts';
import { USUAL_NAMED } from '../../../src/core/named-settings.ts';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import { HOME_GROUP } from '../../../src/core/types.ts';
import { FAMILY } from '../../check/reference/scripts/family.ts';
import { bulk } from '../redis-client.ts';
import { SpreadCluster } from '../spread-cluster.ts';

const OK = '+OK\r\n';
const named = { ...USUAL_NAMED, spreadPrefixes: 'cache: session:' };
/** Its `group` is the home group, and its clients connect to a node without a replica of it. */
const start = () => new SpreadCluster({}, { named });
const list = (...items: string[]): string => `*${items.length}\r\n${items.map(bulk).join('')}`;

describe('the home group works as one group does', () => {
  test('its keys need no tag in a command or a transaction, in any database', () => {
    const cluster = start();
    expect(cluster.group).toBe(HOME_GROUP);
    const client = cluster.connect();
    expect(client.ask('MSET a 1 {b} 2 cache 3', 'RENAME a {c}', 'COPY {c} d DB 3')).toEqual([
      OK,
      OK,
      ':1\r\n',
    ]);
    const exec = ['MULTI', 'INCR {b}', 'SELECT 3', 'INCR d', 'EXEC'];
    expect(client.ask('WATCH {b} {c}', ...exec).at(-1)).toBe(`*3\r\n:3\r\n${OK}:2\r\n`);
  });

  test('a blocking move between its keys is woken by a write at another node', () => {
    const cluster = start();
    const [worker, producer] = [cluster.connect(), cluster.connect(cluster.leader)];
    worker.send(['BLMOVE wait active RIGHT LEFT 0']);
    cluster.scenario.pass(40);
    producer.ask('LPUSH wait job');
    expect(worker.texts(1)).toEqual([bulk('job')]);
  });

  test('it may hold all of maxmemory, of which a spread key gets only a share', () => {
    const client = new SpreadCluster({}, { named: { ...named, maxmemory: 12_000 } }).connect();
    const value = 'v'.repeat(8_000);
    const refused = expect.stringMatching(/^-OOM/);
    const replies = ['job', 'cache:1', 'other'].flatMap((key) => client.ask(`SET ${key} ${value}`));
    expect(replies).toEqual([OK, refused, refused]);
  });

  test('a lease holds keys of any name', () => {
    const client = start().connect();
    client.send(['MSET a 1 b 2', 'LEASE GRANT lock 60000']);
    const token = textOf(client.read(2)[1]!);
    client.ask(`LEASE ATTACH lock ${token} 2 a b`, `LEASE REVOKE lock ${token}`);
    expect(client.ask('EXISTS a b')).toEqual([':0\r\n']);
  });

  test('a script uses any key that is not spread, without declaring it', () => {
    const client = start().connect();
    const call = (words: string) => ['EVAL', FAMILY.call.source, '0', ...words.split(' ')];
    const refused = expect.stringMatching(/^-ERR .* non local key .* start with cache: session: /);
    const scripts = ['MSET job:1 a {b} b', 'KEYS job:*', 'GET cache:1', 'KEYS *', 'DBSIZE'];
    expect(client.ask(...scripts.map(call))).toEqual([
      OK,
      list('job:1'),
      refused,
      refused,
      refused,
    ]);
  });

  test('SORT follows patterns, unless they lead to a spread key', () => {
    const client = start().connect();
    client.ask('RPUSH ids 1 2', 'MSET w1 9 w2 8 1 one 2 two', 'RPUSH names 1 cache:1');
    client.ask('RPUSH cache:ids 1');
    const refused = expect.stringMatching(/^-ERR a pattern of SORT names a key that spread-/);
    expect(
      client.ask(
        'SORT ids BY w* GET *',
        'SORT ids BY w* STORE sorted',
        'SORT names ALPHA GET *',
        'SORT ids BY cache:*',
        'SORT cache:ids BY w*',
      ),
    ).toEqual([
      list('two', 'one'),
      ':2\r\n',
      refused,
      refused,
      expect.stringMatching(/^-CROSSSLOT/),
    ]);
  });

  test('a transaction lists its keys by a pattern, with the cursor of a lone SCAN', () => {
    const client = start().connect();
    const keys = Array.from({ length: 12 }, (_, at) => `job:${at}`);
    client.ask(...keys.map((key) => `SET ${key} v`), 'SET cache:1 v');
    expect(client.ask('MULTI', 'KEYS job:11*', 'DEL job:x', 'EXEC').at(-1)).toBe(
      `*2\r\n${list('job:11')}:0\r\n`,
    );
    const found: string[] = [];
    let cursor = '0';
    for (let page = 0; page === 0 || cursor !== '0'; page++) {
      const scan = `SCAN ${cursor} MATCH job:* COUNT 2`;
      client.send(page % 2 === 0 ? [scan] : ['MULTI', scan, 'EXEC']);
      const reply = page % 2 === 0 ? client.read(1)[0]! : client.read(3)[2]!.items[0]!;
      cursor = textOf(reply.items[0]!)!;
      found.push(...reply.items[1]!.items.map((item) => textOf(item)!));
    }
    expect(found.toSorted()).toEqual(keys.toSorted());
    expect(client.ask('KEYS ca*', 'DBSIZE')).toEqual([list('cache:1'), ':13\r\n']);
  });

  test('messages keep the order of their connection, in and outside transactions', () => {
    const cluster = start();
    const [writer, listener] = [cluster.connect(), cluster.connect()];
    listener.ask('SUBSCRIBE news');
    writer.ask('PUBLISH news m1', 'MULTI', 'SET a 1', 'PUBLISH news m2', 'EXEC', 'PUBLISH news m3');
    expect(listener.texts(3).map((text) => /m\d/.exec(text)![0])).toEqual(['m1', 'm2', 'm3']);
  });
});

describe('spread keys', () => {
  test('tags join them, and a refusal names their prefix', () => {
    const cluster = start();
    const client = cluster.connect();
    const [one, other] = [cluster.keyOf(2, 'cache:'), cluster.keyOf(3, 'cache:')];
    expect(
      client.ask(
        'MSET cache:{u}:a 1 session:{u} 2',
        'MGET a cache:{u}:a',
        `MSET ${one} 1 ${other} 2`,
        'MSET {u} 1 session:{u} 2',
        'MSET session:{user1}.name 1 session:{user1}.mail 2',
      ),
    ).toEqual([
      OK,
      `*2\r\n$-1\r\n${bulk('1')}`,
      expect.stringMatching(/^-CROSSSLOT .* start with cache: are spread; give them a common tag/),
      expect.stringMatching(
        /^-CROSSSLOT [^.]* session: are spread, and no tag puts.* as in session:{user1}.name/,
      ),
      OK,
    ]);
    for (const command of ['KEYS ca*', 'DBSIZE', 'FLUSHDB']) {
      expect(client.ask('MULTI', command, 'EXEC')[2]).toMatch(/^-CROSSSLOT .* cache: session:/);
    }
  });

  test('a message waits for an earlier write of one', () => {
    const cluster = start();
    const { scenario } = cluster;
    const group = scenario.groups.find((id) => id > 1 && scenario.leader(id) !== cluster.leader)!;
    const [writer, listener] = [cluster.connect(cluster.leader), cluster.connect()];
    listener.ask('SUBSCRIBE news');
    const rule = scenario.hold(cluster.leader, scenario.leader(group)!);
    writer.send([`SET ${cluster.keyOf(group, 'cache:')} 1`, 'PUBLISH news done']);
    scenario.pass(40);
    expect(listener.texts()).toEqual([]);
    scenario.release(rule);
    expect(writer.texts(2)).toEqual([OK, ':1\r\n']);
    expect(listener.texts(1)[0]).toContain('done');
  });
});

test('after a change of leader, a read does not run behind a write of another home key', () => {
  const cluster = start();
  const client = cluster.connect();
  cluster.loseReplies(() => client.send(['GET a', 'INCR b']));
  expect(client.texts(2)).toEqual([expect.stringMatching(/^-/), ':1\r\n']);
});

test.each([
  ['spread prefixes', named],
  ['the usual settings', USUAL_NAMED],
])('an older node joins a cluster with %s only once it is upgraded', (_, settings) => {
  const cluster = new SpreadCluster({}, { named: settings }, 1);
  const { scenario } = cluster;
  let level = FEATURE_LEVEL_MAX - 1;
  for (const id of [1, 2, 3, 4]) {
    const { levels } = scenario.state(id);
    const note = levels.note.bind(levels);
    levels.note = (member, named) => note(member, member.id === 5 ? level : named);
  }
  const hasLog = (): boolean => (scenario.replica(5)?.store.appliedIndex ?? 0) > 0;
  scenario.start(5);
  expect(cluster.operator().ask('MEMBER ADD 5 node:5')[0]).not.toMatch(/^-/);
  scenario.pass(3000);
  expect(hasLog()).toBe(false);
  level = FEATURE_LEVEL_MAX;
  scenario.until(hasLog);
});
