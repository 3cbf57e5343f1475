/** The flags of `npm run bench -- --compare …`. With `--rate` it measures latency, else throughput. */
import { type Mix, parseMix } from '../../src/cli/bench/plan.ts';
import { CannotRun, defineBenchmark } from '../driver/benchmark.ts';
import * as flag from '../driver/flags.ts';
import { runLatency } from './latency.ts';
import { latencyReport } from './latency-report.ts';
import { PEERS, runThroughput } from './throughput.ts';
import { throughputReport } from './throughput-report.ts';

const parseRate = (rate: string): string =>
  /^[1-9](\d{0,6}|\d?%)$/.test(rate) ? rate : flag.expected('a list such as 2000,20000 or 25%,50%');

function parseWeights(text: string): Mix {
  const mix = parseMix(text);
  return typeof mix === 'string' ? flag.expected(`weights, but ${mix}`) : mix;
}

const FLAGS = {
  compare: flag.names(PEERS, [], 'compare one node and three with some of'),
  rounds: flag.integer('rounds; without --rate, only undisturbed ones count', 3, [1, 1000]),
  ops: flag.integer('requests in a run; etcd gets a tenth', 1_000_000, [1000, 1e9]),
  rate: flag.list("measure latency at these requests per second, or % of Redis's", [], parseRate),
  seconds: flag.integer('with --rate: the length of a run', 120, [1, 400]),
  nodes: { ...flag.CLUSTER_SIZES, help: `with --rate: ${flag.CLUSTER_SIZES.help}` },
  against: { ...flag.TREES, help: `with --rate: ${flag.TREES.help}` },
  mix: {
    argument: '<weights>',
    help: 'with --rate: get, put, del',
    otherwise: parseWeights('get=50,put=50'),
    parse: parseWeights,
  },
};

export const benchmark = defineBenchmark(FLAGS, async ({ compare, rate, ...flags }) => {
  if (compare.length === 0)
    throw new CannotRun('Name a benchmark, or --compare. --help lists them.');
  if (rate.length === 0) return throughputReport(await runThroughput(compare, flags), flags.rounds);
  if (compare.join() !== 'redis') throw new CannotRun('--rate works only with --compare redis');
  const plan = { ...flags, rates: [...new Set(rate)] };
  return latencyReport({ plan, ...(await runLatency(plan)) });
});
