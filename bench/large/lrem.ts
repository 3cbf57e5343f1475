/** LREM of the last jobs of a backlog, from its head. All jobs have one length, and the nodes have them on disk. */
import { setTimeout as sleep } from 'node:timers/promises';
import { textOf } from '../../src/core/protocol/resp/client.ts';
import { until } from '../../test/system/harness/cluster.ts';
import type { Add } from '../backlog/figures.ts';
import { dropCachedPages, filesOf, metricOf, startNodes } from '../backlog/site.ts';
import {
  fillList,
  JOBS_PER_COMMAND,
  LIST_JOB_BYTES,
  numberedValue,
  send,
} from '../backlog/values.ts';
import { PATIENCE_MS, type Server, start } from '../driver/contestant.ts';
import { cpuMicrosOf } from '../driver/processes.ts';
import { redis } from '../driver/redis.ts';
import { median, sum } from '../driver/rounds.ts';

interface Plan {
  readonly memoryMib: number;
  readonly jobs: number;
  readonly server: string;
  readonly rounds: number;
}

const REMOVALS_PER_ROUND = 10;
const SETTLING_MS = 500;
/** The stores get this share of the backlog's size. By default they could keep all of it in memory. */
const BUDGET_SHARE = 1 / 6;
const COLD_SHARE_MIN = 0.75;

/** Removes the jobs before number `end`, the last first. Returns the milliseconds of CPU that all processes took for each. */
async function cpuMsOfRemovals(server: Server, end: number): Promise<number> {
  const micros = () => sum(server.pids.map(cpuMicrosOf));
  const before = micros();
  await send(server, {
    count: REMOVALS_PER_ROUND,
    batch: 1,
    wordsOf: (done) => ['LREM', 'jobs', '1', numberedValue(end - 1 - done, LIST_JOB_BYTES)],
    check(reply) {
      if (textOf(reply) !== '1') throw new Error(`LREM has removed ${textOf(reply)} jobs`);
    },
  });
  // Replicas apply the last removal after its reply.
  await sleep(SETTLING_MS);
  return (micros() - before) / 1000 / REMOVALS_PER_ROUND;
}

export async function measureLrem({ memoryMib, jobs, server, rounds }: Plan, add: Add) {
  const commands = Math.ceil(jobs / JOBS_PER_COMMAND);
  const bytes = jobs * LIST_JOB_BYTES;
  const fill = (it: Server) => fillList(it, commands);
  const settings = { appendonly: 'no', 'client-output-buffer-limit': 'replica 0 0 0' };
  await using valkey = await start(
    redis('valkey', { program: server, replicas: 2, settings, fill }),
  );
  const flags = ['--store-memory', `${Math.ceil(BUDGET_SHARE * bytes)}`];
  await using nodes = await startNodes(memoryMib, { size: 3, flags, fill });
  const isCold = async () => (await metricOf(nodes, 'apex_cold_bytes')) >= COLD_SHARE_MIN * bytes;
  await until('the jobs are on disk', PATIENCE_MS, isCold);
  await dropCachedPages(filesOf(nodes));
  const readsBefore = await metricOf(nodes, 'apex_cold_reads_total');
  const runs = [];
  for (let round = 0; round < rounds; round++) {
    const end = commands * JOBS_PER_COMMAND - round * REMOVALS_PER_ROUND;
    runs.push({
      ours: await cpuMsOfRemovals(nodes, end),
      theirs: await cpuMsOfRemovals(valkey, end),
    });
  }
  const reads = (await metricOf(nodes, 'apex_cold_reads_total')) - readsBefore;
  add('cold reads of a node for each', reads / rounds / REMOVALS_PER_ROUND, { most: 1 });
  add('CPU ms of three nodes', median(runs.map((it) => it.ours)));
  add('CPU ms of Valkey and two replicas', median(runs.map((it) => it.theirs)));
  add('CPU ÷ Valkey', median(runs.map((it) => it.ours / it.theirs)), { most: 3 });
}
