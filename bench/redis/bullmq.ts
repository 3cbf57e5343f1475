/** The real BullMQ of test/redis-clients: one queue and one worker, each with 50 jobs at a time. */
import type { EventEmitter } from 'node:events';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { CLIENTS, installPackages } from '../../test/system/redis/install.ts';
import { addressOf, type Server } from '../driver/contestant.ts';
import { urlOf } from '../driver/postgres.ts';
import { openJobs } from './jobs.ts';
import type { Opened } from './valkey-loads.ts';

export const BULLMQ_JOBS_AT_ONCE = 50;

interface Job {
  readonly data: number;
}

interface Client extends EventEmitter {
  waitUntilReady(): Promise<unknown>;
  close(): Promise<void>;
}

interface Queue extends Client {
  add(name: string, data: number, options: object): Promise<Job>;
  getJobCountByTypes(...types: string[]): Promise<number>;
}

/** The package is installed only on demand, so the compiler cannot read its types. */
interface BullMq {
  readonly Queue: new (name: string, options: object, backend?: unknown) => Queue;
  readonly Worker: new (
    name: string,
    run: (job: Job) => Promise<number>,
    options: object,
    backend?: unknown,
  ) => Client;
  readonly createPostgresBackend: unknown;
}

export async function openBullMq(server: Server): Promise<Opened> {
  await installPackages();
  const bullMq: BullMq = createRequire(join(CLIENTS, 'package.json'))('bullmq');
  const { Queue, Worker } = bullMq;
  // In PostgreSQL, BullMQ creates its own tables.
  const [connection, backend] =
    server.kind === 'postgres'
      ? [{ connectionString: urlOf(server), migrate: true }, bullMq.createPostgresBackend]
      : [addressOf(server), undefined];
  return await openJobs(async ({ done, fail }) => {
    const concurrency = BULLMQ_JOBS_AT_ONCE;
    const queue = new Queue('rate', { connection }, backend).on('error', fail);
    await queue.waitUntilReady();
    const worker = new Worker(
      'rate',
      async ({ data }) => -data,
      { connection, concurrency },
      backend,
    )
      .on('completed', ({ data }: Job) => done(data))
      .on('failed', (_, error) => fail(error))
      .on('error', fail);
    await worker.waitUntilReady();
    const add = (job: number) => queue.add('negate', job, { removeOnComplete: true });
    return {
      producers: Array(concurrency).fill(add),
      countJobs: () => queue.getJobCountByTypes('waiting', 'active', 'completed', 'failed'),
      close: () => Promise.all([worker.close(), queue.close()]),
    };
  });
}
