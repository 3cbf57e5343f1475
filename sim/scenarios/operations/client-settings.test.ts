/** The settings `timeout`, `maxclients` and `requirepass`, as Redis clients see them. */
import { expect, test } from 'vitest';
import { SettingsClient } from '../../workloads/redis/settings-client.ts';
import { startScenario } from '../directed.ts';
import { LentClient } from '../lent-client.ts';

const OK = '+OK\r\n';
const PONG = '+PONG\r\n';

function start(place = 'follower') {
  const scenario = startScenario(3, {}, { clients: 0 });
  scenario.awaitLeader();
  scenario.converge();
  const node = place === 'leader' ? scenario.awaitLeader() : scenario.follower();
  const connect = () => new LentClient(scenario, node);
  const admin = connect();
  expect(admin.ask('SET k v')).toEqual([OK]);
  scenario.converge();
  return { scenario, connect, admin };
}

test('timeout closes idle clients, but none that waits or that only the reader serves', () => {
  const { scenario, connect, admin } = start('leader');
  const [reader, silent] = [connect(), connect()];
  const waiting = ['SUBSCRIBE c', 'BLPOP list 0', 'CHANGES WATCH w KEY k'].map((line) => {
    const client = connect();
    client.send(['HELLO 3', line]);
    return client;
  });
  expect(admin.ask('CONFIG SET timeout 2')).toEqual([OK]);
  reader.awaitLoan();
  for (let second = 1; second <= 4; second++) {
    scenario.pass(1000);
    reader.askDirectly('GET k');
    if (second === 1) expect(admin.isClosed).toBe(false);
  }
  expect([admin.isClosed, silent.isClosed, reader.isClosed]).toEqual([true, true, false]);
  scenario.pass(2500);
  expect(reader.isClosed).toBe(true);
  const monitor = connect();
  monitor.ask('MONITOR');
  scenario.pass(2500);
  expect([...waiting, monitor].map((it) => it.isClosed)).toEqual([false, false, false, false]);
});

test('maxclients refuses a client with the error of Redis, until another leaves', () => {
  const { scenario, connect, admin } = start();
  expect(admin.ask('CONFIG SET maxclients 2')).toEqual([OK]);
  scenario.converge();
  expect(connect().ask('PING')).toEqual([PONG]);
  expect(connect().ask('PING')).toEqual(['-ERR max number of clients reached\r\n']);
  const silent = connect();
  scenario.until(() => silent.isClosed);
  expect(admin.ask('INFO')[0]).toMatch(/maxclients:2\r.*rejected_connections:2\r/s);
  admin.ask('QUIT');
  scenario.until(() => admin.isClosed);
  expect(connect().ask('PING')).toEqual([PONG]);
});

test.each(['leader', 'follower'])('requirepass at a %s locks out all but its sender', (place) => {
  const { scenario, connect, admin } = start(place);
  expect(admin.ask('CONFIG SET cluster-name a requirepass one', 'SET k 1')).toEqual([OK, OK]);
  expect(admin.ask('SETTINGS SET requirepass two')).toEqual([
    '-ERR Use CONFIG SET requirepass\r\n',
  ]);
  expect(admin.ask('CONFIG SET requirepass two')).toEqual([OK]);
  expect(admin.ask('CONFIG SET requirepass three quota 1025gb')[0]).toMatch(/^-ERR .*'quota'/);
  scenario.converge();
  expect(connect().ask('GET k', 'AUTH one', 'AUTH two').join()).toMatch(
    /^-NOAUTH.*-WRONGPASS.*\+OK/s,
  );
  expect(admin.ask('CONFIG GET requirepass', ['CONFIG', 'SET', 'requirepass', ''])).toEqual([
    '*0\r\n',
    OK,
  ]);
  scenario.converge();
  expect(connect().ask('SET k 2')).toEqual([OK]);
});

test('CONFIG SET and the commands that it sends give no way around the rights to each other', () => {
  const { scenario, connect, admin } = start();
  admin.ask(
    'ACL SETUSER tuner reset on nopass -@all +config|set',
    'ACL SETUSER ops reset on nopass +@all -config',
  );
  scenario.converge();
  const marks = (...lines: string[]) =>
    connect()
      .ask(...lines)
      .map((it) => /\w+/.exec(it)![0])
      .join(' ');
  const changes = ['timeout 90', 'requirepass x', 'durability unsafe', 'cluster-mode on'].map(
    (it) => `CONFIG SET ${it}`,
  );
  expect(marks('AUTH tuner x', ...changes)).toBe('OK OK NOPERM NOPERM NOPERM');
  expect(marks('AUTH ops x', 'SETTINGS SET timeout 1')).toBe('OK NOPERM');
  const invalid = [
    'feature-level 7',
    'groups 2',
    'timeout x',
    'timeout 1 timeout 2',
    'quota 9999999999999',
  ];
  expect(marks(...invalid.map((it) => `SETTINGS SET ${it}`))).toBe('ERR ERR ERR ERR ERR');
  expect(admin.ask('SETTINGS GET timeout', 'SETTINGS GET replicas')).toEqual([
    '$2\r\n90\r\n',
    '$-1\r\n',
  ]);
});

test("the random operator's changes reach the log, and agree with the reference store", () => {
  const { scenario, admin } = start();
  const before = admin.ask('CONFIG GET *');
  const operator = new SettingsClient(scenario);
  operator.start(10);
  scenario.pass(3000);
  operator.end();
  scenario.converge();
  expect(admin.ask('CONFIG GET *')).not.toEqual(before);
});

test('CONFIG SET does not lower the quota below the stored size', () => {
  const { scenario, admin } = start();
  expect(admin.ask('CONFIG SET quota 4')[0]).toMatch(/bytes are stored.*--force/);
  expect(admin.ask('CONFIG SET quota 1mb', 'SETTINGS SET quota 2')).toEqual([OK, OK]);
  scenario.converge();
  expect(admin.ask('CONFIG SET quota 2', 'CONFIG SET quota 4')).toEqual([OK, OK]);
});
