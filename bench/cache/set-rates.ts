/** SETs of new keys into a full cache, against those into an empty node without eviction. */
import type { Report } from '../driver/benchmark.ts';
import { reportOf } from '../driver/contest.ts';
import { callAt, type Server } from '../driver/contestant.ts';
import { benchmarkOf, sendBurst } from '../driver/loads.ts';
import { nodes } from '../driver/nodes.ts';
import { type Load, measureRows, type Row } from '../driver/rows.ts';

const LIMITS = { rate: { min: 0.7 } };
const VALUE_BYTES = 100;
/** With valkey-benchmark's names, as the quota counts it. */
const KEY_BYTES = 16 + VALUE_BYTES + 64;
const SETS = { words: ['-t', 'set', '-d', `${VALUE_BYTES}`], connections: 50, numbers: 2e9 };

export interface RatePlan {
  readonly server: string;
  readonly rounds: number;
  /** Of a pipelined run, and as many keys fill the cache. A run without pipelining has a quarter. */
  readonly ops: number;
}

export async function measureRates({ rounds, ops, ...plan }: RatePlan): Promise<Report> {
  const program = benchmarkOf(plan.server);
  const send = (server: Server, pipeline = 16) => {
    const requests = pipeline === 1 ? Math.ceil(ops / 4) : ops;
    return sendBurst(server, { ...SETS, program, pipeline, requests });
  };
  const fillTwice = async (server: Server) => {
    const limit = `${ops * KEY_BYTES}`;
    await callAt(server, 'CONFIG', 'SET', 'maxmemory', limit, 'maxmemory-policy', 'allkeys-lru');
    await send(server);
    await send(server);
  };
  const [full, empty] = [nodes('full cache', { fill: fillTwice }), nodes('empty', { fill: send })];
  const rows = [1, 16].map((pipeline): Row => {
    const afterFlush: Load = (server) => ({
      prepare: () => callAt(server, 'FLUSHALL'),
      send: () => send(server, pipeline),
    });
    return {
      name: `SET, 50 × ${pipeline}`,
      load: (server) => ({ send: () => send(server, pipeline) }),
      pairs: [[full, { ...empty, load: afterFlush }, LIMITS]],
    };
  });
  return reportOf(await measureRows(rows, { rounds, order: 'fixed' }), { rate: 'per second' });
}
