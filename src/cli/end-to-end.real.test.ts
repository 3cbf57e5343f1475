/**
 * The command as a user runs it: processes of its own, against a real cluster of three.
 *
 * Starting a process costs more than what it does here, so they run side by side.
 */
import { spawn } from 'node:child_process';
import { describe, expect, test } from 'vitest';
import { bestImplementation } from '../runtime/native/choice.ts';
import { type Member, until } from '../runtime/testing/cluster.ts';
import { MAIN } from '../runtime/testing/main-file.ts';
import { stageOfAll } from '../runtime/testing/stage.ts';

interface Ended {
  readonly out: string;
  readonly complaints: string;
  readonly exit: number | null;
}

function kv(args: readonly string[], input = ''): Promise<Ended> {
  const env = { ...process.env, NO_COLOR: '1' };
  const child = spawn(process.execPath, [MAIN, ...args], { env });
  const [out, complaints]: [Buffer[], Buffer[]] = [[], []];
  child.stdout.on('data', (chunk: Buffer) => out.push(chunk));
  child.stderr.on('data', (chunk: Buffer) => complaints.push(chunk));
  child.stdin.on('error', () => {}).end(input);
  return new Promise((resolve, reject) => {
    child.on('error', reject);
    child.on('close', (exit) =>
      resolve({ out: `${Buffer.concat(out)}`, complaints: `${Buffer.concat(complaints)}`, exit }),
    );
  });
}

const stage = stageOfAll(3);

/** Retries a health command: on a busy machine it may fail at first. */
async function inTime(args: readonly string[]): Promise<Ended> {
  let ended = await kv(args);
  await until(async () => {
    if (ended.exit !== 0) ended = await kv(args);
    return ended.exit === 0;
  });
  return ended;
}

const addressOf = ({ listeners }: Member): string => `127.0.0.1:${listeners.ports.port}`;
const httpOf = ({ listeners }: Member): string => `127.0.0.1:${listeners.ports.httpPort}`;

const isLeader = ({ daemon }: Member): boolean =>
  daemon.node.state.groups[0]?.raft.role === 'leader';

test('the original example session works on the leader and on a follower', async () => {
  const leader = stage.members.find(isLeader)!;
  const follower = stage.members.find((member) => !isLeader(member))!;
  const ends = await Promise.all(
    [leader, follower].map((member, at) => {
      const lines = `PUT mykey${at} hello world\nGET mykey${at}\nDEL mykey${at}\nGET mykey${at}\n`;
      return kv(['--client', addressOf(member)], `${lines}METRICS\n`);
    }),
  );
  for (const { out, exit } of ends) {
    expect(out).toMatch(
      /^OK\nhello world\nOK\n\(nil\)\nops_get=\d+ ops_put=\d+ p99_get=\d+µs p99_put=\d+µs\n$/,
    );
    expect(exit).toBe(0);
  }
});

test('one command: answers and exit statuses', async () => {
  const all = stage.members.map(addressOf).join(',');
  expect(await kv(['client', all, 'PUT', 'k', 'a', 'value'])).toMatchObject({
    out: 'OK\n',
    exit: 0,
  });
  const [value, missing, swap, number, unknown, usage] = await Promise.all([
    kv(['client', all, '-o', 'text', 'get', 'k']),
    kv(['client', all, 'GET', 'nothing here']),
    kv(['client', all, 'CAS', 'k', 'another', 'v']),
    kv(['client', all, 'INCR', 'n', '-3']),
    kv(['client', all, 'FETCH', 'k']),
    kv(['client', all, '--tiemout', '1s', 'GET', 'k']),
  ]);
  expect(value).toMatchObject({ out: 'a value\n', exit: 0 });
  expect(missing).toMatchObject({ out: '(nil)\n', exit: 3 });
  expect(swap).toMatchObject({ out: 'CONDITION_FAILED it holds a value\n', exit: 4 });
  expect(number).toMatchObject({ out: '-3\n', exit: 0 });
  expect(unknown).toMatchObject({ out: '', exit: 2 });
  expect(usage).toMatchObject({ out: '', exit: 2 });
  expect(usage!.complaints).toContain('Did you mean --timeout?');
});

describe('inspecting nodes', () => {
  test('status and healthcheck, with running and missing nodes', async () => {
    const gone = '127.0.0.1:1';
    const [status, partly, healthy, sick, unreachable] = await Promise.all([
      inTime(['status', '--http', stage.members.map(httpOf).join(','), '-o', 'json']),
      kv(['status', '--http', `${httpOf(stage.members[0]!)},${gone}`]),
      inTime(['healthcheck', '--http', httpOf(stage.members[0]!)]),
      kv(['healthcheck', gone]),
      kv(['client', gone, 'GET', 'k']),
    ]);
    const nodes: { role: string; state: string }[] = JSON.parse(status!.out);
    expect(nodes.map(({ state }) => state)).toEqual(['ready', 'ready', 'ready']);
    expect(nodes.filter(({ role }) => role === 'leader').length).toBe(1);
    expect(partly).toMatchObject({ exit: 9, out: expect.stringContaining('unreachable') });
    expect(healthy).toEqual({ out: '', complaints: '', exit: 0 });
    expect(sick).toMatchObject({ exit: 9, out: '' });
    expect(sick!.complaints).toMatch(/^CLUSTER_UNHEALTHY 127\.0\.0\.1:2001: /);
    expect(unreachable).toMatchObject({ exit: 5, out: '' });
    expect(unreachable!.complaints).toMatch(/^UNAVAILABLE no node can be reached/);
  });
});

test('status names --http when it is given a client port', async () => {
  const { complaints, exit } = await kv(['status', '--http', addressOf(stage.members[0]!)]);
  expect([complaints, exit]).toEqual([expect.stringContaining('--http HOST:PORT'), 9]);
});

test('status and config take client addresses, but not beside --http', async () => {
  const { httpPort } = stage.ports;
  const client = `127.0.0.1:${httpPort - 2000}`;
  const [got, both] = await Promise.all([
    kv(['config', 'get', client]),
    kv(['status', client, '--http', client]),
  ]);
  expect(got).toMatchObject({ exit: 0, out: expect.stringContaining('durability\tdurable') });
  expect(both).toMatchObject({ exit: 2, complaints: expect.stringContaining('not both') });
});

test('config: settings are shown, and changed wherever the leader is', async () => {
  const nodes = stage.members.map(httpOf).join(',');
  const set = await kv(['config', 'set', 'quota', '3GiB', '--http', nodes]);
  expect([set.complaints, set.exit]).toEqual(['', 0]);
  expect(set.out).toContain(`quota\t${3 * 2 ** 30}\n`);
  const [got, bad, odd, unreachable] = await Promise.all([
    kv(['config', 'get', '--http', nodes, '-o', 'json']),
    kv(['config', 'set', 'quota', 'much', '--http', nodes]),
    kv(['config', 'set', 'colour', 'blue', '--http', nodes]),
    kv(['config', 'get', '--http', '127.0.0.1:1']),
  ]);
  expect(JSON.parse(got!.out)).toMatchObject({ durability: 'durable' });
  expect([bad!.exit, odd!.exit]).toEqual([2, 2]);
  expect(bad!.complaints).toMatch(/^BAD_SETTING quota much: it is a size, .*\n$/);
  expect(odd!.complaints).toMatch(/^BAD_SETTING colour: the settings are .*\n$/);
  expect(unreachable).toMatchObject({ exit: 5, out: '' });
});

describe('bench', () => {
  const { addon, reason } = bestImplementation();
  const shape = ['--threads', '3', '--ops', '600', '--keys', '50', '--fill', '--json'];
  const allAddresses = () => stage.members.map(addressOf).join(',');

  test('the last line of --json has stable keys', async () => {
    const { out, complaints, exit } = await kv(['--bench', allAddresses(), ...shape]);
    const source = addon === null ? 'load from JavaScript' : 'load from native threads';
    expect([exit, complaints]).toEqual([0, expect.stringContaining(source)]);
    const report = JSON.parse(out.trimEnd().split('\n').at(-1)!);
    expect(report).toMatchObject({ ops: 600, errors: 0 });
    const names = 'ops seconds opsPerSecond p50us p90us p99us p999us maxus errors';
    expect(Object.keys(report).join(' ')).toBe(names);
  });

  test.skipIf(addon === null)(
    `with --keep-keys a native load leaves its keys (skipped without it: ${reason})`,
    async () => {
      const args = ['--keys', '40', '--value-bytes', '3', '--mix', 'put=1', '--load', 'native'];
      const ended = await kv([
        'bench',
        allAddresses(),
        ...shape.slice(0, 4),
        ...args,
        '--fill',
        '--keep-keys',
        'key:',
      ]);
      expect(ended).toMatchObject({ exit: 0, complaints: '' });
      expect(ended.out).toMatch(/^put +600 .* 0 +0$/m);
      const keys = [0, 17, 39].map((key) => `key:${`${key}`.padStart(12, '0')}`);
      const lines = [...keys, 'key:000000000050'].map((key) => `GET ${key}\n`).join('');
      expect((await kv(['client', allAddresses()], lines)).out).toBe('vvv\nvvv\nvvv\n(nil)\n');
    },
  );

  test('--load node generates the load in JavaScript', async () => {
    const { complaints, exit } = await kv(['bench', allAddresses(), ...shape, '--load', 'node']);
    expect([exit, complaints]).toEqual([0, expect.stringContaining('load from JavaScript')]);
    const resp = await kv(['bench', allAddresses(), '--load', 'node', '--wire', 'resp']);
    expect(resp).toMatchObject({ exit: 2, out: '' });
  });
});
