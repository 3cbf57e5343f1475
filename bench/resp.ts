/**
 * node bench/resp.ts [--rounds N] [--ops N]: the cost of Redis' protocol.
 *
 * One node gets the same load in our frames and in RESP, and a redis-server that syncs every write
 * gets it too. They take turns within each round, so noise affects all. CPU time is that of the
 * whole server process. Figures are medians over the rounds.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import {
  type LocalContestant,
  loadBy,
  NO_NATIVE_LOAD,
  nativeLoad,
  type Operation,
  type Target,
} from './compare/contestant.ts';
import { startNodes } from './compare/nodes.ts';
import { TICKS_PER_SECOND } from './compare/processes.ts';
import { redisMissing, startRedis } from './compare/redis.ts';
import { median, tableOf } from './table.ts';

const SHAPE = { connections: 8, pipeline: 64, keys: 100_000, valueBytes: 100 };

interface Series {
  readonly name: string;
  readonly server: LocalContestant;
  readonly target: Target;
  readonly cpuMicros: number[];
  readonly perSecond: number[];
}

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '10' },
    ops: { type: 'string', default: '1000000' },
  },
});
const addon = nativeLoad();
const missing = addon === null ? NO_NATIVE_LOAD : redisMissing();
if (missing !== null) {
  console.error(missing);
  process.exit(1);
}

async function seriesOf(
  name: string,
  server: LocalContestant,
  wire: Target['wire'],
): Promise<Series> {
  return {
    name,
    server,
    target: { ...(await server.target()), wire },
    cpuMicros: [],
    perSecond: [],
  };
}

async function measure(operation: Operation, series: Series, operations: number): Promise<void> {
  const ticks = series.server.cpuTicks();
  const sample = await loadBy(addon!, series.target, SHAPE, { operation, operations });
  const seconds = (series.server.cpuTicks() - ticks) / TICKS_PER_SECOND;
  series.cpuMicros.push((seconds * 1e6) / operations);
  series.perSecond.push(sample.opsPerSecond);
}

async function compare(operation: Operation, node: LocalContestant, redis: LocalContestant) {
  const frames = await seriesOf('our frames', node, 'client');
  const all = [
    frames,
    await seriesOf('RESP', node, 'resp'),
    await seriesOf('redis-server', redis, 'resp'),
  ];
  // A write costs several times as much as a read.
  const operations = Number(values.ops) / (operation === 'put' ? 2 : 1);
  for (const { target } of all) await loadBy(addon!, target, SHAPE, { operation, operations });
  for (let round = 0; round < Number(values.rounds); round++) {
    for (const series of round % 2 === 0 ? all : all.toReversed()) {
      await measure(operation, series, operations);
    }
  }
  return all.map(({ name, cpuMicros, perSecond }) => [
    `${operation === 'put' ? 'SET' : 'GET'}, ${name}`,
    median(perSecond).toFixed(0),
    median(cpuMicros).toFixed(2),
    median(cpuMicros.map((micros, round) => micros / frames.cpuMicros[round]!)).toFixed(2),
  ]);
}

const folder = await mkdtemp(join(tmpdir(), 'apex-kv-bench-'));
const servers: LocalContestant[] = [];
try {
  servers.push(await startNodes('single', 1, addon!, folder));
  servers.push(await startRedis(addon!, folder));
  for (const server of servers) await server.fill(SHAPE);
  const rows = [['', 'requests/s', 'CPU µs each', 'CPU against our frames']];
  for (const operation of ['get', 'put'] as const) {
    rows.push(...(await compare(operation, servers[0]!, servers[1]!)));
  }
  console.log(tableOf(rows));
} finally {
  for (const server of servers) await server.stop();
  await rm(folder, { recursive: true });
}
