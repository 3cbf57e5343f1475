/**
 * `npm run bench -- regressions --against FOLDER`: whether a load has become slower than in another
 * checkout. No Valkey runs.
 *
 * The other checkout runs twice. The ratio of its two copies is the noise, and sets the limit of a row.
 */
import { CannotRun, defineBenchmark } from '../driver/benchmark.ts';
import { type Comparison, compare, reportOf } from '../driver/contest.ts';
import type { Server } from '../driver/contestant.ts';
import * as flag from '../driver/flags.ts';
import { benchmarkOf } from '../driver/loads.ts';
import { NATIVE, nodes } from '../driver/nodes.ts';
import { installed } from '../driver/redis.ts';
import { measureRows, type Row } from '../driver/rows.ts';
import { secondsFlag, timed } from './runs.ts';
import { LOAD_NAMES, loadsNamed, nodesIn, SETUPS, type Setup, writeKeys } from './valkey-loads.ts';

// biome-ignore format: a table
const BROAD_SET = [
  'get-1x1', 'get-50x1', 'get-50x16', 'hget-50x16', 'mix-50x1', 'get-1x1-writer',
  'set-1x1', 'set-2x1', 'set-5x1', 'set-50x1', 'set-50x16', 'hset-50x16',
  'unlock-50x16', 'limiter-50x1', 'bullmq', 'sidekiq',
];

/** Two equal processes differ by about a tenth, even where the two copies happen to agree. */
const LIMIT_MAX = 0.9;
/** Fewer rounds show too little of the noise, and are not judged. */
const JUDGED_ROUNDS = 5;
const RATES = ['rate', 'writerRate'];

const FLAGS = {
  against: flag.text('<folder>', 'the other checkout', undefined),
  setups: flag.names(SETUPS, ['one', 'no-lease', 'follower']),
  only: flag.names(LOAD_NAMES, BROAD_SET),
  rounds: flag.rounds(JUDGED_ROUNDS),
  seconds: secondsFlag(0.5),
  warmUp: flag.integer('requests of each load that do not count, at least', 10_000),
  serveFlags: flag.SERVE_FLAGS,
  server: flag.SERVER,
};

type Flags = flag.ValuesOf<typeof FLAGS>;

const TITLES = {
  rate: 'per second',
  writerRate: "the writer's",
  cpuUs: 'CPU µs',
  allCpuUs: 'CPU µs of all',
};

function rowsOf(flags: Flags, tree: string, setup: Setup, hasTls: boolean): Row[] {
  const program = installed(benchmarkOf(flags.server));
  const fill = hasTls ? undefined : (server: Server) => writeKeys(server, program);
  const own = { ...nodesIn(setup), hasTls, fill };
  const serveFlags = [...NATIVE, ...flags.serveFlags];
  const ours = nodes('this', { ...own, flags: serveFlags });
  const theirs = nodes(tree, { ...own, tree, flags: NATIVE });
  const copy = nodes('its copy', { ...own, tree, flags: NATIVE });
  return loadsNamed(flags.only)
    .filter((load) => load.hasTls === hasTls && load.setups.includes(setup))
    .map((load) => ({
      name: `${load.name}, ${setup}`,
      load: timed(load, { ...flags, program }),
      pairs: [
        [ours, theirs],
        [copy, theirs],
      ],
    }));
}

/** A median rate may fall as far as the two copies were apart in their worst round. */
export function withinNoise({ load, pair }: Comparison, noise: Comparison): Comparison {
  const limits = RATES.flatMap((figure) => {
    const ratio = noise.ratios[figure];
    return ratio ? [[figure, { min: Math.min(LIMIT_MAX, ratio.lowest, 1 / ratio.highest) }]] : [];
  });
  return compare(load, [...pair, Object.fromEntries(limits)]);
}

export const benchmark = defineBenchmark(FLAGS, async (flags) => {
  const { against: tree, rounds } = flags;
  if (tree === undefined) throw new CannotRun('Name the other checkout with --against FOLDER.');
  const rows = flags.setups.flatMap((setup) =>
    [false, true].flatMap((hasTls) => rowsOf(flags, tree, setup, hasTls)),
  );
  if (rows.length === 0) throw new CannotRun('None of these loads runs in these setups.');
  const lines = await measureRows(rows, { rounds });
  // Each row has two lines, and the second is its noise.
  const judged = lines.map((line, at) =>
    at % 2 === 0 && rounds >= JUDGED_ROUNDS ? withinNoise(line, lines[at + 1]!) : line,
  );
  return reportOf(judged, TITLES);
});
