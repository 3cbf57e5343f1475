/**
 * `npm run bench -- collections`: commands on collections, on one node and on Valkey.
 *
 * valkey-benchmark sends them on 50 connections with 16 requests each. The row BullMQ counts
 * `--jobs` jobs, which one program adds and completes, 50 at a time.
 */
import { defineBenchmark, joinReports, type Report } from '../driver/benchmark.ts';
import { reportOf } from '../driver/contest.ts';
import { addressOf, call, connect, start } from '../driver/contestant.ts';
import * as flag from '../driver/flags.ts';
import { benchmarkOf, NUMBER, sendBurst } from '../driver/loads.ts';
import { NATIVE, nodes } from '../driver/nodes.ts';
import { redis } from '../driver/redis.ts';
import { type Load, measureRows, type Row } from '../driver/rows.ts';
import { tableOf } from '../driver/table.ts';
import { ELEMENTS } from '../store/elements.ts';
import { counted } from './runs.ts';
import { loadsNamed } from './valkey-loads.ts';

const LIMITS = { rate: { min: 0.7 } };
const MEASURED_ELEMENTS = 1_000_000;

const HSET = `hash element:${NUMBER} ${NUMBER}`;

/**
 * Each command's arguments, and a command that runs as often before each run without being measured.
 * As in valkey-benchmark's own tests, each has one key. Here HSET and ZADD also change the value.
 */
const COMMANDS: Readonly<Record<string, readonly [words: string, before?: string]>> = {
  HSET: [HSET],
  HGET: [`hash element:${NUMBER}`, `HSET ${HSET}`],
  LPUSH: ['list xxx'],
  RPOP: ['list', 'LPUSH list xxx'],
  SADD: [`set element:${NUMBER}`],
  ZADD: [`zset ${NUMBER} element:${NUMBER}`],
  XADD: ['stream * field xxx'],
};

const FLAGS = {
  rounds: flag.rounds(7),
  ops: flag.ops(300_000),
  jobs: flag.integer("BullMQ's jobs in a run", 10_000),
  only: flag.names([...Object.keys(COMMANDS), 'BullMQ', 'memory']),
  server: flag.SERVER,
};

function commands(name: string, flags: flag.ValuesOf<typeof FLAGS>): Load {
  const [words, before] = COMMANDS[name]!;
  const program = benchmarkOf(flags.server);
  const burst = { program, connections: 50, pipeline: 16, requests: flags.ops };
  return (server) => {
    const send = (line: string) => sendBurst(server, { ...burst, words: line.split(' ') });
    return { prepare: async () => before && send(before), send: () => send(`${name} ${words}`) };
  };
}

/** The other server's bytes for each element. store/collection-sizes.ts has ours. */
async function measureMemory(program: string): Promise<Report> {
  await using cleanup = new AsyncDisposableStack();
  const server = cleanup.use(await start(redis('Valkey', { program })));
  const connection = cleanup.adopt(connect(addressOf(server)), (it) => it.close());
  const json: Record<string, number> = {};
  for (const [type, { adding }] of Object.entries(ELEMENTS)) {
    await call(connection, 'DEL', 'k');
    for (let from = 0; from < MEASURED_ELEMENTS; from += 10_000) {
      await connection.pipeline(adding(from, from + 10_000));
    }
    const bytes = Number(await call(connection, 'MEMORY', 'USAGE', 'k', 'SAMPLES', '0'));
    json[type] = bytes / MEASURED_ELEMENTS;
  }
  const rows = Object.entries(json).map(([type, bytes]) => [type, bytes.toFixed(1)]);
  return {
    text: tableOf([['', "Valkey's bytes for each element"], ...rows]),
    json,
    isPassed: true,
  };
}

export const benchmark = defineBenchmark(FLAGS, async (flags) => {
  const { only, rounds, server: program } = flags;
  const pair = [
    nodes('one node', { flags: NATIVE }),
    redis('Valkey', { program }),
    LIMITS,
  ] as const;
  const rows = Object.keys(COMMANDS)
    .filter((name) => only.includes(name))
    .map((name): Row => ({ name, load: commands(name, flags), pairs: [pair] }));
  if (only.includes('BullMQ')) {
    const load = counted(loadsNamed(['bullmq'])[0]!, benchmarkOf(program), flags.jobs);
    rows.push({ name: 'BullMQ', load, pairs: [pair] });
  }
  const comparisons = await measureRows(rows, { rounds, warmUps: 1 });
  return joinReports({
    rates: rows.length > 0 && reportOf(comparisons, { rate: 'per second', cpuUs: 'CPU µs' }),
    memory: only.includes('memory') && (await measureMemory(program)),
  });
});
