/**
 * `npm run bench -- groups`: the CPU of a write on the busiest node, at one fixed rate.
 *
 * Each case has a cluster of its own, and is compared with the first. The connections are spread
 * evenly over a cluster's nodes, which forward to the leaders.
 */
import { untilSettled } from '../../test/system/groups/placement.ts';
import { defineBenchmark } from '../driver/benchmark.ts';
import { type Pair, reportOf } from '../driver/contest.ts';
import { addressOf, type Contestant } from '../driver/contestant.ts';
import * as flag from '../driver/flags.ts';
import { PUTS, runNative } from '../driver/loads.ts';
import { nodes } from '../driver/nodes.ts';
import { sum } from '../driver/rounds.ts';
import { type Load, measureRows } from '../driver/rows.ts';

/** They write the keys, and give the compiler its time. */
const WARM_UPS = 2;
/** It is small enough that no node warns of its memory. */
const QUOTA = ['--quota', '64MiB'];

function clusterOf(shape: string): Contestant {
  const [, size, groups] = (/^([1-9]\d?)x([1-9]\d?)$/.exec(shape) ?? []).map(Number);
  if (!size || !groups) return flag.expected('a list of NODESxGROUPS, such as 3x12,6x12');
  if (groups === 1) return nodes(shape, { size, flags: QUOTA });
  return nodes(shape, {
    size,
    flags: [...QUOTA, '--groups', `${groups}`],
    fill: async (it) => it.kind === 'nodes' && untilSettled(it.cluster, it.cluster.ids),
  });
}

const FLAGS = {
  shapes: flag.list('other clusters, as NODESxGROUPS; no limit applies', [], clusterOf),
  against: {
    ...flag.text('<folder>', 'compare one group with that of another checkout', undefined),
    conflicts: ['shapes'],
  },
  rate: flag.integer('writes per second', 20_000, [1, 10_000_000]),
  seconds: flag.integer('the length of a run', 3, [1, 400]),
  rounds: flag.rounds(7),
  connections: flag.integer('connections', 12, [1, 1024]),
};

type Flags = flag.ValuesOf<typeof FLAGS>;

function pairsOf({ shapes: [first, ...others], against: tree }: Flags): Pair<Contestant>[] {
  if (first !== undefined) return (others.length > 0 ? others : [first]).map((it) => [it, first]);
  if (tree === undefined)
    return [[clusterOf('6x12'), clusterOf('3x12'), { busiestCpuUs: { max: 0.75 } }]];
  const other = nodes(tree, { size: 3, flags: QUOTA, tree });
  return [[clusterOf('3x1'), other, { busiestCpuUs: { max: 1.03 } }]];
}

/** Writes that fail do not count as writes. */
function writes({ rate, seconds, connections }: Flags): Load {
  const shape = { connections, pipeline: 1024, keys: 20_000, valueBytes: 100 };
  const plan = { ...shape, mix: PUTS, rate, operations: rate * seconds };
  return (server) => ({
    async send() {
      const addresses = server.ports.map((_, at) => addressOf(server, at));
      const { tally } = await runNative(server, { ...plan, addresses }, { mayFail: true });
      return { requests: plan.operations - tally.total().errors };
    },
    finish: async (runs) => ({
      failed: sum(runs.map(({ requests }) => plan.operations - requests!)),
    }),
  });
}

export const benchmark = defineBenchmark(FLAGS, async (flags) => {
  const row = { name: `${flags.rate} PUTs a second`, load: writes(flags), pairs: pairsOf(flags) };
  const comparisons = await measureRows([row], { rounds: flags.rounds, warmUps: WARM_UPS });
  const titles = { busiestCpuUs: 'CPU µs of the busiest', allCpuUs: 'of all', failed: 'failed' };
  return reportOf(comparisons, titles);
});
