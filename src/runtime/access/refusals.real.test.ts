/** A real node refuses wrong passwords and forbidden keys, on each net and in both protocols. */
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { ApexClient } from '../../../clients/js/apex_kv.mjs';
import { RespConnection } from '../../client/resp-connection.ts';
import { LOCAL_ADMIN } from '../../core/access/users.ts';
import { Arguments, latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import { COMMAND, hasFlag, someKey } from '../../core/commands/row.ts';
import { COMMANDS } from '../../core/protocol/resp/table.ts';
import {
  bootOn,
  closeCluster,
  isSettled,
  type Member,
  removeDirectory,
  temporaryDirectory,
  until,
} from '../testing/cluster.ts';
import { HOST } from '../testing/ports.ts';
import { ANY_PORTS, type Opened, TestLog, TLS_NETS } from '../testing/tls.ts';
import { LOCAL_SECRET_FILE } from './local-secret.ts';

const NO_KEY = '-NOPERM No permissions to access a key';

/** For each key of each command: words in which only that key is forbidden. */
const FORBIDDEN = COMMANDS.flatMap((command) => {
  const name = command.name.split('|');
  const count = command.arity < 0 ? 2 - command.arity : command.arity;
  // A count of keys is 2, if the command has one.
  const words = [...name, ...Array.from({ length: count - name.length }, () => '2')];
  const keys: number[] = [];
  someKey(command, Arguments.of(words.map(latin1Bytes)), (_, word) => keys.push(word) < 0);
  const keyAt = (at: number, key: number) => (at === key ? 'secret:k' : 'app:k');
  return keys.map((key) => ({
    command,
    words: words.map((word, at) => (keys.includes(at) ? keyAt(at, key) : word)),
  }));
});

describe.each(TLS_NETS.slice(0, 2))('on the $name net', ({ open }) => {
  const log = new TestLog();
  const opened: { close(): unknown }[] = [];
  let directory: string;
  let member: Member<Opened>;
  let admin: (line: string) => Promise<string>;

  /** A connection as a function from a command to its reply. */
  function connect() {
    const address = { host: HOST, port: member.listeners.ports.port };
    const connection = new RespConnection(address, { timeoutMs: 60_000 });
    opened.push(connection);
    return async (line: string) => latin1((await connection.call(...line.split(' '))).bytes).trim();
  }

  async function logIn(user: string, password = 'pw') {
    const ask = connect();
    expect(await ask(`AUTH ${user} ${password}`)).toBe('+OK');
    return ask;
  }

  function library(options: object): ApexClient {
    const nodes = [{ host: HOST, port: member.listeners.ports.port }];
    const client = new ApexClient(nodes, { environment: false, timeoutMs: 60_000, ...options });
    opened.push(client);
    return client;
  }

  beforeAll(async () => {
    directory = await temporaryDirectory();
    member = (
      await bootOn(directory, [await open(ANY_PORTS)], { daemon: () => ({ log: log.log }) })
    )[0]!;
    await until(() => isSettled([member]));
    const anonymous = connect();
    await anonymous('ACL SETUSER admin on nopass ~* &* +@all');
    await anonymous('ACL SETUSER app on >very-secret ~app:* +@all -@admin');
    await anonymous('SET secret:k hidden');
    expect(await anonymous('ACL SETUSER default off')).toBe('+OK');
    admin = await logIn('admin');
  });

  afterAll(async () => {
    for (const connection of opened) await connection.close();
    await closeCluster([member]);
    await removeDirectory(directory);
  });

  test('a caller without a login, or with a wrong password', async () => {
    const ask = connect();
    for (const line of ['GET app:k', 'SET app:k v', 'PING', 'INFO', 'MULTI', 'HELLO 3']) {
      expect(await ask(line)).toMatch(/^-NOAUTH /);
    }
    await log.says('access.login-missing', 'refused get');
    const wrong = library({ user: 'app', password: 'wrong' }).get('app:k');
    await Promise.all([
      expect(wrong).rejects.toMatchObject({ code: 'AUTH_FAILED' }),
      expect(ask('HELLO 3 AUTH app wrong')).resolves.toMatch(/^-WRONGPASS /),
      expect(connect()('AUTH very-secret app')).resolves.toMatch(/^-WRONGPASS /),
    ]);
    await log.says('access.login-failed', 'a login as app has failed');
    await expect(library({}).get('app:k')).rejects.toMatchObject({ code: 'AUTH_REQUIRED' });
  });

  test('a forbidden key in any command of the table, alone, in MULTI and in a CALL', async () => {
    await admin('ACL SETUSER table on nopass ~app:* &* +@all');
    const ask = await logIn('table');
    const client = library({ user: 'table', password: 'pw' });
    expect(FORBIDDEN.length).toBeGreaterThan(70);
    for (const { command, words } of FORBIDDEN) {
      const line = words.join(' ');
      expect(await ask(line), line).toBe(NO_KEY);
      expect([await ask('MULTI'), await ask(line)], line).toEqual(['+OK', NO_KEY]);
      expect(await ask('EXEC'), line).toMatch(/^-EXECABORT/);
      if (hasFlag(command, COMMAND.LOCAL)) continue;
      await expect(client.call(words), line).rejects.toMatchObject({ code: 'FORBIDDEN' });
    }
    await log.says('access.forbidden', 'user table lacks the right');
    expect(await admin('GET secret:k')).toBe('$6\r\nhidden');
  });

  test('a change of the libraries without all keys, and a forbidden key in a function', async () => {
    const source =
      "#!lua name=peek\nredis.register_function('peek', function(_, args) return redis.call('get', args[1]) end)";
    await admin('ACL SETUSER author on nopass ~* +@all');
    await admin('ACL SETUSER caller on nopass ~app:* +@read +@write +@scripting');
    await library({ user: 'author', password: 'pw' }).call(['FUNCTION', 'LOAD', source]);
    const ask = await logIn('caller');
    for (const words of ['LOAD REPLACE x', 'DELETE peek', 'FLUSH', 'RESTORE x', 'ADOPT 1']) {
      expect(await ask(`FUNCTION ${words}`), words).toMatch(/^-NOPERM /);
    }
    expect(await ask('FCALL peek 0 app:none')).toBe('$-1');
    expect(await ask('FCALL peek 0 secret:k')).toMatch(/^-ERR ACL failure in script/);
    await admin('ACL SETUSER caller -get');
    expect(await ask('FCALL peek 0 app:none')).toContain("run the 'get' command");
  });

  test('a forbidden key in a native operation or a step', async () => {
    const client = library({ user: 'app', password: 'very-secret' });
    const key = 'secret:k';
    await client.put('app:k', '1');
    const calls = [
      () => client.get(key),
      () => client.put(key, 'v'),
      () => client.delete(key),
      () => client.increment(key, 1),
      () => client.append(key, 'v'),
      () => client.compareAndSwap(key, 'hidden', 'v'),
      () => client.callAll([['GET', 'app:k']], { conditions: [{ key, revision: 0 }] }),
      () => client.transaction([], [{ op: 'get', key }]),
      () => client.transaction([], [{ op: 'rename', key: 'app:k', to: key }]),
      () => client.transaction([], [{ op: 'flush' }]),
      () => client.transaction([], [{ op: 'randomKey' }]),
      () => client.scan().next(),
    ];
    for (const call of calls) {
      await expect(call(), `${call}`).rejects.toMatchObject({ code: 'FORBIDDEN' });
    }
    expect((await client.scan({ pattern: 'app:*' }).next()).done).toBe(false);
  });

  test('a denied command in a native operation, a step or a CALL, and only that one', async () => {
    const client = library({ user: 'named', password: 'pw' });
    const key = 'named';
    const calls = {
      get: () => client.get(key),
      set: () => client.compareAndSwap(key, '1', '2'),
      del: () => client.delete(key),
      incrby: () => client.increment(key, 1),
      append: () => client.append(key, '1'),
      expire: () => client.transaction([], [{ op: 'expire', key, ttlMs: 60_000 }]),
      scan: () => client.scan().next(),
      dbsize: () => client.count(),
      hlen: () => client.call(['HLEN', 'no-hash']),
    };
    for (const [name, call] of Object.entries(calls)) {
      await admin(`ACL SETUSER named on nopass ~* &* +@all -${name}`);
      await expect(call(), name).rejects.toMatchObject({ code: 'FORBIDDEN' });
      await admin(`ACL SETUSER named -@all +${name}`);
      await call();
    }
    await admin('ACL SETUSER named +@all -flushall');
    const flush = client.transaction([], [{ op: 'flushAll' }]);
    await expect(flush).rejects.toMatchObject({ code: 'FORBIDDEN' });
    const script = client.call(['EVAL', "return redis.call('flushall')", '0']);
    await expect(script).rejects.toThrow('ACL failure in script');
    expect(await admin('ACL LOG 2')).toMatch(/lua\r\n.*flushall.*toplevel\r\n.*flushall/s);
  });

  test('a denied MGET on a connection whose GETs the helper could answer', async () => {
    await admin('ACL SETUSER getter on nopass ~* +get');
    const ask = await logIn('getter');
    for (let n = 0; n < 20; n++) {
      expect([await ask('GET none'), await ask('GET none')]).toEqual(['$-1', '$-1']);
      expect(await ask('MGET none')).toMatch(/^-NOPERM .* 'mget' command/);
    }
  });

  test('what would show or change keys without naming them', async () => {
    await admin('ACL SETUSER half on nopass ~app:* %RW2~* +@all');
    const ask = await logIn('half');
    const refused = ['KEYS *', 'KEYS app', 'KEYS ap?:*', 'SCAN 0', 'SCAN 0 MATCH app:* MATCH *'];
    refused.push('RANDOMKEY', 'FLUSHDB', 'FLUSHALL', 'MONITOR');
    for (const line of refused) expect(await ask(line), line).toMatch(/^-NOPERM /);
    expect(await ask('SCAN 0 MATCH app:[ab]*')).toMatch(/^\*2/);
    expect(await ask('SELECT 2')).toBe('+OK');
    expect([await ask('KEYS *'), await ask('FLUSHDB')]).toEqual(['*0', '+OK']);
    for (const line of ['MOVE secret:k 0', 'COPY a secret:k DB 0 REPLACE']) {
      expect(await ask(line), line).toBe(NO_KEY);
    }
  });

  test('a read by a user who may only write', async () => {
    await admin('ACL SETUSER writer on nopass %W~* +@all');
    const ask = await logIn('writer');
    expect([await ask('SET w 1 EX 100'), await ask('DEL w')]).toEqual(['+OK', ':1']);
    for (const line of ['SET w 1 GET', 'SET w 1 IFEQ 2', 'INCR w', 'GETDEL w', 'RENAME w x']) {
      expect(await ask(line), line).toBe(NO_KEY);
    }
    expect([await ask('HSET h f v g v'), await ask('HDEL h g')]).toEqual([':2', ':1']);
    const take = 'HGETDEL h FIELDS 1 f';
    const replies = [await ask(take), await ask('MULTI'), await ask(take), await ask('DISCARD')];
    expect(replies).toEqual([NO_KEY, '+OK', NO_KEY, '+OK']);
    expect(await ask(`EVAL return(redis.call(unpack(ARGV))) 0 ${take}`)).toMatch(/^-ERR ACL /);
    expect(await admin(take)).toBe('*1\r\n$1\r\nv');
  });

  test('a forbidden key or channel inside a script, whatever keys it declares', async () => {
    await admin('ACL SETUSER lua on nopass ~app:* &app:* +@all -@admin');
    const ask = await logIn('lua');
    const run = (words: string) => ask(`EVAL return(redis.call(unpack(ARGV))) 1 app:k ${words}`);
    expect(await run('SET app:lua v')).toBe('+OK');
    const forbidden = ['GET secret:k', 'DEL secret:k', 'KEYS *', 'PUBLISH secret x', 'ACL USERS'];
    for (const words of forbidden)
      expect(await run(words), words).toMatch(/^-.*(ACL|PERM|allowed)/);
    expect(await admin('GET secret:k')).toContain('hidden');
  });

  test('a revoked right or user on an open connection, also in a queued transaction', async () => {
    await admin('ACL SETUSER gone on nopass ~a ~b +@all');
    const ask = await logIn('gone');
    const client = library({ user: 'gone', password: 'pw' });
    expect(await client.get('a')).toBeNull();
    expect([await ask('MULTI'), await ask('SET a 1')]).toEqual(['+OK', '+QUEUED']);
    await admin('ACL SETUSER gone -~a');
    expect([await ask('EXEC'), await ask('SET b 1')]).toEqual([NO_KEY, '+OK']);
    expect(await admin('ACL DELUSER gone')).toBe(':1');
    await expect(client.get('b')).rejects.toMatchObject({ code: expect.stringMatching(/^AUTH_/) });
    await admin('ACL SETUSER gone on nopass ~* +@all');
    expect(await ask('GET b')).toMatch(/^-NOAUTH /);
    await log.says('access.revoked', 'user gone is removed');
  });

  test('a client that the node closes is logged with its name and the reason', async () => {
    await admin('ACL SETUSER worker on nopass ~* +@all');
    const ask = await logIn('worker');
    await ask('CLIENT SETNAME thumbnailer');
    expect(await admin(`CLIENT KILL ID ${(await ask('CLIENT ID')).slice(1)}`)).toBe(':1');
    await log.says('client.closed', '(thumbnailer): CLIENT KILL named it');
  });

  test('and no password shows in the log, the slow log or an error', async () => {
    await admin('CONFIG SET slowlog-log-slower-than 0');
    const replies = [await admin('ACL SETUSER app very-secret')];
    replies.push(await admin('ACL SETUSER app >very-secret'));
    await logIn('app', 'very-secret');
    await library({ user: 'app', password: 'very-secret' }).get('app:k');
    replies.push(await admin('SLOWLOG GET -1'), await admin('ACL LIST'));
    expect(await admin('ACL LOG 128')).not.toContain('very-secret');
    expect(replies[0]).toMatch(/^-ERR Error in ACL SETUSER modifier 1: Syntax error/);
    await log.says('access.change-requested', 'user admin asks for: ACL SETUSER app #(redacted)');
    expect(JSON.stringify([replies, log.lines])).not.toContain('very-secret');
    expect(JSON.stringify(log.lines)).not.toContain('secret:k');
  });

  test("but the node's owner is an admin", async () => {
    const path = join(member.directory.path, LOCAL_SECRET_FILE);
    expect(statSync(path).mode & 0o777).toBe(0o600);
    const ask = await logIn(LOCAL_ADMIN, readFileSync(path, 'utf8').trim());
    expect(await ask('ACL USERS')).toContain('admin');
  });
});
