/** One node takes many times its memory, is killed, and must return every value from its disk. */
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../test/system/harness/cluster.ts';
import { callAt, type Nodes } from '../driver/contestant.ts';
import { cpuMicrosOf, writtenBytesOf } from '../driver/processes.ts';
import { type Add, MIB, secondsOf } from './figures.ts';
import {
  dropCachedPages,
  filesOf,
  metricOf,
  mibOf,
  peakMibOf,
  READY_WITHIN_MS,
  startNodes,
} from './site.ts';
import {
  demandValue,
  fillList,
  JOBS_PER_COMMAND,
  LIST_JOB_BYTES,
  STRING_BYTES,
  send,
  stringKey,
  writeStrings,
} from './values.ts';

export interface OneNodePlan {
  readonly dataMib: number;
  readonly memoryMib: number;
}

const START_SECONDS_MAX = 60;
const LEFT_SHARE_MAX = 1 / 20;
/** The log of any node may take this much, so a twentieth of a small list cannot include it. */
const SMALL_NODE_MIB = 384;
const SHRINK_SECONDS_MAX = 90;

interface Data {
  write(): Promise<void>;
  /** A request whose reply shows that the node has all data. */
  readonly counting: readonly string[];
  readonly count: number;
  read(): Promise<void>;
}

async function writeKillRead(server: Nodes, data: Data, plan: OneNodePlan, add: Add) {
  const { dataMib, memoryMib } = plan;
  const { cluster } = server;
  const cpuSeconds = (): number => cpuMicrosOf(server.pids[0]!) / 1e6;
  add('MiB/s written', dataMib / (await secondsOf(data.write)));
  add('CPU seconds to write', cpuSeconds());
  add('bytes written for each stored', writtenBytesOf(server.pids[0]!) / MIB / dataMib);
  add('MiB only on disk', (await metricOf(server, 'apex_cold_bytes')) / MIB);
  add('peak MiB while writing', peakMibOf(server), { most: memoryMib });

  await cluster.end(1, 'SIGKILL');
  await dropCachedPages(filesOf(server));
  let refusals = 0;
  const seconds = await secondsOf(async () => {
    cluster.start(1);
    await cluster.untilReady([1], READY_WITHIN_MS);
    let count = -1;
    await until('the node serves', READY_WITHIN_MS, async () => {
      count = await callAt(server, ...data.counting).then(Number, () => -1);
      if (count < 0) refusals++;
      return count >= 0;
    });
    if (count !== data.count) throw new Error(`the node has ${count} of ${data.count} values`);
  });
  add('seconds from kill -9 to serving', seconds, { most: START_SECONDS_MAX });
  add('requests refused although the node was ready', refusals, { most: 0 });
  await server.findLeader();
  const startSeconds = cpuSeconds();
  add('CPU seconds to start', startSeconds);

  await dropCachedPages(filesOf(server));
  add('MiB/s read, every value right', dataMib / (await secondsOf(data.read)));
  add('CPU seconds to read', cpuSeconds() - startSeconds);
  add('peak MiB since the start', peakMibOf(server), { most: memoryMib });
}

export async function measureStrings(plan: OneNodePlan, add: Add): Promise<void> {
  await using server = await startNodes(plan.memoryMib);
  const count = (plan.dataMib * MIB) / STRING_BYTES;
  const read = () =>
    send(server, {
      count,
      batch: 256,
      wordsOf: (number) => ['GET', stringKey(number)],
      check: (reply, number) => demandValue(reply, number, STRING_BYTES),
    });
  const write = () => writeStrings(server, count);
  await writeKillRead(server, { write, counting: ['DBSIZE'], count, read }, plan, add);
}

export async function measureList(plan: OneNodePlan, add: Add): Promise<void> {
  await using server = await startNodes(plan.memoryMib);
  const count = (plan.dataMib * MIB) / LIST_JOB_BYTES;
  const read = () =>
    send(server, {
      count: count / JOBS_PER_COMMAND,
      batch: 32,
      wordsOf: () => ['LPOP', 'jobs', `${JOBS_PER_COMMAND}`],
      check({ items }, command) {
        for (let at = 0; at < JOBS_PER_COMMAND; at++)
          demandValue(items[at], command * JOBS_PER_COMMAND + at, LIST_JOB_BYTES);
      },
    });
  const write = () => fillList(server, count / JOBS_PER_COMMAND);
  await writeKillRead(server, { write, counting: ['LLEN', 'jobs'], count, read }, plan, add);

  const most = LEFT_SHARE_MAX * plan.dataMib;
  const leftMib = (): number => mibOf(filesOf(server));
  const dataMib = (): number => mibOf(filesOf(server).filter((it) => !/\/wal-[^/]*$/.test(it)));
  const mostWithLog = Math.max(most, SMALL_NODE_MIB);
  const isSmall = (): boolean => dataMib() <= most && leftMib() <= mostWithLog;
  for (let seconds = 0; seconds < SHRINK_SECONDS_MAX && !isSmall(); seconds++) await sleep(1000);
  add('MiB of values and snapshots after the drain', dataMib(), { most });
  add('MiB of all files after the drain', leftMib(), { most: mostWithLog });
}
