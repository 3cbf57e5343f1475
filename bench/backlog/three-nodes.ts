/**
 * Three nodes take a backlog from BullMQ beside a cache.
 *
 * 1. While the jobs are added, the leader is killed. Later another node is replaced by an empty one.
 * 2. The backlog is backed up, and then every job runs.
 * 3. New nodes of the same size get the backup, and must have every job's data.
 */
import { join } from 'node:path';
import { textOf } from '../../src/core/protocol/resp/client.ts';
import { until } from '../../test/system/harness/cluster.ts';
import { callAt, type Nodes, PATIENCE_MS, scratchFolder } from '../driver/contestant.ts';
import { addJobs, dataOf, JOB_BYTES, jobKey, runJobs } from './bullmq.ts';
import { type Add, MIB, secondsOf } from './figures.ts';
import {
  dropCachedPages,
  filesOf,
  metricOf,
  peakMibOf,
  READY_WITHIN_MS,
  startNodes,
  Tool,
} from './site.ts';
import { numberedValue, send } from './values.ts';

export interface ThreeNodesPlan {
  readonly dataMib: number;
  readonly memoryMib: number;
  readonly cacheMib: number;
}

/** The shares of the jobs that are there when the two faults happen. */
const [KILL_AT, REPLACE_AT] = [0.4, 0.7];
const CACHE_VALUE_BYTES = 1024;
/** Eviction works in batches, so a full cache is a little below its size. */
const CACHE_SHARE_MIN = 0.9;

/** Writes more new keys than the cache holds. */
const floodCache = (server: Nodes, cacheMib: number, round: number): Promise<void> =>
  send(server, {
    count: Math.ceil((1.25 * cacheMib * MIB) / CACHE_VALUE_BYTES),
    batch: 256,
    wordsOf: (n) => ['SET', `cache:${round}:${n}`, numberedValue(n, CACHE_VALUE_BYTES)],
  });

/** Returns the highest peak of the processes that it has killed. */
async function addJobsUnderFaults(server: Nodes, count: number, add: Add): Promise<number> {
  const { cluster } = server;
  let [added, peakMib] = [0, 0];
  const kill = async (share: number, victimOf: (leader: number) => number): Promise<number> => {
    await until('the jobs are added', Number.POSITIVE_INFINITY, async () => added >= share * count);
    const id = victimOf(await cluster.untilLeader());
    await dropCachedPages(filesOf(server));
    peakMib = Math.max(peakMib, peakMibOf(server));
    await cluster.end(id, 'SIGKILL');
    return id;
  };
  const restart = (id: number): Promise<number> =>
    secondsOf(() => {
      cluster.start(id);
      return cluster.untilReady(cluster.ids, READY_WITHIN_MS);
    });
  const injectFaults = async (): Promise<void> => {
    const killed = await kill(KILL_AT, (leader) => leader);
    add('seconds until the killed leader is ready', await restart(killed));
    const replaced = await kill(REPLACE_AT, (leader) => cluster.others(leader)[0]!);
    cluster.wipe(replaced);
    add('seconds until the empty node is ready', await restart(replaced));
  };
  const produce = async (): Promise<void> => {
    const onAdded = (jobs: number): void => {
      added = jobs;
    };
    add('jobs/s added', count / (await secondsOf(() => addJobs(server, count, onAdded))));
  };
  await Promise.all([produce(), injectFaults()]);
  await server.findLeader();
  return peakMib;
}

async function backUpAndDrain(plan: ThreeNodesPlan, count: number, file: string, add: Add) {
  const { memoryMib, cacheMib } = plan;
  const settings = {
    'maxmemory-prefixes': 'cache:',
    'cache-size': `${cacheMib}MiB`,
    'maxmemory-policy': 'allkeys-lru',
  };
  await using server = await startNodes(memoryMib, { size: 3, settings });
  const addCache = async (when: string): Promise<void> => {
    const mib = (await metricOf(server, 'apex_cache_bytes')) / MIB;
    add(`MiB of the cache ${when}`, mib, { least: CACHE_SHARE_MIN * cacheMib });
  };
  await floodCache(server, cacheMib, 1);
  const killedPeakMib = await addJobsUnderFaults(server, count, add);
  add('MiB only on disk', (await metricOf(server, 'apex_cold_bytes')) / MIB);
  await addCache('beside the backlog');
  await floodCache(server, cacheMib, 2);
  await addCache('after as many new keys');

  await dropCachedPages(filesOf(server));
  const backUp = async (): Promise<void> => {
    const mib = await new Tool('backup', 'create', file, '--nodes', server.cluster.nodes()).peakMib;
    add('peak MiB of kv backup create', mib, { most: memoryMib });
  };
  add('seconds to back up', await secondsOf(backUp));

  await dropCachedPages(filesOf(server));
  const drain = async () => add('jobs that ran twice', await runJobs(server, count));
  add('jobs/s drained, every job right', count / (await secondsOf(drain)));
  add('peak MiB of a node', Math.max(killedPeakMib, peakMibOf(server)), { most: memoryMib });
}

async function restore({ memoryMib }: ThreeNodesPlan, count: number, file: string, add: Add) {
  await using server = await startNodes(memoryMib, { size: 3 });
  await dropCachedPages([file]);
  const run = async (): Promise<void> => {
    const mib = await new Tool('restore', file, '--nodes', server.cluster.nodes()).peakMib;
    add('peak MiB of kv restore', mib, { most: memoryMib });
  };
  add('seconds to restore', await secondsOf(run));
  await server.cluster.untilReady(server.cluster.ids, PATIENCE_MS);
  await server.findLeader();
  await dropCachedPages(filesOf(server));
  await send(server, {
    count,
    batch: 256,
    wordsOf: (number) => ['HGET', jobKey(number), 'data'],
    check(reply, number) {
      if (textOf(reply) !== `"${dataOf(number)}"`) throw new Error(`job ${number} is not restored`);
    },
  });
  const waiting = Number(await callAt(server, 'LLEN', 'bull:backlog:wait'));
  if (waiting !== count) throw new Error(`${waiting} of ${count} restored jobs wait`);
  add('peak MiB of a restored node, every job right', peakMibOf(server), { most: memoryMib });
}

export async function measureThreeNodes(plan: ThreeNodesPlan, add: Add): Promise<void> {
  await using cleanup = new AsyncDisposableStack();
  const file = join(scratchFolder(cleanup), 'backlog.apexkv');
  const count = (plan.dataMib * MIB) / JOB_BYTES;
  await backUpAndDrain(plan, count, file, add);
  await restore(plan, count, file, add);
}
