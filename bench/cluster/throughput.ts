/**
 * `npm run bench -- throughput`: loads one node and three nodes with `kv bench`.
 *
 * A round sends each kind of request to both clusters, so noise affects all kinds alike. All
 * connections go to the leader, so that forwarding is not measured. The load generator shares the
 * machine with the nodes, so the rates are lower bounds.
 */
import { defineBenchmark } from '../driver/benchmark.ts';
import { reportOf } from '../driver/contest.ts';
import * as flag from '../driver/flags.ts';
import { KV_MIXES, kvFill, kvLoad } from '../driver/loads.ts';
import { nodes } from '../driver/nodes.ts';
import { measureRows } from '../driver/rows.ts';

const FLAGS = { ...flag.SHAPE, rounds: flag.rounds(3) };

export const benchmark = defineBenchmark(FLAGS, async (flags) => {
  const fill = kvFill(flags);
  const [three, one] = [nodes('three', { size: 3, fill }), nodes('one', { fill })];
  const pairs = Object.entries(KV_MIXES).map(([name, mix]) => {
    const load = kvLoad(flags, mix);
    return [
      { ...three, name: `${name}: three`, load },
      { ...one, load },
    ] as const;
  });
  const row = { name: `${flags.connections} × ${flags.pipeline}`, pairs };
  const comparisons = await measureRows([row], { rounds: flags.rounds, order: 'fixed' });
  return reportOf(comparisons, { rate: 'per second', p50us: 'p50 µs', p99us: 'p99 µs' });
});
