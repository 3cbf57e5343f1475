/** Uses an installed `kv` as a person would. Throws at the first thing that does not work. */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { run } from '../../../scripts/package/run.ts';
import { until } from '../../../src/runtime/testing/cluster.ts';
import { freePorts, HOST } from '../../../src/runtime/testing/ports.ts';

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
  const first = await freePorts(3, new Set());
  const ports = [first, first + 1, first + 2];
  const nodes = ports.map((_, at) => startNode(installation, ports, at));
  const logs = Promise.all(nodes.map((node) => text(node.stdout!)));
  const complaints = Promise.all(nodes.map((node) => text(node.stderr!)));
  const ends = Promise.all(nodes.map(async (node) => (await once(node, 'exit'))[0]));
  try {
    for (const port of ports) await until(() => isServed(port, '/readyz'));
    nodes[0]!.kill('SIGUSR1');
    assert.equal(await isServed(first, '/ui/'), installation.isPacked, 'the dashboard');
    const [one, , three] = ports.map((port) => `${HOST}:${port}`) as [string, string, string];
    assert.equal(kv(installation, '--client', one, 'PUT', 'greeting', 'hello'), 'OK');
    assert.equal(kv(installation, '--client', three, 'GET', 'greeting'), 'hello');
    // This load runs in worker threads, which load their own modules.
    kv(installation, '--bench', one, '--threads', '2', '--ops', '200', '--load', 'node');
  } finally {
    for (const node of nodes) node.kill('SIGTERM');
    process.stderr.write((await complaints).join(''));
  }
  assert.deepEqual(await ends, [0, 0, 0]);
  assert.deepEqual(await complaints, ['', '', '']);
  assert.match((await logs)[0]!, /ignored SIGUSR1/);
  const expected = installation.isPacked ? /"net":"native".*"disk":"native"/ : /no-native-helper/;
  for (const log of (await logs).slice(0, -1)) assert.match(log, expected);
}

function startNode(installation: Installation, ports: readonly number[], at: number): ChildProcess {
  const { command, cwd, env } = installation;
  const peers = ports.map((port, other) => `${HOST}:${port}:${other + 1}`).toSpliced(at, 1);
  const flags = ['--id', `${at + 1}`, '--port', `${ports[at]}`, '--peers', peers.join(',')];
  // The last node runs on the plain ports, which every installation must have.
  if (at === ports.length - 1) flags.push('--disk', 'node', '--net', 'node');
  return spawn(command[0], [...command.slice(1), ...flags], { cwd, env });
}

function isServed(port: number, path: string): Promise<boolean> {
  return fetch(`http://${HOST}:${port + 2000}${path}`).then(
    ({ ok }) => ok,
    () => false,
  );
}

export function exerciseSimulator(installation: Installation): void {
  assert.match(kv(installation, '--test'), /seeds: 20 passed, 0 failed\n\d+ passed, 0 failed$/);
  const seed = ['--seed', '3'];
  const inClone = run(process.execPath, ['sim/cli/main.ts', ...seed]).trim();
  assert.equal(kv(installation, 'sim', ...seed), inClone);
  // Ends with 0 only if the changed source was loaded and a checker caught it.
  kv(installation, 'sim', '--mutant', 'A02', '--recorded', '--seeds', '1..20');
}
