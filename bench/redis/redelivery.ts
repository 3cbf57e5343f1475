/**
 * `npm run bench -- redelivery`: what redelivery costs a queue. Half of 50 connections send
 * LPUSH, and the others BRPOP, each with one request at a time. No Valkey runs.
 */
import { RespConnection } from '../../src/client/resp-connection.ts';
import { defineBenchmark } from '../driver/benchmark.ts';
import { reportOf } from '../driver/contest.ts';
import { addressOf, call, callAt, type Server } from '../driver/contestant.ts';
import * as flag from '../driver/flags.ts';
import { NATIVE, nodes } from '../driver/nodes.ts';
import { type Load, measureRows, type Row } from '../driver/rows.ts';
import { type Outcomes, openJobs } from './jobs.ts';

const CONNECTIONS = 50;
const LIST = 'queue:bench';
/** About the size of one of Sidekiq's jobs. */
const JOB_BYTES = 160;
const RATE_SHARE_MIN = 0.85;

const FLAGS = {
  rounds: flag.rounds(7),
  jobs: flag.integer('jobs in each run', 30_000),
  serveFlags: flag.SERVE_FLAGS,
};

/** Ends only by throwing, which it also does when its connection is closed. */
async function work(connection: RespConnection, { done }: Outcomes): Promise<never> {
  for (;;) {
    const { kind, items, value } = await connection.call('BRPOP', LIST, '0');
    if (kind === '-') throw new Error(`BRPOP failed: ${Buffer.from(value!)}`);
    done(Number(Buffer.from(items[1]!.value!)));
  }
}

const openQueue = (server: Server) =>
  openJobs(async (outcomes) => {
    const connect = () => new RespConnection(addressOf(server), { timeoutMs: 0 });
    const all = Array.from({ length: CONNECTIONS }, connect);
    for (const worker of all.slice(CONNECTIONS / 2)) work(worker, outcomes).catch(outcomes.fail);
    const push = (producer: RespConnection) => (job: number) =>
      call(producer, 'LPUSH', LIST, `${job}`.padEnd(JOB_BYTES));
    return {
      producers: all.slice(0, CONNECTIONS / 2).map(push),
      countJobs: async () => Number(await callAt(server, 'LLEN', LIST)),
      async close() {
        for (const connection of all) connection.close();
      },
    };
  });

const loadOf =
  (requests: number): Load =>
  async (server, cleanup) => {
    const queue = await openQueue(server);
    cleanup.defer(async () => void (await queue.close?.()));
    return { send: async () => ({ ...(await queue.send(requests)), requests }) };
  };

export const benchmark = defineBenchmark(FLAGS, async ({ rounds, jobs, serveFlags }) => {
  const rows = [1, 3].map((size): Row => {
    const flags = [...NATIVE, ...serveFlags];
    const on = nodes('on', { size, flags });
    const off = nodes('off', { size, flags: [...flags, '--redeliver-prefixes', 'off'] });
    const limits = rounds > 1 ? { rate: { min: RATE_SHARE_MIN } } : {};
    const name = size === 1 ? 'one node' : 'the leader of three';
    return { name, load: loadOf(jobs), pairs: [[on, off, limits]] };
  });
  const titles = { rate: 'jobs per second', cpuUs: 'CPU µs', allCpuUs: 'CPU µs of all' };
  return reportOf(await measureRows(rows, { rounds, warmUps: 1 }), titles);
});
