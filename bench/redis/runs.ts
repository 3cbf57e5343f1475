/** Gives the loads of valkey-loads.ts a size: each run lasts a time, or has a number of requests. */
import type { Figures } from '../driver/contest.ts';
import type { Server } from '../driver/contestant.ts';
import * as flag from '../driver/flags.ts';
import { allMetricsOf, counterOf, metricsOf } from '../driver/nodes.ts';
import type { Load } from '../driver/rows.ts';
import type { Opened, ValkeyLoad } from './valkey-loads.ts';

const parseSeconds = (text: string): number =>
  Number(text) >= 0.05 && Number(text) <= 400
    ? Number(text)
    : flag.expected('a number from 0.05 to 400');

export const secondsFlag = (otherwise: number): flag.Flag<number> => ({
  ...flag.integer('the length of a run, such as 0.5', otherwise),
  parse: parseSeconds,
});

export interface Timing {
  /** valkey-benchmark. */
  readonly program: string;
  /** A run lasts about so long, by the rate of the run before it. */
  readonly seconds: number;
  /** Our nodes get at least so many requests before a run counts. Valkey compiles nothing. */
  readonly warmUp?: number;
}

/** The share of reads that needed no turn, from a node's metrics at two moments. Null: no reads. */
export function directShareOf(before: string, after: string): number | null {
  const growthOf = (name: string) => counterOf(after, name) - counterOf(before, name);
  const direct = growthOf('apex_direct_reads_total');
  const all = direct + growthOf('apex_turn_reads_total');
  return all === 0 ? null : direct / all;
}

/** What the loaded node has done for each request between two moments. The reads of a job queue are its probes. */
function countsOf(before: string, after: string, requests: number): Figures {
  const each = (name: string, label?: string) =>
    (counterOf(after, name, label) - counterOf(before, name, label)) / requests;
  return {
    entries: each('apex_raft_commits_total'),
    syncs: each('apex_wal_fsync_duration_seconds_count'),
    reads: each('apex_group_requests_total', 'op="get"') + each('apex_follower_reads_total'),
  };
}

/** The same for all nodes together. */
function totalsOf(before: string, after: string, requests: number): Figures {
  const each = (name: string) => (counterOf(after, name) - counterOf(before, name)) / requests;
  return { allTurns: each('apex_turns_total'), allSyncs: each('apex_disk_syncs_total') };
}

async function open(
  load: ValkeyLoad,
  server: Server,
  program: string,
  cleanup: AsyncDisposableStack,
) {
  return cleanup.adopt(await load.open(server, program), async (it) => void (await it.close?.()));
}

async function sendTo(opened: Opened, requests: number) {
  const figures = await opened.send(requests);
  // valkey-benchmark counts whole milliseconds, so a very short run has no rate.
  return { ...figures, requests, rate: figures.rate || 1000 * requests };
}

/** The runs of the first `seconds` and of the warm-up do not count. They also find the rate. */
export function timed(load: ValkeyLoad, { program, seconds, warmUp = 0 }: Timing): Load {
  const inFlight = load.connections * load.pipeline;
  return async (server, cleanup) => {
    const opened = await open(load, server, program, cleanup);
    let rate = 100 * load.connections * load.pipeline ** 0.5;
    let sentRequests = 0;
    const nextRequests = () => inFlight * Math.max(4, Math.ceil((rate * seconds) / inFlight));
    const prepare = async () => opened.prepare?.(nextRequests());
    const send = async () => {
      const sent = await sendTo(opened, nextRequests());
      rate = sent.rate;
      sentRequests += sent.requests;
      return sent;
    };
    let lackingMs = 1000 * seconds;
    let [metrics, allMetrics] = ['', ''];
    const warm = async () => {
      const startedAt = performance.now();
      await prepare().then(send);
      lackingMs -= performance.now() - startedAt;
      return lackingMs <= 0 && (server.kind !== 'nodes' || sentRequests >= warmUp);
    };
    const begin = async () => {
      [metrics, allMetrics] = [await metricsOf(server), await allMetricsOf(server)];
      sentRequests = 0;
    };
    const finish = async () => {
      const after = await metricsOf(server);
      const share = directShareOf(metrics, after);
      if (server.kind !== 'nodes') return {};
      const totals = totalsOf(allMetrics, await allMetricsOf(server), sentRequests);
      const counts = { ...countsOf(metrics, after, sentRequests), ...totals };
      return share === null ? counts : { ...counts, directPercent: 100 * share };
    };
    return { warm, begin, prepare, send, finish };
  };
}

/** Each run has `requests` requests, and none is sent before the first run. */
export const counted =
  (load: ValkeyLoad, program: string, requests: number): Load =>
  async (server, cleanup) => {
    const opened = await open(load, server, program, cleanup);
    return {
      prepare: async () => opened.prepare?.(requests),
      send: () => sendTo(opened, requests),
    };
  };
