/**
 * Runs real Redis programs and libraries (test/redis-clients), also through a kill of the leader.
 *
 * A writer first checks its library's features, and ends if one fails. Then it sets the keys
 * PREFIX:0, PREFIX:1 and so on to something that contains `value N.`, and prints `ack N` or
 * `error MESSAGE` for each. Every writer runs twice: at the leader and at a follower.
 */
import assert from 'node:assert/strict';
import { createInterface } from 'node:readline';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import { type CommandLine, output, type Started } from '../harness/programs.ts';
import { connect, PATIENCE_MS } from '../harness/redis-server.ts';
import { CLIENTS, type Installed } from './install.ts';
import { benchmarkThroughKill, checkBenchmark, checkCli } from './tools.ts';

const LIBRARIES = [
  'ioredis',
  'iovalkey',
  'node-redis',
  'keyv',
  'connect-redis',
  'redlock',
  'rate-limiter-flexible',
];
const ACKS_MIN = 20;

export class Writer {
  readonly prefix: string;
  readonly acknowledged: string[] = [];
  readonly #program: Started;

  constructor(program: Started, prefix: string) {
    this.prefix = prefix;
    this.#program = program;
    createInterface(program.child.stdout).on('line', (line) => {
      if (line.startsWith('ack ')) this.acknowledged.push(line.slice(4));
    });
  }

  async untilMoreAcks(): Promise<void> {
    const wanted = this.acknowledged.length + ACKS_MIN;
    const isReached = async (): Promise<boolean> => {
      assert.ok(this.#program.isRunning, 'it has ended');
      return this.acknowledged.length >= wanted;
    };
    await until('more writes', PATIENCE_MS, isReached).catch(({ message }) =>
      assert.fail(
        `${this.prefix}: ${message}\n${this.#program.output.replace(/^ack .*\n/gm, '').slice(-2000)}`,
      ),
    );
  }

  setRunning(isRunning: boolean): void {
    this.#program.signal(isRunning ? 'SIGCONT' : 'SIGSTOP');
  }

  async stop(): Promise<void> {
    await this.#program.end('SIGKILL');
  }
}

export type StartWriter = (command: CommandLine, port: number | string, prefix: string) => Writer;

export function writerStarter(fixture: Fixture, { python }: Installed): StartWriter {
  const options = { cwd: CLIENTS, env: { PYTHONPATH: python } };
  return (command, port, prefix) =>
    new Writer(fixture.start([...command, `${port}`, prefix], options), prefix);
}

const writersOf = ({ goWriter }: Installed) =>
  new Map<string, CommandLine>([
    ...LIBRARIES.map((name): [string, CommandLine] => [
      name,
      [process.execPath, 'writer.mjs', name],
    ]),
    ['redis-py', ['python3', 'writer.py']],
    ['go-redis', [goWriter]],
    ['redis-cli', ['sh', 'writer.sh']],
  ]);

/** It needs a new cluster, so that a restarted node has little to replay. */
export async function programs(
  fixture: Fixture,
  installed: Installed,
  given?: Cluster,
): Promise<string> {
  const cluster = given ?? (await fixture.cluster());
  const start = writerStarter(fixture, installed);
  const commands = writersOf(installed);
  const { port } = cluster.member(cluster.others(await cluster.untilLeader())[0]!);
  await checkCli(port);
  await checkBenchmark(port);
  const ports = cluster.members.map((member) => `${member.port}`);
  await output([process.execPath, 'socket-io.mjs', ...ports], { cwd: CLIENTS });
  const env = { APEX_REDIS_PORT: `${port}`, NO_COLOR: '1' };
  const suite = await output(['npx', '--no', 'vitest', 'run'], { cwd: CLIENTS, env });
  const passed = /Tests +(\d+) passed/.exec(suite)?.[1] ?? assert.fail(suite);
  const writes = await writeThroughKill(cluster, commands, start);
  for (const signal of ['SIGKILL', 'SIGTERM'] as const) {
    await countThrough(cluster, signal, (at) =>
      start([installed.goCounter], at, `counter-${signal}`),
    );
  }
  for (const pipeline of [1, 64]) await benchmarkThroughKill(fixture, cluster, pipeline);
  const names = [...commands.keys(), 'redis-benchmark'].join(', ');
  return `${names}: all ${writes} acknowledged writes survive a kill; ${passed} tests of Keyv pass; Socket.IO spans the nodes`;
}

async function writeThroughKill(
  cluster: Cluster,
  commands: ReadonlyMap<string, CommandLine>,
  start: StartWriter,
): Promise<number> {
  const first = await cluster.untilLeader();
  const writers: Writer[] = [];
  try {
    // One after the other, so that their checks do not overload a small machine.
    for (const [name, command] of commands) {
      for (const id of [first, cluster.others(first)[0]!]) {
        writers.push(start(command, cluster.member(id).port, `${name}@${id}`));
      }
      await Promise.all(writers.slice(-2).map((writer) => writer.untilMoreAcks()));
      for (const writer of writers.slice(-2)) writer.setRunning(false);
    }
    for (const writer of writers) writer.setRunning(true);
    await Promise.all(writers.map((writer) => writer.untilMoreAcks()));
    const leader = await cluster.untilLeader();
    await cluster.end(leader, 'SIGKILL');
    await cluster.untilLeader(cluster.others(leader));
    await cluster.bringBack(leader);
    await Promise.all(writers.map((writer) => writer.untilMoreAcks()));
  } finally {
    await Promise.all(writers.map((writer) => writer.stop()));
  }
  for (const writer of writers) await checkWrites(cluster, writer);
  return writers.reduce((sum, { acknowledged }) => sum + acknowledged.length, 0);
}

/** go-redis retries a whole pipeline after some errors. At a node that stays, none counts twice. */
async function countThrough(
  cluster: Cluster,
  signal: NodeJS.Signals,
  start: (port: number) => Writer,
) {
  const leader = await cluster.untilLeader();
  const { port } = cluster.member(cluster.others(leader)[0]!);
  const counter = start(port);
  try {
    await counter.untilMoreAcks();
    await cluster.end(leader, signal);
    await cluster.untilLeader(cluster.others(leader));
    await cluster.bringBack(leader);
    await counter.untilMoreAcks();
    await counter.untilMoreAcks();
  } finally {
    await counter.stop();
  }
}

export async function checkWrites(
  cluster: Cluster,
  { prefix, acknowledged }: Writer,
): Promise<void> {
  for (const id of cluster.ids) {
    const connection = connect(cluster.address(id));
    const { items } = await connection.call('MGET', ...acknowledged.map((n) => `${prefix}:${n}`));
    connection.close();
    const lost = acknowledged.filter((n, at) => !textOf(items[at]!)?.includes(`value ${n}.`));
    assert.deepEqual(lost, [], `node ${id} has lost writes of ${prefix}`);
  }
}
