/**
 * The commands that Sidekiq 8.1 sends for a job, without Ruby.
 *
 * 1. A client adds a job with one pipeline of SADD and LPUSH (lib/sidekiq/client.rb).
 * 2. Each thread of a worker waits in BRPOP, and acknowledges nothing (lib/sidekiq/fetch.rb).
 * 3. Every thread has a connection of its own, in RESP3.
 *
 * A process also sends a heartbeat every ten seconds and polls for scheduled jobs. Those are left out,
 * because they do not grow with the number of jobs.
 */
import { RespConnection } from '../../src/client/resp-connection.ts';
import { textOf } from '../../src/core/protocol/resp/client.ts';
import { addressOf, call, callAt, type Server } from '../driver/contestant.ts';
import { type Outcomes, openJobs } from './jobs.ts';
import type { Opened } from './valkey-loads.ts';

/** So many threads add jobs, and as many work: five processes with Sidekiq's default of five. */
export const SIDEKIQ_THREADS = 25;
const QUEUE = 'default';
const LIST = `queue:${QUEUE}`;
const FETCH_SECONDS = '2';

async function push(connection: RespConnection, job: number): Promise<void> {
  const now = Date.now();
  const payload = JSON.stringify({
    retry: true,
    queue: QUEUE,
    args: [job],
    class: 'NegateJob',
    jid: job.toString(16).padStart(24, '0'),
    created_at: now,
    enqueued_at: now,
  });
  const replies = await connection.pipeline([
    ['SADD', 'queues', QUEUE],
    ['LPUSH', LIST, payload],
  ]);
  const refusal = replies.find(({ kind }) => kind !== ':');
  if (refusal !== undefined) throw new Error(`a job was not added: ${textOf(refusal)}`);
}

/** Ends only by throwing, which it also does when its connection is closed. */
async function work(connection: RespConnection, done: Outcomes['done']): Promise<never> {
  for (;;) {
    const reply = await connection.call('BRPOP', LIST, FETCH_SECONDS);
    if (reply.kind === '-') throw new Error(`BRPOP failed: ${textOf(reply)}`);
    const [, payload] = reply.items;
    if (payload !== undefined) done(JSON.parse(textOf(payload)!).args[0]);
  }
}

/** All threads add jobs as fast as they can, so the workers rarely wait. */
export const openSidekiq = (server: Server) => open(server, false);

/** One thread adds a job when the previous one is done, so all workers wait for each job. */
export const openIdleSidekiq = (server: Server) => open(server, true);

function open(server: Server, isIdle: boolean): Promise<Opened> {
  // A timeout would set a timer for each request. jobs.ts notices a server that hangs.
  const connect = () => new RespConnection(addressOf(server), { timeoutMs: 0 });
  return openJobs(async (outcomes) => {
    const clients = Array.from({ length: isIdle ? 1 : SIDEKIQ_THREADS }, connect);
    const workers = Array.from({ length: SIDEKIQ_THREADS }, connect);
    const all = [...clients, ...workers];
    await Promise.all(all.map((connection) => call(connection, 'HELLO', '3')));
    let onDone = (): void => {};
    const done = (job: number): void => {
      outcomes.done(job);
      onDone();
    };
    const pushAndWait = (connection: RespConnection, job: number) =>
      Promise.all([new Promise<void>((resolve) => (onDone = resolve)), push(connection, job)]);
    const add = isIdle ? pushAndWait : push;
    for (const connection of workers) work(connection, done).catch(outcomes.fail);
    return {
      producers: clients.map((connection) => (job) => add(connection, job)),
      countJobs: async () => Number(await callAt(server, 'LLEN', LIST)),
      async close() {
        for (const connection of all) connection.close();
      },
    };
  });
}
