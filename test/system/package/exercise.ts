/** Uses an installed `kv` as a person would. Throws at the first thing that does not work. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { start } from '../../../scripts/package/run.ts';
import { addressText } from '../../../src/client/address.ts';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import { HOST } from '../../../src/runtime/testing/ports.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import { type Fixture, shared } from '../harness/fixture.ts';
import type { Ended } from '../harness/node-process.ts';
import { connect, PATIENCE_MS } from '../harness/redis-server.ts';
import { KEYS_OF_S3 } from '../harness/site.ts';

export interface Installation {
  /** The program, and the arguments that come before those of `kv`. */
  readonly command: readonly [string, ...string[]];
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
  /** Whether it has the native helper and the dashboard. A git URL gives neither. */
  readonly isPacked: boolean;
}

const COMMAND_MS_MAX = 600_000;

export async function kv({ command, cwd, env }: Installation, ...args: string[]): Promise<string> {
  const [program, ...first] = command;
  return (await start(program, [...first, ...args], { cwd, env, timeout: COMMAND_MS_MAX })).trim();
}

export async function exerciseCluster(fixture: Fixture, installation: Installation): Promise<void> {
  const cluster = await boot(fixture, installation);
  let ends: Ended[];
  try {
    cluster.signal(1, 'SIGUSR1');
    assert.equal((await cluster.get(1, '/ui/')) !== null, installation.isPacked, 'the dashboard');
    const [one, three] = [addressText(cluster.address(1)), addressText(cluster.address(3))];
    assert.equal(await kv(installation, '--client', one, 'PUT', 'greeting', 'hello'), 'OK');
    assert.equal(await kv(installation, '--client', three, 'GET', 'greeting'), 'hello');
    await exerciseLibraries(installation, cluster);
    // This load runs in worker threads, which load their own modules.
    await kv(installation, '--bench', one, '--threads', '2', '--ops', '200', '--load', 'node');
    await exerciseScripts(cluster);
    await exerciseStemmers(cluster);
  } finally {
    ends = await cluster.stop();
    for (const id of cluster.ids) process.stderr.write(complaintsIn(cluster.output(id)));
  }
  const logs = cluster.ids.map((id) => cluster.output(id));
  assert.deepEqual(
    ends.map(({ status }) => status),
    [0, 0, 0],
  );
  assert.deepEqual(logs.map(complaintsIn), ['', '', '']);
  assert.match(logs[0]!, /ignored SIGUSR1/);
  const expected = installation.isPacked ? /"net":"native".*"disk":"native"/ : /no-native-helper/;
  for (const log of logs.slice(0, -1)) assert.match(log, expected);
}

/** Its HTTP routes are loaded on demand, so they are tried too. */
export async function exerciseTestServer(installation: Installation): Promise<void> {
  const [program, ...first] = installation.command;
  const args = [...first, 'test-server', '--port=0', '--clock=stopped', '--until-eof'];
  const server = spawn(program, args, { ...installation, stdio: ['pipe', 'pipe', 'inherit'] });
  const exit = once(server, 'exit');
  try {
    const [line] = await Promise.race([once(server.stdout, 'data'), exit]);
    const address = /^listening on (\S+)/.exec(line)![1]!;
    const script = "redis.call('SET', KEYS[1], 1, 'EX', 60) return 'set'";
    assert.match(await kv(installation, '--client', address, 'EVAL', script, '1', 'key'), /set/);
    assert.equal((await fetch(`http://${address}/api/v1/kv/key`)).status, 200);
    await fetch(`http://${address}/test/advance/1m`, { method: 'POST' });
    assert.equal((await fetch(`http://${address}/api/v1/kv/key`)).status, 404);
  } finally {
    server.stdin.end();
  }
  assert.deepEqual(await exit, [0, null]);
}

/** Every replica runs a script, so each node must find Lua's module. */
async function exerciseScripts(cluster: Cluster): Promise<void> {
  const script = `redis.call('SET', KEYS[1], cjson.encode({ ARGV[1] + 1 }))
    return redis.call('GET', KEYS[1])`;
  for (const id of cluster.ids) {
    const connection = connect(cluster.address(id));
    try {
      // On a slow machine, loading the module may cause an election.
      await until(`a script runs at node ${id}`, PATIENCE_MS, async () => {
        const reply = textOf(await connection.call('EVAL', script, '1', 'lua', `${id}`))!;
        if (/^(LOADING|CLUSTERDOWN|TRYAGAIN|UNCERTAIN)/.test(reply)) return false;
        assert.equal(reply, `[${id + 1}]`);
        return true;
      });
    } finally {
      connection.close();
    }
  }
}

/** A query's German word is stemmed, so the node must find Snowball's module. */
async function exerciseStemmers(cluster: Cluster): Promise<void> {
  const connection = connect(cluster.address(cluster.ids[0]!));
  const call = async (line: string) => await connection.call(...line.split(' '));
  try {
    await call('FT.CREATE stems PREFIX 1 stems: LANGUAGE german SCHEMA t TEXT');
    await call('HSET stems:1 t Kindern');
    assert.deepEqual(
      (await call('FT.SEARCH stems Kindes NOCONTENT')).items.map(textOf).at(-1),
      'stems:1',
    );
    await call('FT.DROPINDEX stems DD');
  } finally {
    connection.close();
  }
}

/** Only these commands load the libraries for certificates, CSV and encryption. */
async function exerciseLibraries(installation: Installation, cluster: Cluster): Promise<void> {
  const made = await kv(installation, 'tls', 'init', '--dir', join(cluster.folder, 'tls'));
  assert.match(made, /apex-kv:\/\/apex\/node\/3/);
  const nodes = cluster.nodes();
  const csv = await kv(installation, 'export', '--format', 'csv', '--nodes', nodes);
  assert.match(csv, /^0,greeting,hello,,/m);
  const [backup, keyFile] = [join(cluster.folder, 'today.apexkv'), join(cluster.folder, 'age.key')];
  const identity = await generateX25519Identity();
  writeFileSync(keyFile, identity);
  const key = await identityToRecipient(identity);
  await kv(installation, 'backup', 'create', backup, '--encrypt-to', key, '--nodes', nodes);
  assert.match(await kv(installation, 'backup', 'verify', backup, '--identity', keyFile), /^ok: /);
}

/** An executable has a selection of the S3 library's files. This one signs, sends and parses. */
export async function exerciseS3(installation: Installation): Promise<void> {
  await using server = createServer((_, response) =>
    response.writeHead(404).end('<Error><Code>NoSuchBucket</Code></Error>'),
  );
  await once(server.listen(0, HOST), 'listening');
  const { port } = server.address() as AddressInfo;
  const env = { ...installation.env, ...KEYS_OF_S3, AWS_ENDPOINT_URL_S3: `http://${HOST}:${port}` };
  const listing = kv({ ...installation, env }, 'backup', 'list', 's3://missing');
  await assert.rejects(listing, /Create the bucket first/);
}

/** No `serve`, and the data in the working directory. */
function boot(fixture: Fixture, { command, cwd, env }: Installation): Promise<Cluster> {
  const folder = mkdtempSync(join(cwd, 'nodes-'));
  // The last node runs on the plain ports, which every installation must have.
  const argsOf = (flags: readonly string[], id: number) =>
    id === 3 ? [...flags, '--disk', 'node', '--net', 'node'] : flags;
  return fixture.cluster({ folder, env, argsOf, programs: [command, command, command] });
}

/** What is not a line of the log, such as a warning of Node. */
const complaintsIn = (output: string): string => output.replace(/^\{.*\n/gm, '');

/** Without `seeds`, it expects the default number. */
export async function exerciseSelfTest(installation: Installation, seeds?: number): Promise<void> {
  const said = await kv(installation, '--test', ...(seeds ? ['--seeds', `${seeds}`] : []));
  assert.match(said, new RegExp(`seeds: ${seeds ?? 20} passed, 0 failed\n\\d+ passed, 0 failed$`));
}

const SEED = ['--seed', '1'];

const simulatedInClone = shared(async () =>
  (await start(process.execPath, ['sim/cli/main.ts', ...SEED])).trim(),
);

export async function exerciseSimulator(installation: Installation): Promise<void> {
  const [installed, inClone] = await Promise.all([
    kv(installation, 'sim', ...SEED),
    simulatedInClone(),
  ]);
  assert.equal(installed, inClone);
  // Ends with 0 only if the changed source was loaded and a checker caught it.
  await kv(installation, 'sim', '--mutant', 'A02', '--recorded', '--seeds', '1..20');
}
