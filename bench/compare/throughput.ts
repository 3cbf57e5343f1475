/**
 * `npm run bench -- --compare redis,etcd`: one node and three beside redis-server and etcd, under the
 * standard load. A server that is not installed is reported and skipped.
 *
 * 1. A round is PUTs, then GETs, then PUTs to our three nodes with `strict` durability. Failed
 *    requests discard the round.
 * 2. etcd restarts before the GETs. Right after PUTs, it serves GETs at half its rate after a
 *    restart, and we compare with the better figure.
 */
import { CannotRun, say } from '../driver/benchmark.ts';
import { type Nodes, type Server, start } from '../driver/contestant.ts';
import { buildGoLoad, etcd, etcdMissing, type GoLoad } from '../driver/etcd.ts';
import { GETS, nativeFill, nativeHelper, PUTS, STANDARD, sendNative } from '../driver/loads.ts';
import { configure, NATIVE, nodes } from '../driver/nodes.ts';
import { isInstalled } from '../driver/processes.ts';
import { redis } from '../driver/redis.ts';
import { takeRounds, takeTurns } from '../driver/rounds.ts';
import { measure } from '../driver/rows.ts';
import { watchSurroundings } from './surroundings.ts';
import { disturbanceOf, type Round } from './verdict.ts';

export const PEERS = ['redis', 'etcd'] as const;

const MISSING = {
  redis: () => (isInstalled('redis-server') ? null : 'redis-server is not installed'),
  etcd: etcdMissing,
};

/** Divisors of the request count for slow servers, so that all runs take about equally long. */
const ETCD_SHARE = 10;
const STRICT_SHARE = 150;

const { valueBytes, ...SHAPE } = STANDARD;
const GO_SHAPE = { ...SHAPE, 'value-bytes': valueBytes };

/** Programs rely on these keys. */
export interface Sample {
  readonly opsPerSecond: number;
  readonly p50us: number;
  readonly p99us: number;
  readonly clientCpuSeconds: number;
  readonly operations: number;
  /** User and system time of the servers for one operation. */
  readonly serverCpuUs: number;
}

export interface MeasuredRound extends Round {
  /** By `server.operation`; null: requests failed. */
  readonly samples: Readonly<Record<string, Sample | null>>;
  /** Which requests failed, and how. */
  readonly complaints: readonly string[];
}

export interface ThroughputFinding {
  /** The requested servers that are unavailable, with the reasons. */
  readonly missing: readonly string[];
  readonly rounds: readonly MeasuredRound[];
}

interface Field {
  readonly servers: Readonly<Record<string, Server>> & { readonly three: Nodes };
  /** Null: etcd does not take part. */
  readonly go: GoLoad | null;
  readonly ops: number;
}

async function sampleOf(server: Server, op: 'put' | 'get', { go, ops }: Field): Promise<Sample> {
  const prepare = async () => server.kind === 'etcd' && op === 'get' && server.restart();
  const send = async () => {
    const plan = { ...STANDARD, mix: op === 'put' ? PUTS : GETS, operations: ops };
    if (server.kind !== 'etcd') return await sendNative(server, plan);
    const found = await go!(server, { ...GO_SHAPE, op, ops: Math.ceil(ops / ETCD_SHARE) });
    return { ...found, requests: found.ops, rate: found.opsPerSecond };
  };
  const run = await measure(server, { prepare, send });
  const { rate: opsPerSecond, requests: operations, p50us, p99us, clientCpuSeconds } = run;
  return { opsPerSecond, p50us, p99us, clientCpuSeconds, operations, serverCpuUs: run.allCpuUs };
}

async function takeRound(field: Field, round: number): Promise<MeasuredRound> {
  const samples: Record<string, Sample | null> = {};
  const complaints: string[] = [];
  const record = async (name: string, sample: Promise<Sample>) => {
    samples[name] = await sample.catch((error: Error) => {
      complaints.push(`${name}: ${error.message}`);
      return null;
    });
    say(
      samples[name] === null
        ? complaints.at(-1)!
        : `${name}: ${samples[name].opsPerSecond} a second`,
    );
  };
  const readSurroundings = watchSurroundings(Object.values(field.servers));
  for (const op of ['put', 'get'] as const) {
    await takeTurns(Object.entries(field.servers), { round }, ([name, server]) =>
      record(`${name}.${op}`, sampleOf(server, op, field)),
    );
  }
  const surroundings = readSurroundings();
  // A later failure does not discard the round: `strict` is slow compared with election timeouts.
  const [failed] = complaints;
  const { three } = field.servers;
  await configure(three.cluster, ['durability', 'strict']);
  const ops = Math.ceil(field.ops / STRICT_SHARE);
  await record('three.put-strict', sampleOf(three, 'put', { ...field, ops }));
  await configure(three.cluster, ['durability', 'durable']);
  const figures = Object.fromEntries(
    Object.entries(samples).map(([name, sample]) => [name, sample?.opsPerSecond ?? null]),
  );
  const disturbance = failed ?? disturbanceOf(figures, surroundings);
  const [steal, others] = Object.values(surroundings).map((share) => Math.round(share * 100));
  const fate = disturbance === null ? 'counts' : `was discarded: ${disturbance}`;
  say(`a round ${fate} (steal ${steal} %, others ${others} %)`);
  return { figures, samples, surroundings, complaints, disturbance };
}

export async function runThroughput(
  asked: readonly (typeof PEERS)[number][],
  { rounds, ops }: { readonly rounds: number; readonly ops: number },
): Promise<ThroughputFinding> {
  nativeHelper();
  const missing = asked.flatMap((name) => MISSING[name]() ?? []);
  const present = asked.filter((name) => MISSING[name]() === null);
  if (present.length === 0) throw new CannotRun(`nothing to compare with: ${missing.join('; ')}`);
  for (const reason of missing) say(`${reason}: skipping it`);
  await using cleanup = new AsyncDisposableStack();
  const go = present.includes('etcd') ? await buildGoLoad('.', cleanup) : null;
  const fill = nativeFill(STANDARD);
  const peers = {
    redis: () => redis('redis', { program: 'redis-server', fill }),
    etcd: () =>
      etcd('etcd', { fill: (it) => go!(it, { ...GO_SHAPE, op: 'fill', ops: SHAPE.keys }) }),
  };
  const servers = {
    single: cleanup.use(await start(nodes('single', { flags: NATIVE, fill }))),
    three: cleanup.use(await start(nodes('three', { size: 3, flags: NATIVE, fill }))),
  };
  for (const name of present) {
    Object.assign(servers, { [name]: cleanup.use(await start<Server>(peers[name]())) });
  }
  const take = (round: number) => takeRound({ servers, go, ops }, round);
  return { missing, rounds: await takeRounds({ rounds }, take, (it) => it.disturbance === null) };
}
