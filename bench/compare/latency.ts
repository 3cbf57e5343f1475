/**
 * `npm run bench -- --compare redis --rate …`: latency at fixed rates, and bytes written to disk.
 *
 * 1. Each server is started and filled once. In a round, the servers take each rate one after
 *    another, in rotating order, while the others are idle.
 * 2. A rate in percent is a share of what Redis does in that round with one request in flight on
 *    each connection.
 * 3. A run ends when its last snapshot is complete. So its bytes count, and it does not disturb the
 *    next run.
 */
import { basename } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Histogram } from '../../src/cli/bench/histogram.ts';
import { KEY_BYTES } from '../../src/cli/bench/keys.ts';
import { type Mix, OPERATIONS } from '../../src/cli/bench/plan.ts';
import { say } from '../driver/benchmark.ts';
import { type Contestant, type Server, start } from '../driver/contestant.ts';
import { nativeFill, nativeHelper, runNative } from '../driver/loads.ts';
import { NATIVE, nodes } from '../driver/nodes.ts';
import { writtenBytesOf } from '../driver/processes.ts';
import { redis } from '../driver/redis.ts';
import { sum, takeRounds, takeTurns } from '../driver/rounds.ts';
import { measure } from '../driver/rows.ts';
import { filesIn, isSaving, Seconds } from './seconds.ts';
import { watchSurroundings } from './surroundings.ts';
import { disturbanceOf } from './verdict.ts';

export const SHAPE = { connections: 50, pipeline: 64, keys: 200_000, valueBytes: 200 };
const CALIBRATION_OPERATIONS = 100_000;
const POLL_EVERY_MS = 200;
const SETTLE_POLLS_MAX = 300;
const NODE_NAMES = { 1: 'single', 3: 'three' } as const;

export interface LatencyPlan {
  readonly rounds: number;
  readonly seconds: number;
  /** Requests per second, as in `20000`, or a share of Redis's throughput, as in `25%`. */
  readonly rates: readonly string[];
  readonly nodes: readonly (1 | 3)[];
  /** Further source trees, whose nodes take part too. */
  readonly against: readonly string[];
  readonly mix: Mix;
}

export interface Run {
  readonly round: number;
  readonly server: string;
  /** As in the plan. */
  readonly rate: string;
  readonly perSecond: number;
  readonly latency: Histogram;
  readonly seconds: Seconds;
  /** Bytes that one process wrote to disk for each byte of the PUTs' keys and values. */
  readonly writtenPerByte: number;
  /** User and system time of all its processes for one request. */
  readonly serverCpuUs: number;
  /** Null: the machine was quiet. */
  readonly disturbance: string | null;
}

export interface LatencyFinding {
  readonly plan: LatencyPlan;
  readonly runs: readonly Run[];
  /** The runs in which requests failed, with the reasons. */
  readonly failures: readonly string[];
}

/** Redis is the first. */
function contestantsOf(plan: LatencyPlan): Contestant[] {
  const fill = (server: Server) => nativeFill(SHAPE)(server).then(() => untilSaved(server));
  const ours = plan.nodes.flatMap((size) => {
    const options = { size, flags: NATIVE, fill };
    // The number lets one tree take part twice, which shows the noise.
    const others = plan.against.map((tree, at) =>
      nodes(`${NODE_NAMES[size]} of ${basename(tree)} (${at + 1})`, { ...options, tree }),
    );
    return [nodes(NODE_NAMES[size], options), ...others];
  });
  return [redis('redis', { program: 'redis-server', fill }), ...ours];
}

export async function runLatency(plan: LatencyPlan): Promise<Omit<LatencyFinding, 'plan'>> {
  nativeHelper();
  await using cleanup = new AsyncDisposableStack();
  const named = new Map<string, Server>();
  for (const it of contestantsOf(plan)) named.set(it.name, cleanup.use(await start(it)));
  const servers = [...named.values()];
  const runs: Run[] = [];
  const failures: string[] = [];
  await takeRounds(plan, async (round) => {
    const isRelative = plan.rates.some((rate) => rate.endsWith('%'));
    const redisPerSecond = isRelative ? await calibrate(servers[0]!, plan) : 0;
    for (const rate of plan.rates) {
      const perSecond = perSecondOf(rate, redisPerSecond);
      await takeTurns([...named], { round }, ([name, server]) => {
        const title = `round ${round + 1}, ${name} at ${perSecond} per second`;
        return runAt(server, perSecond, { plan, servers }).then(
          (run) => {
            say(
              `${title}: p50 ${run.latency.quantile(0.5)} µs, p99 ${run.latency.quantile(0.99)} µs`,
            );
            runs.push({ round, server: name, rate, perSecond, ...run });
          },
          (error: Error) => void failures.push(`${title}: ${error.message}`),
        );
      });
    }
  });
  return { runs, failures };
}

export const perSecondOf = (rate: string, redisPerSecond: number): number =>
  rate.endsWith('%') ? Math.ceil((Number.parseInt(rate, 10) * redisPerSecond) / 100) : Number(rate);

/** Redis's requests per second with one in flight on each connection. */
async function calibrate(server: Server, { mix }: LatencyPlan): Promise<number> {
  const plan = { ...SHAPE, pipeline: 1, mix, operations: CALIBRATION_OPERATIONS };
  const { seconds } = await runNative(server, plan);
  await untilSaved(server);
  return CALIBRATION_OPERATIONS / seconds;
}

async function runAt(
  server: Server,
  rate: number,
  { plan, servers }: { readonly plan: LatencyPlan; readonly servers: readonly Server[] },
) {
  const load = { ...SHAPE, mix: plan.mix, rate, operations: rate * plan.seconds };
  const seconds = new Seconds(filesIn(server.folder));
  const writtenBytes = () => sum(server.pids.map(writtenBytesOf)) / server.pids.length;
  const [readSurroundings, writtenBefore] = [watchSurroundings(servers), writtenBytes()];
  const send = async () => {
    const { tally } = await runNative(server, load, {
      onProgress: (_, latencies) => seconds.end(filesIn(server.folder), latencies()),
    });
    await untilSaved(server);
    seconds.noteFiles(filesIn(server.folder));
    return { requests: load.operations, tally };
  };
  const { tally, allCpuUs } = await measure(server, { send });
  const puts = tally.latencies[OPERATIONS.indexOf('put')]!.total;
  return {
    latency: tally.total().latency,
    seconds,
    writtenPerByte: (writtenBytes() - writtenBefore) / (puts * (KEY_BYTES + SHAPE.valueBytes)),
    serverCpuUs: allCpuUs,
    disturbance: disturbanceOf({}, readSurroundings()),
  };
}

/** The first pause lets a snapshot that has just become due begin. */
async function untilSaved({ folder }: Server): Promise<void> {
  for (let polls = 0; polls < SETTLE_POLLS_MAX; polls++) {
    await sleep(POLL_EVERY_MS);
    if (!isSaving(filesIn(folder))) return;
  }
  throw new Error(`the snapshot in ${folder} does not finish`);
}
