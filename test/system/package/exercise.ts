/** Uses an installed `kv` as a person would. Throws at the first thing that does not work. */
import assert from 'node:assert/strict';
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { run } from '../../../scripts/package/run.ts';
import { addressText } from '../../../src/client/address.ts';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import { Cluster, until } from '../harness/cluster.ts';
import type { Ended } from '../harness/node-process.ts';
import { connect, PATIENCE_MS } from '../harness/redis-server.ts';

export interface Installation {
  /** The program, and the arguments that come before those of `kv`. */
  readonly command: readonly [string, ...string[]];
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
  /** Whether it has the native helper and the dashboard. A git URL gives neither. */
  readonly isPacked: boolean;
}

const COMMAND_MS_MAX = 600_000;

function kv({ command, cwd, env }: Installation, ...args: string[]): string {
  const [program, ...first] = command;
  return run(program, [...first, ...args], { cwd, env, timeout: COMMAND_MS_MAX }).trim();
}

export async function exerciseCluster(installation: Installation): Promise<void> {
  const cluster = await boot(installation);
  let ends: Ended[];
  try {
    cluster.signal(1, 'SIGUSR1');
    assert.equal((await cluster.get(1, '/ui/')) !== null, installation.isPacked, 'the dashboard');
    const [one, three] = [addressText(cluster.address(1)), addressText(cluster.address(3))];
    assert.equal(kv(installation, '--client', one, 'PUT', 'greeting', 'hello'), 'OK');
    assert.equal(kv(installation, '--client', three, 'GET', 'greeting'), 'hello');
    exerciseCertificates(installation, join(cluster.folder, 'tls'));
    // This load runs in worker threads, which load their own modules.
    kv(installation, '--bench', one, '--threads', '2', '--ops', '200', '--load', 'node');
    await exerciseScripts(cluster);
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
        if (/^(CLUSTERDOWN|TRYAGAIN|UNCERTAIN)/.test(reply)) return false;
        assert.equal(reply, `[${id + 1}]`);
        return true;
      });
    } finally {
      connection.close();
    }
  }
}

/** Only these commands load the library for certificates. */
function exerciseCertificates(installation: Installation, folder: string): void {
  assert.match(kv(installation, 'tls', 'init', '--dir', folder), /apex-kv:\/\/apex\/node\/3/);
}

/** No `serve`, and the data in the working directory. */
function boot({ command, cwd, env }: Installation): Promise<Cluster> {
  const folder = mkdtempSync(join(cwd, 'nodes-'));
  // The last node runs on the plain ports, which every installation must have.
  const argsOf = (flags: readonly string[], id: number) =>
    id === 3 ? [...flags, '--disk', 'node', '--net', 'node'] : flags;
  return Cluster.boot({ name: 'package', folder, env, argsOf }, false, [command, command, command]);
}

/** What is not a line of the log, such as a warning of Node. */
const complaintsIn = (output: string): string => output.replace(/^\{.*\n/gm, '');

export function exerciseSelfTest(installation: Installation): void {
  assert.match(kv(installation, '--test'), /seeds: 20 passed, 0 failed\n\d+ passed, 0 failed$/);
}

export function exerciseSimulator(installation: Installation): void {
  const seed = ['--seed', '3'];
  const inClone = run(process.execPath, ['sim/cli/main.ts', ...seed]).trim();
  assert.equal(kv(installation, 'sim', ...seed), inClone);
  // Ends with 0 only if the changed source was loaded and a checker caught it.
  kv(installation, 'sim', '--mutant', 'A02', '--recorded', '--seeds', '1..20');
}
