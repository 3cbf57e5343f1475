/** A backlog in the real BullMQ of test/redis-clients. It finds the leader as a Sentinel's master. */
import type { EventEmitter } from 'node:events';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { CLIENTS, installPackages } from '../../test/system/redis/install.ts';
import { say } from '../driver/benchmark.ts';
import { type Nodes, PATIENCE_MS } from '../driver/contestant.ts';
import { BULLMQ_JOBS_AT_ONCE } from '../redis/bullmq.ts';
import { numberedValue } from './values.ts';

export const JOB_BYTES = 2048;
const QUEUE = 'backlog';
const JOBS_PER_BULK = 250;
const PRODUCERS = 2;
const RETRY_MS = 250;

interface Job {
  readonly id: string;
  readonly data: string;
}

interface Client extends EventEmitter {
  close(): Promise<void>;
}

/** The package is installed only on demand, so the compiler cannot read its types. */
interface BullMq {
  readonly Queue: new (
    name: string,
    options: object,
  ) => Client & { addBulk(jobs: readonly object[]): Promise<unknown> };
  readonly Worker: new (name: string, run: (job: Job) => Promise<void>, options: object) => Client;
}

async function load({ cluster }: Nodes) {
  await installPackages();
  const bullMq: BullMq = createRequire(join(CLIENTS, 'package.json'))('bullmq');
  const sentinels = cluster.ids.map((id) => cluster.address(id));
  return { ...bullMq, connection: { sentinels, name: 'mymaster' } };
}

const sayError = ({ message }: Error): void => say(`BullMQ: ${message}`);

const idOf = (number: number): string => `j${number}`;
export const jobKey = (number: number): string => `bull:${QUEUE}:${idOf(number)}`;
export const dataOf = (number: number): string =>
  numberedValue(number, JOB_BYTES).toString('latin1');

/** Adds jobs until `count` are there. It repeats a bulk that has failed, which the jobs' ids make safe. */
export async function addJobs(server: Nodes, count: number, onAdded = (_jobs: number): void => {}) {
  const { Queue, connection } = await load(server);
  const queue = new Queue(QUEUE, { connection }).on('error', sayError);
  let [next, added] = [0, 0];
  const addBulk = async (numbers: readonly number[]): Promise<void> => {
    const jobs = numbers.map((number) => ({
      name: 'job',
      data: dataOf(number),
      opts: { jobId: idOf(number), removeOnComplete: true },
    }));
    for (const deadline = performance.now() + PATIENCE_MS; ; await sleep(RETRY_MS)) {
      try {
        return void (await queue.addBulk(jobs));
      } catch (error) {
        // A refusal for memory or disk is what the benchmark must find.
        if (performance.now() > deadline || /OOM|MISCONF/.test(`${error}`)) throw error;
        sayError(error as Error);
      }
    }
  };
  const produce = async (): Promise<void> => {
    while (next < count) {
      const numbers = Array.from({ length: Math.min(JOBS_PER_BULK, count - next) }, () => next++);
      await addBulk(numbers);
      added += numbers.length;
      onAdded(added);
    }
  };
  await Promise.all(Array.from({ length: PRODUCERS }, produce)).finally(() => queue.close());
}

/** Runs a worker until each of the jobs has run with its own data. Returns the number of repeated runs. */
export async function runJobs(server: Nodes, count: number): Promise<number> {
  const { Worker, connection } = await load(server);
  const hasRun = new Uint8Array(count);
  let [done, doneBefore, repeats] = [0, -1, 0];
  const end = Promise.withResolvers<void>();
  const run = async ({ id, data }: Job): Promise<void> => {
    const number = Number(id.slice(1));
    if (data !== dataOf(number)) end.reject(new Error(`job ${number} has the wrong data`));
    if (hasRun[number] === 1) repeats++;
    else if (++done === count) end.resolve();
    hasRun[number] = 1;
  };
  const worker = new Worker(QUEUE, run, { connection, concurrency: BULLMQ_JOBS_AT_ONCE })
    .on('failed', (_, error) => end.reject(error))
    .on('error', sayError);
  const watchdog = setInterval(() => {
    if (done === doneBefore) end.reject(new Error(`${count - done} jobs have not run`));
    doneBefore = done;
  }, PATIENCE_MS);
  await end.promise.finally(() => {
    clearInterval(watchdog);
    return worker.close();
  });
  return repeats;
}
