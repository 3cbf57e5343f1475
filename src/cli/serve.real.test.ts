import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import net from 'node:net';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { EXIT } from '../base/exit.ts';
import { encodeUtf8 } from '../base/text.ts';
import type { NodeId } from '../base/units.ts';
import type { RequestView } from '../core/protocol/client.ts';
import { ReplyReader } from '../core/protocol/replies.ts';
import { request } from '../core/protocol/testing/fixture.ts';
import { REQUEST } from '../core/protocol/wire.ts';
import { traceProblems } from '../node/raft-trace/testing/schema.ts';
import { LOCK_FILE, openDataDirectory } from '../runtime/disk/data-directory.ts';
import { loadAddon } from '../runtime/native/load.ts';
import {
  exchange,
  good,
  removeDirectory,
  temporaryDirectory,
  until,
} from '../runtime/testing/cluster.ts';
import { MAIN } from '../runtime/testing/main-file.ts';
import { freePort } from '../runtime/testing/ports.ts';
import { newProgram, runProgram } from './program.ts';
import {
  endpointsOf,
  exposureOf,
  listenerPortsOf,
  nodeConfigOf,
  warningsOf,
} from './serve/node-config.ts';
import * as serve from './serve.ts';
import { serveFlagsOf } from './testing/serve-flags.ts';
import { VERSION } from './version.ts';

const SOURCE_MAIN = join(import.meta.dirname, '../main.ts');

const requestBytes = (requests: readonly Partial<RequestView>[]): Uint8Array =>
  Buffer.concat(requests.map((parts, at) => request({ ...parts, seq: at + 1 })));

const flagsOf = (line: string) => serveFlagsOf(...line.split(' ').filter((word) => word !== ''));

describe('flags', () => {
  afterEach(() => vi.unstubAllEnvs());

  test('an international name is advertised in ASCII; an invalid name is refused', () => {
    const { addresses } = nodeConfigOf(flagsOf('--advertise bücher.example'), '1.2.3');
    expect(addresses.get(1 as NodeId)).toBe('xn--bcher-kva.example:7001');
    vi.stubEnv('APEX_ADVERTISE', 'two words');
    expect(() => flagsOf('')).toThrow('Expected a host name or an address.');
  });

  test('a list of more nodes than a cluster can have is refused', () => {
    const list = (count: number): string =>
      Array.from({ length: count }, (_, n) => `h:${7001 + n}:${n + 1}`).join(',');
    expect(nodeConfigOf(flagsOf(`--peers ${list(64)}`), '1.2.3').ids).toHaveLength(64);
    expect(() => flagsOf(`--peers ${list(65)}`)).toThrow('a cluster has 64 at most');
    expect(() => flagsOf(`--id 65 --peers ${list(64)}`)).toThrow('names 64 other nodes');
  });

  test('the default is a single node on port 7001', () => {
    const flags = flagsOf('');
    expect(nodeConfigOf(flags, '1.2.3')).toMatchObject({
      id: 1,
      ids: [1],
      server: 'apex-kv/1.2.3',
    });
    expect(listenerPortsOf(flags)).toEqual({
      port: 7001,
      peerPort: null,
      gossipPort: 8001,
      httpPort: 9001,
    });
    expect([flags.walDir, flags.debug, warningsOf(flags)]).toEqual(['.', false, []]);
  });

  test('the original command line gives ids, addresses and links', () => {
    const flags = flagsOf('--id 2 --port 7002 --peers 127.0.0.1:7003:3,127.0.0.1:7001:1 --debug');
    const config = nodeConfigOf(flags, VERSION);
    expect(config.ids).toEqual([1, 2, 3]);
    expect(Object.fromEntries(config.addresses)).toEqual({
      1: '127.0.0.1:7001',
      2: '127.0.0.1:7002',
      3: '127.0.0.1:7003',
    });
    expect(endpointsOf(flags)).toEqual([
      { id: 3, host: '127.0.0.1', port: 7003, gossipPort: 8003 },
      { id: 1, host: '127.0.0.1', port: 7001, gossipPort: 8001 },
    ]);
    expect(flags.debug).toBe(true);
  });

  test('a list that names the node itself is the same list', () => {
    const [with1, without1] = ['a:7001:1,b:7002:2', 'b:7002:2'].map((peers) =>
      nodeConfigOf(flagsOf(`--id 1 --peers ${peers}`), VERSION),
    );
    expect(with1!.ids).toEqual(without1!.ids);
  });

  test('the environment sets a flag, and the command line overrides it', () => {
    vi.stubEnv('APEX_WAL_DIR', '/from/environment');
    vi.stubEnv('APEX_QUOTA', '2GiB');
    vi.stubEnv('APEX_DEBUG', 'false');
    vi.stubEnv('APEX_PORT', '7500');
    const flags = flagsOf('--port 7600');
    expect(flags).toMatchObject({
      walDir: '/from/environment',
      quota: 2 ** 31,
      debug: false,
      port: 7600,
    });
    expect(nodeConfigOf(flags, VERSION).settings).toMatchObject({
      quotaBytes: 2 ** 31,
      durability: 'durable',
    });
  });

  test('risky flags cause warnings', () => {
    expect(exposureOf(flagsOf('--listen ::1'))).toBeNull();
    expect(exposureOf(flagsOf('--listen 0.0.0.0'))).toContain('no authentication');
    expect(warningsOf(flagsOf('--durability unsafe'))[0]).toContain('may be lost');
    expect(warningsOf(flagsOf('--listen ::1 --durability strict'))).toEqual([]);
  });
});

describe('an invalid command line', () => {
  async function run(line: string): Promise<{ status: number | null; said: string }> {
    let said = '';
    const write = vi.spyOn(process.stderr, 'write').mockImplementation((text) => {
      said += text;
      return true;
    });
    const status = await runProgram(newProgram([serve]), line.split(' '));
    write.mockRestore();
    return { status, said };
  }

  test.each([
    ['serve --prot 7001', 'Did you mean --port?'],
    ['--id 1 --prot 7001', 'Did you mean --port?'],
    ['server', 'Did you mean serve?'],
    ['serve --port 70000', 'Expected an integer from 1 to 63535.'],
    ['serve --peers localhost', 'is not HOST:PORT:ID'],
    ['serve --durability none', 'Expected one of unsafe, durable, strict.'],
    ['serve --quota lots', 'Expected a size, like 512MiB, or a whole number of bytes.'],
    ['serve --net raw', 'Allowed choices are native, node.'],
    ['serve more', 'too many arguments'],
    ['serve --groups 33', 'Expected a whole number from 1 to 32.'],
  ])('%s', async (line, reason) => {
    const { status, said } = await run(line);
    expect(said).toContain(reason);
    expect(status).toBe(EXIT.USAGE);
  });
});

describe('the process', () => {
  let walDirectory: string;
  beforeEach(async () => {
    walDirectory = await temporaryDirectory();
  });
  afterEach(async () => {
    for (const { child, ended } of started.splice(0)) {
      child.kill('SIGKILL');
      await ended;
    }
    await removeDirectory(walDirectory);
  });

  const started: { child: ChildProcess; ended: Promise<unknown> }[] = [];
  const taken = new Set<number>();

  function start(port: number, flags: string[] = []) {
    const args = ['--id', '1', '--port', String(port), '--wal-dir', walDirectory, ...flags];
    const child = spawn(process.execPath, [MAIN, ...args]);
    let output = '';
    child.stdout.on('data', (chunk) => {
      output += chunk;
    });
    child.stderr.on('data', (chunk) => {
      output += chunk;
    });
    const lines = (): { event: string; msg: string; code?: string }[] =>
      output
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line));
    const ended = once(child, 'close');
    started.push({ child, ended });
    /** Resolves when the process prints `words`. Fails with its output if it exits first. */
    const says = async (words: string): Promise<void> => {
      let isRunning = true;
      void ended.then(() => {
        isRunning = false;
      });
      await until(() => output.includes(words) || !isRunning);
      expect(output).toContain(words);
    };
    return { child, says, lines, ended };
  }

  test('boots, becomes leader, logs each step and stops on a signal', async () => {
    const { child, lines, says, ended } = start(await freePort(taken));
    await says('"role":"leader"');
    child.kill('SIGTERM');
    const [status] = await ended;
    expect(lines()[0]).toMatchObject({
      level: 'info',
      service: 'apex-kv',
      version: VERSION,
      node: 1,
      component: 'node',
      event: 'node.starting',
    });
    expect(lines().map(({ event }) => event)).toContain('node.stopping');
    expect(lines().at(-1)).toMatchObject({ event: 'node.stopped' });
    expect(status).toBe(0);
    good(openDataDirectory(walDirectory, 1)).release();
  });

  const AS_INIT = ['--map-root-user', '--pid', '--fork', '--kill-child'];

  test.runIf(spawnSync('unshare', [...AS_INIT, 'true']).status === 0)(
    'as process 1 it ends on a SIGTERM that comes while its code loads',
    async () => {
      const hook = `import { registerHooks } from 'node:module';
        registerHooks({ load(url, context, next) {
          if (url.endsWith('/serve/main.ts')) process.kill(1, 'SIGTERM');
          return next(url, context);
        } });`;
      const node = [
        process.execPath,
        '--import',
        `data:text/javascript,${encodeURIComponent(hook)}`,
      ];
      const flags = ['--port', `${await freePort(taken)}`, '--wal-dir', walDirectory];
      const child = spawn('unshare', [...AS_INIT, ...node, SOURCE_MAIN, 'serve', ...flags]);
      const ended = once(child, 'close');
      started.push({ child, ended });
      // It stops gracefully if the node exists by the time that the event loop delivers the signal.
      expect([0, 143]).toContain((await ended)[0]);
    },
  );

  const nets = [
    { kind: 'node', thread: 'off' },
    { kind: 'native', thread: 'off' },
    { kind: 'native', thread: 'on' },
  ].filter(({ kind }) => kind === 'node' || loadAddon().addon !== null);

  test.each(nets)(
    'a stop gives clients time to read replies: $kind, thread $thread',
    async ({ kind, thread }) => {
      const port = await freePort(taken);
      const node = start(port, ['--net', kind, '--net-thread', thread]);
      await node.says('"role":"leader"');
      const key = encodeUtf8('large');
      const put = { command: REQUEST.PUT, key, value: new Uint8Array(2 ** 23) };
      // A newly elected leader may not serve yet.
      let answers: readonly string[] = [];
      for (let tries = 0; tries < 50 && answers[0] !== 'OK'; tries++) {
        if (tries > 0) await setTimeout(50);
        answers = await exchange(port, requestBytes([put]), 1);
      }
      expect(answers).toEqual(['OK']);
      // This client has its reply but stays connected. The node waits only briefly for it.
      const idle = net.connect({ port, host: '127.0.0.1', allowHalfOpen: true });
      idle.write(requestBytes([{ command: REQUEST.GET, key: encodeUtf8('none') }]));
      await once(idle, 'readable');
      // More than the socket buffers hold for a client that does not read.
      const gets = Array.from({ length: 8 }, () => ({ command: REQUEST.GET, key }));
      const client = net.connect(port, '127.0.0.1');
      client.write(requestBytes(gets));
      await once(client, 'readable');
      node.child.kill('SIGTERM');
      await node.says('node.stopping');
      const replies = new ReplyReader();
      for await (const chunk of client) replies.receive(chunk);
      expect(replies.value(0)).toHaveLength(put.value.length);
      // Requests that still waited for their turn are refused.
      expect(replies.count).toBe(gets.length);
      expect((await node.ended)[0]).toBe(0);
      idle.destroy();
    },
  );

  test('writes a complete Raft trace that a checker can read', async () => {
    const file = join(walDirectory, 'raft.jsonl');
    const { child, says, ended } = start(await freePort(taken), ['--raft-trace', file]);
    await says('"role":"leader"');
    child.kill('SIGTERM');
    await ended;
    const text = fs.readFileSync(file, 'utf8');
    expect(traceProblems(text)).toEqual([]);
    expect(text).toContain('"name":"BecomeLeader"');
  });

  test('exits at startup if the trace cannot be written', async () => {
    const file = join(walDirectory, 'no-such-folder', 'raft.jsonl');
    const { ended, lines } = start(await freePort(taken), ['--raft-trace', file]);
    const [status] = await ended;
    expect(status).toBe(EXIT.USAGE);
    expect(lines().at(-1)).toMatchObject({ code: 'BAD_FLAG' });
    expect(fs.readdirSync(join(walDirectory, 'apex-1'))).toEqual([LOCK_FILE, 'owner']);
  });

  test('exits on an oversized quota, but only before the cluster exists', async () => {
    const flags = ['--quota', '1025GiB'];
    const refused = start(await freePort(taken), flags);
    expect((await refused.ended)[0]).toBe(EXIT.USAGE);
    expect(refused.lines().at(-1)).toMatchObject({
      code: 'BAD_SETTING',
      msg: expect.stringContaining('more than 1TiB'),
    });
    for (const quota of [[], flags]) {
      const { child, says, ended } = start(await freePort(taken), quota);
      await says('"role":"leader"');
      child.kill('SIGTERM');
      await ended;
    }
  });

  test.each(['node', 'native'])('uses --disk %s, or reports why it cannot', async (kind) => {
    const { child, says, ended, lines } = start(await freePort(taken), ['--disk', kind]);
    const { addon } = loadAddon();
    if (kind === 'native' && addon === null) {
      const [status] = await ended;
      expect(status).toBe(EXIT.USAGE);
      expect(lines().at(-1)).toMatchObject({ code: 'BAD_FLAG' });
      return;
    }
    await says('node.starting');
    expect(lines()[0]).toMatchObject({ event: 'node.starting', disk: kind });
    child.kill('SIGTERM');
    await ended;
  });

  test('--net-thread on starts a thread, and fails without native sockets', async () => {
    const { addon } = loadAddon();
    const nets = addon === null ? ['node'] : ['node', 'native'];
    for (const kind of nets) {
      const flags = ['--net', kind, '--net-thread', 'on'];
      const { child, says, ended, lines } = start(await freePort(taken), flags);
      if (kind === 'native') {
        await says('node.starting');
        expect(lines()[0]).toMatchObject({ event: 'node.starting', netThread: true });
        child.kill('SIGTERM');
        await ended;
        continue;
      }
      expect((await ended)[0]).toBe(EXIT.USAGE);
      expect(lines().at(-1)).toMatchObject({ code: 'BAD_FLAG' });
    }
    const [status] = await start(await freePort(taken), ['--net-thread', 'perhaps']).ended;
    expect(status).toBe(EXIT.USAGE);
  });

  test('exits with cause and remedy if the port is taken', async () => {
    const port = await freePort(taken);
    const holder = net.createServer();
    await new Promise<void>((resolve) => {
      holder.listen(port, '127.0.0.1', resolve);
    });
    const { ended, lines } = start(port);
    const [status] = await ended;
    holder.close();
    expect(status).toBe(EXIT.ERROR);
    expect(lines().at(-1)).toMatchObject({
      level: 'fatal',
      code: 'PORT_TAKEN',
      msg: expect.stringMatching(/127\.0\.0\.1:\d+ is in use.*choose another/),
    });
  });

  test.skipIf(process.platform !== 'linux')(
    'exits if the directory cannot be created, where Node itself would retry forever',
    async () => {
      const { ended, lines } = start(await freePort(taken), ['--wal-dir', '/proc/no-such-thing']);
      const [status] = await ended;
      expect(status).toBe(EXIT.ERROR);
      expect(lines().at(-1)).toMatchObject({ code: 'DATA_DIR_UNWRITABLE' });
    },
  );

  test('exits if the directory is in use', async () => {
    const directory = good(openDataDirectory(walDirectory, 1));
    const { ended, lines } = start(await freePort(taken));
    const [status] = await ended;
    directory.release();
    expect(status).toBe(EXIT.ERROR);
    expect(lines().at(-1)).toMatchObject({ code: 'DATA_DIR_LOCKED' });
  });
});
