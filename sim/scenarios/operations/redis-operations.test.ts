/** What an operator uses to find a noisy client: CLIENT, INFO, SLOWLOG and MONITOR. */
import { expect, test } from 'vitest';
import { encodeCommandList } from '../../../src/core/commands/payload.ts';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import { REQUEST } from '../../../src/core/protocol/wire.ts';
import type { Client } from '../client.ts';
import { startSettled } from '../directed.ts';
import { ScriptedRedisClient } from '../redis-client.ts';

const OK = '+OK\r\n';

function start() {
  const scenario = startSettled(3);
  const node = scenario.follower();
  const connect = (at = node) => new ScriptedRedisClient(scenario, at);
  return { scenario, node, connect, client: connect() };
}

function call(native: Client, ...words: string[]): string {
  native.send(REQUEST.CALL, '', '', { value: encodeCommandList([{ words }]) });
  return native.answer()!.value;
}

const idOf = (client: ScriptedRedisClient): string => client.ask('CLIENT ID')[0]!.slice(1, -2);

function slowLog(client: ScriptedRedisClient) {
  client.send(['SLOWLOG GET -1']);
  return client.read(1)[0]!.items.map(({ items }) => {
    expect(items).toHaveLength(6);
    const words = items[3]!.items.map(textOf).join(' ');
    return { micros: Number(textOf(items[2]!)), words, name: textOf(items[5]!) };
  });
}

test('CLIENT LIST shows Redis clients and native ones, and KILL closes either', () => {
  const { scenario, node, connect, client } = start();
  const other = connect();
  const id = idOf(other);
  other.ask('CLIENT SETNAME job', 'CLIENT SETINFO LIB-NAME lib', 'CLIENT NO-EVICT ON');
  other.ask('MULTI', 'GET a');
  const native = scenario.connect(node, 'tool');
  native.put('k', 'v');
  native.answer();
  const [list] = client.ask('CLIENT LIST');
  expect(list).toMatch(
    new RegExp(
      `id=${id} addr=redis laddr= name=job .*flags=xe .*multi=1 .*cmd=get .*lib-name=lib `,
    ),
  );
  expect(list).toMatch(/addr=tool .* cmd=set .* resp=0 .* tot-cmds=1\b/);
  expect(client.ask('CLIENT INFO', 'PING')[0]).toMatch(/flags=N .*cmd=client\|info .*lib-ver=\s/);
  expect(call(native, 'CLIENT', 'LIST', 'ID', id)).toMatch(/^=\d+\r\ntxt:id=\d+ .*job.*\n\r\n$/);
  expect(
    client.ask(`CLIENT KILL ID ${id}`, 'CLIENT KILL tool', 'CLIENT KILL tool', 'CLIENT KILL ID 0'),
  ).toEqual([
    ':1\r\n',
    OK,
    '-ERR No such client\r\n',
    '-ERR client-id should be greater than 0\r\n',
  ]);
  scenario.until(() => other.isClosed && native.isClosed);
  const kill = `CLIENT KILL ID ${idOf(client)}`;
  expect(client.ask(kill, `${kill} SKIPME NO`, 'PING')).toEqual([':0\r\n', ':1\r\n']);
  expect(client.isClosed).toBe(true);
});

test('CLIENT REPLY drops replies, errors too, and the commands still run', () => {
  const { client } = start();
  client.send(['CLIENT REPLY SKIP', 'SET n 1', 'GET n', 'CLIENT REPLY OFF', 'INCR n', 'NOPE']);
  client.send(['KEYS *', 'CLIENT REPLY SKIP', 'GET n', 'GET n', 'CLIENT REPLY ON', 'GET n']);
  client.send(['CLIENT REPLY OFF', 'RESET']);
  expect(client.texts(4)).toEqual(['$1\r\n1\r\n', OK, '$1\r\n2\r\n', '+RESET\r\n']);
});

test("INFO counts the commands of the node's own clients", () => {
  const { scenario, node, connect, client } = start();
  const atLeader = connect(scenario.leader()!);
  atLeader.ask('CONFIG RESETSTAT');
  client.ask('CONFIG RESETSTAT', 'SET a x', 'SET gone x PX 1', 'GET a', 'GET b', 'MGET a b c');
  client.ask('INCR a', 'GET', 'NOPE', 'MULTI', 'INCR a', 'SET b 1', 'EXEC', 'KEYS *');
  const native = scenario.connect(node, 'tool');
  native.get('a');
  native.answer();
  scenario.pass(2_000);
  const [info] = client.ask('INFO all');
  for (const line of [
    /keyspace_hits:3\r\nkeyspace_misses:3\r/,
    /total_error_replies:4\r/,
    /expired_keys:1\r/,
    /total_commands_processed:13\r/,
    /cmdstat_get:calls=3,.*,rejected_calls=1,failed_calls=0/,
    /cmdstat_set:calls=3,/,
    /cmdstat_incr:calls=2,.*,rejected_calls=0,failed_calls=2/,
    /cmdstat_keys:calls=1,/,
    /errorstat_ERR:count=4\r/,
  ])
    expect(info).toMatch(line);
  expect(atLeader.ask('INFO stats')[0]).toContain('keyspace_hits:0\r');
  const [, after] = client.ask('CONFIG RESETSTAT', 'INFO all');
  expect(after).toMatch(/expired_keys:0\r.*keyspace_hits:0\r/s);
  expect(after).not.toMatch(/cmdstat_get|errorstat_/);
});

test('SLOWLOG names the stage that was slow', () => {
  const { scenario, connect, client } = start();
  const leader = scenario.leader()!;
  const atLeader = connect(leader);
  atLeader.ask('CLIENT SETNAME job');
  for (const one of [client, atLeader]) one.ask('CONFIG SET slowlog-log-slower-than 30000');
  atLeader.ask('SET quick v');
  for (const id of scenario.others(leader)) scenario.stallDisk(id, 60);
  atLeader.ask('SET behind v');
  scenario.slowSyncs(50);
  scenario.pass(200);
  atLeader.ask(`SET disk ${'v'.repeat(130)}`);
  client.ask('SET far 1', 'SET far 2');
  expect(slowLog(atLeader)).toMatchObject([
    { words: `SET disk ${'v'.repeat(128)}... (2 more bytes)`, name: 'job stage=fsync' },
    { words: 'SET behind v', name: 'job stage=replicate' },
  ]);
  const [far, ...rest] = slowLog(client);
  expect([far, rest]).toMatchObject([{ words: 'SET far 1', name: 'stage=forward' }, []]);
  expect(far!.micros).toBeGreaterThanOrEqual(50_000);
});

test('the slow log keeps its newest entries, and no password', () => {
  const { client } = start();
  client.ask('CONFIG SET slowlog-log-slower-than 0 slowlog-max-len 3');
  client.ask('GET a', 'AUTH default secret', 'HELLO 2 AUTH default secret');
  client.ask(`DEL${' k'.repeat(40)}`);
  expect(slowLog(client).map(({ words }) => words)).toEqual([
    `DEL${' k'.repeat(30)} ... (10 more arguments)`,
    `HELLO${' (redacted)'.repeat(4)}`,
    'AUTH (redacted) (redacted)',
  ]);
  client.ask('CONFIG SET slowlog-log-slower-than -1');
  expect(client.ask('SLOWLOG LEN', 'SLOWLOG RESET', 'GET a', 'SLOWLOG LEN')).toEqual([
    ':3\r\n',
    OK,
    '$-1\r\n',
    ':0\r\n',
  ]);
});

test('a password that is given to SETTINGS SET by mistake is shown nowhere', () => {
  const { scenario, node, connect, client } = start();
  const monitor = connect();
  monitor.ask('MONITOR');
  client.ask('CONFIG SET slowlog-log-slower-than 0');
  expect(client.ask('SETTINGS SET requirepass secret')[0]).toContain('Use CONFIG SET');
  call(scenario.connect(node, 'tool'), 'SETTINGS', 'SET', 'requirepass', 'secret');
  client.ask('MULTI', 'SETTINGS SET requirepass secret', 'EXEC', 'GET a');
  const logged = slowLog(client).map(({ words }) => words);
  expect(logged.join()).not.toContain('secret');
  expect(logged).toContain('SETTINGS SET (redacted) (redacted)');
  for (let line = ''; !line.includes('"GET"');) {
    line = monitor.texts(1)[0]!;
    expect(line).not.toContain('secret');
  }
});

test("MONITOR shows this node's clients, without passwords, until RESET", () => {
  const { scenario, node, connect, client } = start();
  const monitor = connect();
  expect(monitor.ask('MONITOR')).toEqual([OK]);
  connect(scenario.leader()!).ask('GET elsewhere');
  client.ask('GET a', 'GET a', 'AUTH secret', 'HELLO 2 AUTH default secret', 'SLOWLOG LEN');
  client.ask('SELECT 1', ['set', 'k', '"\r\n\xff']);
  const native = scenario.connect(node, 'tool');
  native.put('k', 'v');
  native.answer();
  call(native, 'STRLEN', 'k');
  expect(monitor.texts(8).map((line) => /^\+\d+\.\d{6} (.*)\r\n$/.exec(line)![1])).toEqual([
    '[0 redis] "GET" "a"',
    '[0 redis] "GET" "a"',
    '[0 redis] "AUTH" "(redacted)"',
    `[0 redis] "HELLO"${' "(redacted)"'.repeat(4)}`,
    '[0 redis] "SELECT" "1"',
    '[1 redis] "set" "k" "\\"\\r\\n\\xff"',
    '[0 tool] "SET" "k" "v"',
    '[0 tool] "STRLEN" "k"',
  ]);
  expect(monitor.ask('RESET')).toEqual(['+RESET\r\n']);
  client.ask('GET a');
  expect(monitor.ask('PING', 'MONITOR', 'QUIT')).toEqual(['+PONG\r\n', OK, OK]);
});

test('CONFIG SET checks and keeps the settings for encodings, and changes all or none', () => {
  const { client } = start();
  expect(
    client.ask(
      'CONFIG SET hash-max-ziplist-value 1kb',
      'CONFIG SET hash-max-listpack-value 5 list-max-listpack-size x',
      'CONFIG GET hash-max-listpack-value',
    ),
  ).toEqual([
    OK,
    expect.stringContaining("'list-max-listpack-size') - argument couldn't be parsed"),
    '*2\r\n$23\r\nhash-max-listpack-value\r\n$4\r\n1024\r\n',
  ]);
});
