/** Logins, and what a client does when nodes reject it. test/system/clients has TLS and real users. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stringsOf } from '../runner/frames.ts';
import {
  get,
  increment,
  LOSE_REPLY,
  next,
  refuse,
  type Script,
  SERVE,
  until,
  warm,
} from '../runner/script.ts';
import type { Rule, ScriptedServer } from '../runner/server.ts';

const APP = { user: 'app', password: 'pässword' };
const QUICK = { backoffMaxMs: 10, redirects: false };

const loginsAt = (server: ScriptedServer): string[] =>
  server
    .all('AUTH')
    .map(({ payload }) => Buffer.from(stringsOf(payload).join(':'), 'latin1').toString());

const refuseAll =
  (command: string, code: string): Rule =>
  (request) =>
    request.command === command ? refuse(code) : SERVE;

export const LOGINS: Script[] = [
  {
    name: 'every connection logs in first',
    on: 'fake',
    async run({ server, open, key }) {
      const client = await open(APP, [server.addresses[2]!]);
      server.rule = next('INCREMENT', LOSE_REPLY);
      await client.expect(increment(key), '1');
      const seconds = server.seen.filter((_, at) => server.seen[at - 1]?.command === 'HELLO');
      assert.deepEqual(new Set(seconds.map(({ command }) => command)), new Set(['AUTH']));
      assert.deepEqual(loginsAt(server), Array(server.connections).fill('app:pässword'));
      await (await open({ password: 'alone' })).must(get(key));
      assert.equal(loginsAt(server).at(-1), 'default:alone');
      for (const options of [
        { user: 'app' },
        { ...APP, passwordFile: 'f' },
        { tls: { certFile: 'f' } },
      ]) {
        await assert.rejects(open(options), /BAD_ARGUMENT/);
      }
      await assert.rejects(open({}, ['app:hunter2@host:1']), /^(?!.*hunter2).*BAD_ARGUMENT/s);
    },
  },
  {
    name: 'a rejected login',
    on: 'fake',
    async run({ server, open, key }) {
      for (const [command, refusal, code] of [
        ['AUTH', 'AUTH_FAILED', 'AUTH_FAILED'],
        ['OPEN_SESSION', 'AUTH_REQUIRED', 'AUTH_REQUIRED'],
        ['HELLO', 'TLS_REQUIRED', 'TLS_REQUIRED'],
      ] as const) {
        server.rule = refuseAll(command, refusal);
        server.seen.length = 0;
        const client = await open(APP);
        await client.expect(increment(key), `${code} not-applied`);
        assert.deepEqual(
          server.all(command).map(({ node }) => node),
          [0, 1, 2],
        );
        assert.equal(server.seen.at(-1)!.command, command, 'nothing follows a rejection');
        assert.equal(server.all('AUTH').length, command === 'HELLO' ? 0 : 3);
      }
      server.rule = refuseAll('AUTH', 'AUTH_FAILED');
      const most = await open({ ...APP, ...QUICK }, [
        server.deadAddress,
        ...server.addresses.slice(1),
      ]);
      await most.expect(get(key), 'AUTH_FAILED not-applied');
      // The other node may come back, so the client goes on. It still reports the rejection.
      const half = await open({ ...APP, ...QUICK, attempts: 10 }, [
        server.addresses[0]!,
        server.deadAddress,
      ]);
      await half.expect(get(key), 'AUTH_FAILED not-applied');
      assert((await half.events('retry')).length >= 9);
    },
  },
  {
    name: 'nodes that reject a login for a while',
    on: 'fake',
    async run({ server, open, key }) {
      server.rule = ({ node, command }) =>
        node < 2 && command === 'AUTH' ? refuse('AUTH_FAILED') : SERVE;
      await (await open(APP)).expect(increment(key), '1');
      const busy = ['OVERLOADED', 'UNAVAILABLE'].flatMap((code) => Array(4).fill(refuse(code)));
      server.rule = next('AUTH', ...busy, refuse('AUTH_FAILED'), refuse('AUTH_FAILED'));
      await (await open({ ...APP, ...QUICK }, [server.addresses[0]!])).expect(increment(key), '2');
    },
  },
  {
    name: 'a rejected retry stays in doubt',
    on: 'fake',
    async run(world) {
      const { server, key } = world;
      for (const rejecting of [
        refuseAll('AUTH', 'AUTH_FAILED'),
        refuseAll('INCREMENT', 'AUTH_REQUIRED'),
      ]) {
        server.rule = () => SERVE;
        const client = await warm(world, { ...APP, ...QUICK });
        const losing = next('INCREMENT', LOSE_REPLY);
        server.rule = (request) => losing(request) ?? rejecting(request);
        const { error } = await client.start(increment(key));
        assert.match(
          `${error?.code} ${error?.outcome} ${error?.message}`,
          /^UNCERTAIN unknown .*AUTH_/,
        );
        server.rule = () => SERVE;
        await client.expect(increment(key), '2');
      }
    },
  },
  {
    name: 'a password file',
    on: 'fake',
    async run({ server, open, key, folder }) {
      const passwordFile = join(folder, 'password');
      const client = await open({ user: 'app', passwordFile, ...QUICK });
      const { error } = await client.start(get(key));
      assert.equal(error?.code, 'BAD_ARGUMENT');
      assert(error.message.includes(passwordFile), error.message);
      for (const [content, password] of [
        ['one\n', 'one'],
        ['\ufefftwö\r\n', 'twö'],
        [Buffer.from('\ufeffthrée\r\n', 'utf16le'), 'thrée'],
        [Buffer.from('\ufefffoür\r\n', 'utf16le').swap16(), 'foür'],
        [' with spaces ', ' with spaces '],
      ] as const) {
        writeFileSync(passwordFile, content);
        server.rule = next('GET', LOSE_REPLY);
        await client.expect(get(key), null);
        assert.equal(loginsAt(server).at(-1), `app:${password}`);
      }
      // A file that is being replaced fails no call.
      const retries = async () => (await client.events('retry')).length;
      const before = await retries();
      writeFileSync(passwordFile, '');
      server.rule = next('GET', LOSE_REPLY);
      const read = client.expect(get(key), null);
      await until('many connects have failed', async () => (await retries()) > before + 6);
      writeFileSync(passwordFile, 'last');
      await read;
    },
  },
];
