/**
 * Four clients SET and GET large strings while one reads a long list whole, and another times small SETs.
 * Each repeats its commands until the duration has passed. For the part `load`, they also go on until the
 * nodes have sent the list once. Nobody waits for Valkey's list, which takes many minutes beside this load.
 */
import { randomBytes } from 'node:crypto';
import { until } from '../../test/system/harness/cluster.ts';
import { residentBytesMax } from '../../test/system/storms/figures.ts';
import { type Add, MIB, secondsOf } from '../backlog/figures.ts';
import { dropCachedPages, filesOf, metricOf, startNodes } from '../backlog/site.ts';
import {
  fillList,
  JOBS_PER_COMMAND,
  LIST_JOB_BYTES,
  numberedValue,
  send,
} from '../backlog/values.ts';
import { say } from '../driver/benchmark.ts';
import {
  addressOf,
  callAt,
  type Nodes,
  PATIENCE_MS,
  type Server,
  start,
} from '../driver/contestant.ts';
import { counterOf } from '../driver/nodes.ts';
import { redis } from '../driver/redis.ts';
import { median, sum } from '../driver/rounds.ts';
import { arrayOf, bulkOf, CheckingClient } from './checking-client.ts';
import { smallSetsBeside } from './small-sets.ts';

interface Plan {
  readonly only: readonly string[];
  readonly memoryMib: number;
  readonly valueMib: number;
  readonly listMib: number;
  readonly seconds: number;
  readonly server: string;
}

const WRITERS = 4;
const OK = [Buffer.from('+OK\r\n')];
/** Each value is a window into the same random bytes, and starts at one of so many offsets. */
const WINDOWS = 65_536;

const jobsOf = ({ listMib }: Plan): number => (listMib * MIB) / LIST_JOB_BYTES;
const fillOf = (plan: Plan) => (it: Server) => fillList(it, jobsOf(plan) / JOBS_PER_COMMAND);

async function runLoad(server: Server, plan: Plan, awaitsList: boolean) {
  const address = addressOf(server);
  const pool = randomBytes(plan.valueMib * MIB + WINDOWS);
  const [pairSeconds, listSeconds, errors]: [number[], number[], string[]] = [[], [], []];
  const endsAt = performance.now() + 1000 * plan.seconds;
  const isOver = () =>
    errors.length > 0 || ((!awaitsList || listSeconds.length > 0) && performance.now() > endsAt);
  let values = 0;
  const setAndGet = (key: string) => async (client: CheckingClient) => {
    const value = pool.subarray(values++ % WINDOWS).subarray(0, plan.valueMib * MIB);
    await client.expect(['SET', key, value], OK);
    await client.expect(['GET', key], bulkOf(value));
  };
  const readList = (client: CheckingClient) =>
    client.expect(
      ['LRANGE', 'jobs', '0', '-1'],
      arrayOf(jobsOf(plan), (job) => numberedValue(job, LIST_JOB_BYTES)),
    );
  let hasEnded = false;
  const repeat = async (client: CheckingClient, work: typeof readList, seconds: number[]) => {
    try {
      while (!isOver()) seconds.push(await secondsOf(() => work(client)));
    } catch (error) {
      if (!hasEnded) errors.push(`${work === readList ? 'LRANGE' : 'SET or GET'}: ${error}`);
    }
  };
  const sets = await smallSetsBeside(address, async () => {
    using reader = new CheckingClient(address);
    void repeat(reader, readList, listSeconds);
    const write = async (at: number) => {
      using writer = new CheckingClient(address);
      await repeat(writer, setAndGet(`large:${at}`), pairSeconds);
    };
    await Promise.all(Array.from({ length: WRITERS }, (_, at) => write(at)));
    hasEnded = true;
  });
  errors.push(...sets.errors);
  for (const error of new Set(errors)) say(error);
  return { pairSeconds, listSeconds, errors, millis: sets.millis };
}

type Run = Awaited<ReturnType<typeof runLoad>>;

async function electionsOf({ cluster }: Nodes): Promise<number> {
  const ofNode = async (id: number) => {
    const metrics = await cluster.get(id, '/metrics');
    if (metrics === null) throw new Error(`node ${id} does not serve its metrics`);
    return counterOf(metrics, 'apex_raft_elections_total');
  };
  return sum(await Promise.all(cluster.ids.map(ofNode)));
}

/** The nodes have their default settings, so the list is cold only as far as it exceeds their memory. */
export async function loadNodes(plan: Plan) {
  await using nodes = await startNodes(plan.memoryMib, { size: 3, fill: fillOf(plan) });
  await nodes.findLeader();
  await dropCachedPages(filesOf(nodes));
  const coldShare = (await metricOf(nodes, 'apex_cold_bytes')) / (plan.listMib * MIB);
  const electionsBefore = await electionsOf(nodes);
  const run = await runLoad(nodes, plan, plan.only.includes('load'));
  const elections = (await electionsOf(nodes)) - electionsBefore;
  const peaksMib = nodes.pids.map((pid) => residentBytesMax(pid) / MIB);
  return { ...run, coldShare, elections, peaksMib };
}

export type NodesRun = Awaited<ReturnType<typeof loadNodes>>;

async function loadValkey(plan: Plan): Promise<Run> {
  // With the default limit, the load would disconnect the replicas.
  const settings = { 'client-output-buffer-limit': 'replica 0 0 0' };
  await using valkey = await start(
    redis('valkey', { program: plan.server, replicas: 2, settings, fill: fillOf(plan) }),
  );
  // The load must not meet the work that filling has left. WAIT needs a write of its own connection.
  const catchUp = [
    ['SET', 'small', ''],
    ['WAIT', '2', '0'],
  ];
  await send(valkey, { count: catchUp.length, batch: 1, wordsOf: (at) => catchUp[at]! });
  for (const port of valkey.ports) {
    const info = () => callAt({ ...valkey, ports: [port] }, 'INFO', 'persistence');
    const isIdle = async () => (await info()).includes('aof_rewrite_in_progress:0');
    await until('Valkey has rewritten its log', PATIENCE_MS, isIdle);
  }
  return await runLoad(valkey, plan, false);
}

function addProgress(whose: string, run: Run, add: Add): void {
  add(`${whose}failed or wrong replies`, run.errors.length, { most: 0 });
  add(`${whose}pairs of SET and GET`, run.pairSeconds.length, { least: WRITERS });
  add(`${whose}seconds for a pair`, median(run.pairSeconds));
}

export function reportLoad({ memoryMib }: Plan, run: NodesRun, add: Add): void {
  add('share of the list on disk', run.coldShare);
  addProgress('', run, add);
  add('seconds for the first read of the list', run.listSeconds[0] ?? Number.NaN);
  add('elections', run.elections, { most: 0 });
  for (const [at, peakMib] of run.peaksMib.entries())
    add(`peak MiB of ${at === 0 ? 'the leader' : `follower ${at}`}`, peakMib, { most: memoryMib });
}

const percentileOf = ({ millis }: Run, percent: number): number =>
  millis[Math.ceil((millis.length * percent) / 100) - 1]!;

export async function compareLatency(plan: Plan, ours: Run, add: Add): Promise<void> {
  addProgress('', ours, add);
  const theirs = await loadValkey(plan);
  addProgress("Valkey's ", theirs, add);
  for (const percent of [50, 99, 100]) {
    add(`p${percent} ms of a small SET`, percentileOf(ours, percent));
    add(`Valkey's p${percent} ms`, percentileOf(theirs, percent));
  }
  add('p99 ÷ Valkey', percentileOf(ours, 99) / percentileOf(theirs, 99), { most: 1 });
}
