/**
 * node bench/collections.ts [--rounds N] [--ops N] [--jobs N] [--only HSET,BullMQ,memory]
 * [--server PROGRAM]: commands on collections, against a valkey-server that syncs every write.
 *
 * One node and the other server get the same load in turns: 50 connections with 16 requests each,
 * from the valkey-benchmark beside that program. Figures are medians over the rounds. CPU time is
 * that of the whole server process. It exits with 1 if a rate is below 0.7 of the other's.
 *
 * The row BullMQ counts `--jobs` jobs, which one program adds and completes, 50 at a time.
 */
import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs, promisify } from 'node:util';
import { RespConnection } from '../src/client/resp-connection.ts';
import { textOf } from '../src/core/protocol/resp/client.ts';
import { CLIENTS, installPackages } from '../test/system/redis/install.ts';
import { ELEMENTS, LOADS, type Load } from './collection-loads.ts';
import { type LocalContestant, NO_NATIVE_LOAD, nativeLoad } from './compare/contestant.ts';
import { startNodes } from './compare/nodes.ts';
import { TICKS_PER_SECOND } from './compare/processes.ts';
import { redisMissing, startRedis } from './compare/redis.ts';
import { inTurns, type Measured, sendBurst } from './compare/redis-benchmark.ts';
import { HOST } from './ports.ts';
import { tableOf } from './table.ts';

const RATIO_MIN = 0.7;
const MEASURED_ELEMENTS = 1_000_000;
const BULLMQ: Load = { words: ['BullMQ'] };

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '7' },
    ops: { type: 'string', default: '300000' },
    jobs: { type: 'string', default: '10000' },
    only: { type: 'string' },
    server: { type: 'string', default: 'valkey-server' },
  },
});
const addon = nativeLoad();
const missing = addon === null ? NO_NATIVE_LOAD : redisMissing(values.server);
if (missing !== null) {
  console.error(missing);
  process.exit(1);
}

async function send(server: LocalContestant, words: readonly string[]): Promise<number> {
  const burst = { words, connections: 50, pipeline: 16, requests: Number(values.ops) };
  return sendBurst(values.server, (await server.target()).port, burst);
}

/** Returns the jobs per second. */
async function runJobs(server: LocalContestant): Promise<number> {
  const { port } = await server.target();
  const args = ['job-rate.mjs', `${port}`, values.jobs];
  return Number((await promisify(execFile)(process.execPath, args, { cwd: CLIENTS })).stdout);
}

async function measure(server: LocalContestant, load: Load): Promise<Measured> {
  if (load.before !== undefined) await send(server, load.before);
  const ticks = server.cpuTicks();
  const rate = await (load === BULLMQ ? runJobs(server) : send(server, load.words));
  const count = Number(load === BULLMQ ? values.jobs : values.ops);
  return { rate, micros: [((server.cpuTicks() - ticks) * 1e6) / TICKS_PER_SECOND / count] };
}

async function compare(load: Load, [own, other]: readonly LocalContestant[]): Promise<string[]> {
  const { ours, theirs, ratio } = await inTurns(
    Number(values.rounds),
    () => measure(own!, load),
    () => measure(other!, load),
  );
  if (ratio < RATIO_MIN) process.exitCode = 1;
  const figures = [ours.rate, theirs.rate, ratio, ...ours.micros, ...theirs.micros];
  return [load.words[0]!, ...figures.map((figure, column) => figure.toFixed(column < 2 ? 0 : 2))];
}

/** The other server's bytes for each element. collection-sizes.ts has ours. */
async function memoryRows(server: LocalContestant): Promise<string[][]> {
  const connection = new RespConnection(
    { host: HOST, port: (await server.target()).port },
    { timeoutMs: 60_000 },
  );
  const rows = [['', 'bytes for each element in the other server']];
  for (const [type, { adding }] of Object.entries(ELEMENTS)) {
    await connection.call('DEL', 'k');
    for (let from = 0; from < MEASURED_ELEMENTS; from += 10_000) {
      await connection.pipeline(adding(from, from + 10_000));
    }
    const bytes = Number(textOf(await connection.call('MEMORY', 'USAGE', 'k', 'SAMPLES', '0')));
    rows.push([type, (bytes / MEASURED_ELEMENTS).toFixed(1)]);
  }
  connection.close();
  return rows;
}

const isWanted = (name: string): boolean => values.only?.split(',').includes(name) !== false;

if (isWanted('BullMQ')) await installPackages();
const folder = await mkdtemp(join(tmpdir(), 'apex-kv-bench-'));
const servers: LocalContestant[] = [];
try {
  servers.push(await startNodes('single', 1, addon!, folder));
  servers.push(await startRedis(addon!, folder, values.server));
  const rows = [
    [
      '',
      'per second, one node',
      'the other server',
      `ratio (limit ${RATIO_MIN})`,
      'CPU µs',
      'the other',
    ],
  ];
  for (const load of [...LOADS, BULLMQ]) {
    if (!isWanted(load.words[0]!)) continue;
    rows.push(await compare(load, servers));
    console.error(`measured ${rows.at(-1)!.join(' ')}`);
  }
  console.log(tableOf(rows));
  if (isWanted('memory')) console.log(tableOf(await memoryRows(servers[1]!)));
} finally {
  for (const server of servers) await server.stop();
  await rm(folder, { recursive: true });
}
