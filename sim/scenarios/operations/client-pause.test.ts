/** CLIENT PAUSE and NO-TOUCH, and what else operators' tools call. */

import { describe, expect, test } from 'vitest';
import { storeCommand } from '../../../src/core/apply/table.ts';
import { Arguments, latin1Bytes } from '../../../src/core/commands/arguments.ts';
import { CommandList } from '../../../src/core/commands/payload.ts';
import { ListReader } from '../../../src/core/engine/transactions/payload-reader.ts';
import { USUAL_NAMED } from '../../../src/core/named-settings.ts';
import { REQUEST } from '../../../src/core/protocol/wire.ts';
import { groupCountFor } from '../../../src/core/router/ring.ts';
import type { Settings } from '../../../src/core/types.ts';
import { FAMILY } from '../../check/reference/scripts/family.ts';
import { startSettled } from '../directed.ts';
import { LentClient, MISSING, PLACES, startLent } from '../lent-client.ts';
import { bulk } from '../redis-client.ts';

const OK = '+OK\r\n';

/** `connect` goes to a follower, if there is one. */
function start(nodes = 1, settings: Partial<Settings> = {}) {
  const scenario = startSettled(nodes, { settings });
  const node = nodes === 1 ? 1 : scenario.follower();
  const connect = (at: number = node) => new LentClient(scenario, at);
  return { scenario, node, connect, admin: connect(), client: connect() };
}

const figure = (client: LentClient, name: string): number =>
  Number(new RegExp(`\n${name}:(.*)\r`).exec(client.ask('INFO')[0]!)![1]);

describe('CLIENT PAUSE', () => {
  test.each(PLACES)('ALL holds the reads of a lent connection at a %s', (place) => {
    const { scenario, node, reader } = startLent(place);
    const admin = new LentClient(scenario, node);
    expect(admin.ask('CLIENT PAUSE 60000 WRITE')).toEqual([OK]);
    reader.awaitLoan();
    expect(admin.ask('CLIENT PAUSE 1')).toEqual([OK]);
    expect(reader.askWithin('GET k', 500)).toEqual([]);
    expect(admin.ask('SENTINEL MYID', 'CLIENT UNPAUSE')[1]).toBe(OK);
    expect(reader.texts(1)).toEqual([bulk('old')]);
    reader.awaitLoan();
  });

  test('WRITE holds each kind of write, in order and beyond all timeouts', () => {
    const { scenario, admin, client, connect } = start(1, {
      named: { ...USUAL_NAMED, timeout: 2 },
    });
    client.ask('MULTI', 'SET m 1');
    admin.ask('CLIENT PAUSE 20000 WRITE');
    const writers = [client, connect(), connect(), connect()];
    const lines = [
      'EXEC',
      'SET k 1',
      ['EVAL', FAMILY.call.source, '0', 'INCR', 'n'],
      'PUBLISH news 1',
    ];
    for (const [at, writer] of writers.entries()) writer.send([lines[at]!, `ECHO ${at}`]);
    scenario.pass(19_000);
    expect(writers.flatMap((it) => it.texts())).toEqual([]);
    const [value, info, list] = connect().ask('GET k', 'INFO clients', 'CLIENT LIST FLAGS b');
    expect([value, list!.match(/cmd=\w+/g)!.join()]).toEqual([
      MISSING,
      'cmd=exec,cmd=set,cmd=eval,cmd=publish',
    ]);
    expect(info).toMatch(/paused_actions:write\r\npaused_timeout_milliseconds:9\d\d\r/);
    scenario.pass(1200);
    const replies = [`*1\r\n${OK}`, OK, ':1\r\n', ':0\r\n'];
    expect(writers.map((it) => it.texts())).toEqual(replies.map((it, at) => [it, bulk(`${at}`)]));
  });

  test('holds a blocked pop, but neither other nodes nor native clients', () => {
    const { scenario, node, admin, client, connect } = start(3);
    client.askWithin('BLPOP jobs 0', 100);
    admin.ask('CLIENT PAUSE 60000');
    const [other, native] = [connect(scenario.awaitLeader()), scenario.connect(node, 'library')];
    other.ask('RPUSH jobs one');
    native.send(REQUEST.PUT, 'k', 'v');
    scenario.pass(500);
    expect(other.ask('LLEN jobs', 'GET k')).toEqual([':1\r\n', bulk('v')]);
    admin.ask('CLIENT UNPAUSE');
    expect(client.texts(1)[0]).toContain('one');
  });

  test('a held write does not run if its client has left or lost its right', () => {
    const { scenario, admin, client, connect } = start();
    const leaver = connect();
    expect(admin.ask('CLIENT PAUSE 9223372036854775807')[0]).toMatch(/out of range/);
    admin.ask('ACL SETUSER app reset on nopass ~* +@all -@admin');
    expect(client.ask('AUTH app x', 'CLIENT PAUSE 1')[1]).toMatch(/^-NOPERM/);
    admin.ask('CLIENT PAUSE 60000 WRITE');
    for (const it of [client, leaver]) it.askWithin('SET k 1', 50);
    leaver.connection.halfClose();
    scenario.until(() => leaver.isClosed);
    expect(admin.ask('ACL SETUSER app reset on nopass ~* -@all', 'CLIENT UNPAUSE')).toEqual([
      OK,
      OK,
    ]);
    expect(client.texts(1)[0]).toMatch(/^-NOPERM/);
    expect(admin.ask('GET k')).toEqual([MISSING]);
  });

  test('a rule for all of CLIENT or SENTINEL lets no program stall the cluster', () => {
    const { admin, client } = start();
    const lines = ['CLIENT PAUSE 0', 'CLIENT UNPAUSE', 'SENTINEL FAILOVER shop', 'CLIENT LIST'];
    const allowedBy = (rules: string): string[] => {
      expect(admin.ask(`ACL SETUSER app reset on nopass ${rules}`)).toEqual([OK]);
      client.ask('AUTH app x');
      return lines.filter((line) => !client.ask(line)[0]!.startsWith('-NOPERM'));
    };
    expect(allowedBy('+@all -@admin +client +sentinel')).toEqual(['CLIENT LIST']);
    expect(allowedBy('-@all +client|pause +client|unpause +sentinel|failover +client')).toEqual(
      lines,
    );
    expect(allowedBy('-@all +@admin +client +sentinel')).toEqual(lines);
    expect(allowedBy('+@all -client -sentinel')).toEqual([]);
  });

  test('held commands count towards the limit on partial requests', () => {
    const { scenario, admin, client } = start();
    const { connections } = scenario.state(1);
    admin.ask('CLIENT PAUSE 60000');
    client.askWithin(['SET', 'k', 'v'.repeat(100_000)], 500);
    expect(connections.partialBytes).toBeGreaterThan(100_000);
    admin.ask('CLIENT UNPAUSE');
    expect([client.texts(1), connections.partialBytes]).toEqual([[OK], 0]);
  });
});

describe('CLIENT NO-TOUCH', () => {
  test.each([1, 4])('with %i groups, no read but TOUCH counts as a use', (groups) => {
    const named = { ...USUAL_NAMED, maxmemoryPolicy: 'allkeys-lru' } as const;
    const { scenario, admin, client } = start(3, { named, groupCount: groupCountFor(groups) });
    const areIdle = (): boolean[] => {
      scenario.pass(300);
      return admin
        .ask('OBJECT IDLETIME k', 'OBJECT IDLETIME h')
        .map((it) => Number(it.slice(1)) >= 3);
    };
    client.ask('SET k v', 'HSET h f v');
    if (groups === 1) client.awaitLoan();
    expect(client.ask('CLIENT NO-TOUCH ON', 'CLIENT INFO')[1]).toContain(' flags=T ');
    scenario.pass(4100);
    const script = [FAMILY.call.source, '1', 'k', 'GET', 'k'];
    for (const read of [
      'GET k',
      'GET k',
      'MGET k a b c',
      'HGET h f',
      ['EVAL', ...script],
      ['EVAL_RO', ...script],
    ])
      expect(client.ask(read)[0]).toContain(bulk('v'));
    expect(client.ask('MULTI', 'GET k', 'SET {k}2 v', 'EXEC')[3]).toContain(bulk('v'));
    expect(areIdle()).toEqual([true, true]);
    client.ask('TOUCH k');
    expect(areIdle()).toEqual([false, true]);
    client.ask('RESET', 'HGET h f');
    expect(areIdle()).toEqual([false, false]);
  });

  test('its bit is malformed below level 6', () => {
    const list = new CommandList();
    list.add(Arguments.of(['GET', 'k'].map(latin1Bytes)), 0, 0, false);
    list.askForNoTouch();
    list.finish();
    const faults = [5, 6].map((level) =>
      new ListReader(storeCommand).validate(list.bytes, 0, list.used, level),
    );
    expect(faults).toEqual(['MALFORMED', null]);
  });
});

test('INFO has the rate of commands with direct reads, and a peak that lasted for one entry', () => {
  const { scenario, reader } = startLent('sole voter');
  for (let left = 200; left > 0; left--) reader.askDirectly('GET k');
  expect(figure(reader, 'instantaneous_ops_per_sec')).toBeCloseTo(1000 / 11, -1);
  reader.ask(['SET', 'large', 'v'.repeat(5000)]);
  reader.ask('DEL large');
  scenario.pass(2000);
  expect(figure(reader, 'instantaneous_ops_per_sec')).toBe(0);
  expect(figure(reader, 'used_memory_peak') - figure(reader, 'used_memory')).toBe(5069);
});

test('MAXAGE and IDLE select the clients that have reached that many seconds', () => {
  const { scenario, admin, client, connect } = start();
  const busy = connect();
  client.ask('CLIENT SETNAME idle');
  scenario.pass(3000);
  busy.ask('CLIENT SETNAME busy');
  connect().ask('CLIENT SETNAME new');
  const names = (filter: string) => admin.ask(`CLIENT LIST ${filter}`)[0]!.match(/(?<= name=)\w+/g);
  expect(['MAXAGE 2', 'IDLE 2', 'MAXAGE 9'].map(names)).toEqual([['idle', 'busy'], ['idle'], null]);
});

test('SLOWLOG GET hides the arguments from a user who lacks a key or a channel', () => {
  const { admin, client } = start();
  admin.ask('CONFIG SET slowlog-log-slower-than 0');
  admin.ask('SET secret secret');
  for (const rules of ['', ' ~*', ' ~a* &*', ' ~* &*']) {
    admin.ask(`ACL SETUSER metrics reset on nopass${rules} -@all +slowlog`);
    const [, log] = client.ask('AUTH metrics x', 'SLOWLOG GET -1');
    expect(log).toContain(
      bulk('SET') + bulk(rules === ' ~* &*' ? 'secret' : '(redacted)').repeat(2),
    );
  }
});

test('ACL GENPASS never repeats itself, and BGSAVE and SYNC name our tools', () => {
  const { client } = start();
  const [first, second, ...refusals] = client.ask('ACL GENPASS', 'ACL GENPASS', 'BGSAVE', 'sync');
  expect(first).toMatch(/^\$64\r\n[0-9a-f]{64}\r\n$/);
  expect(second).not.toBe(first);
  for (const it of refusals) expect(it).toMatch(/^-ERR unknown command .*kv backup.*kv export/);
});
