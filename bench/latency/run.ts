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
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Histogram } from '../../src/cli/bench/histogram.ts';
import { KEY_BYTES } from '../../src/cli/bench/keys.ts';
import { type Mix, OPERATIONS, sharesOf } from '../../src/cli/bench/plan.ts';
import type { Addon } from '../../src/runtime/native/addon.ts';
import {
  type LocalContestant,
  NO_NATIVE_LOAD,
  nativeLoad,
  planFor,
  runOrThrow,
  type Shape,
} from '../compare/contestant.ts';
import { startNodes } from '../compare/nodes.ts';
import { cpuTicksOf, TICKS_PER_SECOND, writtenBytesOf } from '../compare/processes.ts';
import { redisMissing, startRedis } from '../compare/redis.ts';
import { busyNow, surroundingsOf } from '../compare/surroundings.ts';
import { disturbanceOf } from '../compare/verdict.ts';
import { type Machine, machineAt } from '../machine.ts';
import { launcherOf, strangerAmong } from '../valkey/contestants.ts';
import { filesIn, isSaving, Seconds } from './seconds.ts';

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
  readonly shape: Shape;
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
  readonly machine: Machine;
  readonly plan: LatencyPlan;
  readonly runs: readonly Run[];
  /** The runs in which requests failed, with the reasons. */
  readonly failures: readonly string[];
}

interface Field {
  readonly addon: Addon;
  readonly plan: LatencyPlan;
  /** Redis is the first. */
  readonly servers: readonly LocalContestant[];
}

/** Returns an error message if there is nothing to compare. */
export async function runLatency(
  plan: LatencyPlan,
  say: (line: string) => void,
): Promise<LatencyFinding | string> {
  const addon = nativeLoad();
  if (addon === null) return NO_NATIVE_LOAD;
  const missing = redisMissing();
  if (missing !== null) return `nothing to compare with: ${missing}`;
  const stranger = strangerAmong(plan.against);
  if (stranger !== null) return stranger;
  const folder = await mkdtemp(join(tmpdir(), 'apex-kv-latency-'));
  const servers: LocalContestant[] = [];
  try {
    const machine = machineAt(folder);
    servers.push(await startRedis(addon, folder));
    for (const nodes of plan.nodes) {
      servers.push(await startNodes(NODE_NAMES[nodes], nodes, addon, folder));
      for (const [at, tree] of plan.against.entries()) {
        // The number lets one tree take part twice, which shows the noise.
        const name = `${NODE_NAMES[nodes]} of ${basename(tree)} (${at + 1})`;
        servers.push(await startNodes(name, nodes, addon, folder, [launcherOf(tree)]));
      }
    }
    for (const server of servers) {
      await server.fill(plan.shape);
      await untilSaved(server);
    }
    return { machine, plan, ...(await runRounds({ addon, plan, servers }, say)) };
  } finally {
    for (const server of servers) await server.stop();
    await rm(folder, { recursive: true, force: true });
  }
}

async function runRounds(field: Field, say: (line: string) => void) {
  const { plan, servers } = field;
  const runs: Run[] = [];
  const failures: string[] = [];
  for (let round = 0; round < plan.rounds; round++) {
    const isRelative = plan.rates.some((rate) => rate.endsWith('%'));
    const redisPerSecond = isRelative ? await calibrate(field) : 0;
    for (const rate of plan.rates) {
      const perSecond = perSecondOf(rate, redisPerSecond);
      for (let at = 0; at < servers.length; at++) {
        const server = servers[(at + round) % servers.length]!;
        const name = `round ${round + 1}, ${server.name} at ${perSecond} per second`;
        say(name);
        try {
          runs.push({ round, rate, ...(await measure(field, server, perSecond)) });
        } catch (error) {
          failures.push(`${name}: ${error instanceof Error ? error.message : error}`);
        }
      }
    }
  }
  return { runs, failures };
}

export const perSecondOf = (rate: string, redisPerSecond: number): number =>
  rate.endsWith('%') ? Math.ceil((Number.parseInt(rate, 10) * redisPerSecond) / 100) : Number(rate);

/** Redis's requests per second with one in flight on each connection. */
async function calibrate({ addon, plan: { shape, mix }, servers }: Field): Promise<number> {
  const redis = servers[0]!;
  const load = { mix, operations: CALIBRATION_OPERATIONS };
  const plan = planFor(await redis.target(), { ...shape, pipeline: 1 }, load);
  const { seconds } = await runOrThrow(addon, plan, sharesOf(plan));
  await untilSaved(redis);
  return CALIBRATION_OPERATIONS / seconds;
}

async function measure(field: Field, server: LocalContestant, perSecond: number) {
  const { shape, mix } = field.plan;
  const operations = perSecond * field.plan.seconds;
  const plan = { ...planFor(await server.target(), shape, { mix, operations }), rate: perSecond };
  const seconds = new Seconds(filesIn(server.folder));
  const before = countersOf(field, server);
  const { tally } = await runOrThrow(field.addon, plan, sharesOf(plan), (_, latencies) =>
    seconds.end(filesIn(server.folder), latencies()),
  );
  await untilSaved(server);
  seconds.noteFiles(filesIn(server.folder));
  const after = countersOf(field, server);
  const puts = tally.latencies[OPERATIONS.indexOf('put')]!.total;
  const userBytes = puts * (KEY_BYTES + shape.valueBytes);
  const surroundings = surroundingsOf(before.busy, after.busy, after.ownTicks - before.ownTicks);
  return {
    server: server.name,
    perSecond,
    latency: tally.total().latency,
    seconds,
    writtenPerByte: (after.writtenBytes - before.writtenBytes) / userBytes,
    serverCpuUs: ((after.ticks - before.ticks) * 1e6) / TICKS_PER_SECOND / operations,
    disturbance: disturbanceOf({}, surroundings),
  };
}

function countersOf({ servers }: Field, server: LocalContestant) {
  const { pids } = server;
  return {
    busy: busyNow(),
    ticks: server.cpuTicks(),
    ownTicks: servers.reduce((sum, each) => sum + each.cpuTicks(), cpuTicksOf('self', true)),
    writtenBytes: pids.reduce((sum, pid) => sum + writtenBytesOf(pid), 0) / pids.length,
  };
}

/** The first pause lets a snapshot that has just become due begin. */
async function untilSaved({ name, folder }: LocalContestant): Promise<void> {
  for (let polls = 0; polls < SETTLE_POLLS_MAX; polls++) {
    await sleep(POLL_EVERY_MS);
    if (!isSaving(filesIn(folder))) return;
  }
  throw new Error(`${name} does not finish its snapshot`);
}
