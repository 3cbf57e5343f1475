/**
 * `npm run bench -- follower-reads`: the leader's CPU for each linearizable GET, when the connections
 * are spread over three nodes and when all go to the leader. Read leases are off.
 *
 * The load is valkey-benchmark, one process for each node. The two cases alternate on one cluster.
 */
import { defineBenchmark } from '../driver/benchmark.ts';
import { reportOf } from '../driver/contest.ts';
import * as flag from '../driver/flags.ts';
import { NUMBERS, sendBurst } from '../driver/loads.ts';
import { nodes } from '../driver/nodes.ts';
import { installed } from '../driver/redis.ts';
import { type Load, measureRows, type Row } from '../driver/rows.ts';

/** What the leader may spend on a spread read, against one that it gets itself. */
const LIMITS = { cpuUs: { max: 0.6 } };
const SHAPE = { connections: 50, pipeline: 16 };

const FLAGS = {
  benchmark: flag.text('<path>', 'valkey-benchmark or redis-benchmark', 'valkey-benchmark'),
  rounds: flag.rounds(5),
  ops: flag.integer('requests in a run', 500_000, [10_000, 1e9]),
};

export const benchmark = defineBenchmark(FLAGS, async ({ rounds, ops, ...flags }) => {
  const program = installed(flags.benchmark);
  const testOf = (name: string) => ({ ...SHAPE, program, words: ['-t', name, '-d', '100'] });
  const getsAt =
    (count: number): Load =>
    (server) => ({
      async send() {
        const requests = Math.round(ops / count);
        const bursts = server.ports.slice(0, count).map((port, at) => {
          const connections = Math.ceil((SHAPE.connections - at) / count);
          return sendBurst({ ports: [port] }, { ...testOf('get'), connections, requests });
        });
        await Promise.all(bursts);
        return { requests: requests * count };
      },
    });
  const atLeader = nodes('at the leader', {
    size: 3,
    fill: (server) => sendBurst(server, { ...testOf('set'), requests: 3 * NUMBERS }),
  });
  const row: Row = {
    name: `GET, ${SHAPE.connections} × ${SHAPE.pipeline}`,
    load: getsAt(1),
    pairs: [[{ ...atLeader, name: 'spread', load: getsAt(3) }, atLeader, LIMITS]],
  };
  const comparisons = await measureRows([row], { rounds, warmUps: 1 });
  const report = reportOf(comparisons, { cpuUs: "leader's CPU µs", allCpuUs: 'CPU µs of all' });
  const hasOneLeader = comparisons[0]!.pair.every(({ doubt }) => doubt === undefined);
  return { ...report, isPassed: report.isPassed && hasOneLeader };
});
