/**
 * `npm run bench -- valkey`: the requests that programs send, against Valkey with
 * `appendfsync always`.
 *
 * 1. Each setup gets new servers.
 * 2. runs.ts says how long a run is, and which runs count.
 */
import { CannotRun, defineBenchmark } from '../driver/benchmark.ts';
import { type Pair, reportOf } from '../driver/contest.ts';
import type { Contestant, Server } from '../driver/contestant.ts';
import * as flag from '../driver/flags.ts';
import { benchmarkOf } from '../driver/loads.ts';
import { NATIVE, nodes } from '../driver/nodes.ts';
import { installed, redis } from '../driver/redis.ts';
import { measureRows, type Row } from '../driver/rows.ts';
import { secondsFlag, timed } from './runs.ts';
import { LOAD_NAMES, loadsNamed, nodesIn, SETUPS, type Setup, writeKeys } from './valkey-loads.ts';

const FLAGS = {
  setups: flag.names(SETUPS),
  only: flag.names(LOAD_NAMES, ['reads']),
  rounds: flag.rounds(5),
  seconds: secondsFlag(1),
  ms: flag.integer('the same in milliseconds', undefined, [50, 400_000]),
  against: flag.TREES,
  noise: flag.toggle('also compare a second Valkey with the first'),
  serveFlags: flag.SERVE_FLAGS,
  server: flag.SERVER,
};

type Flags = flag.ValuesOf<typeof FLAGS>;

const TITLES = {
  rate: 'per second',
  writerRate: "the writer's",
  cpuUs: 'CPU µs',
  allCpuUs: 'CPU µs of all',
  allTurns: 'turns of all',
  directPercent: 'no turn %',
};

/** In every setup of three, Valkey's load goes to a primary with two replicas. */
function rowsOf(flags: Flags, setup: Setup, hasTls: boolean): Row[] {
  const program = installed(benchmarkOf(installed(flags.server)));
  const seconds = flags.ms === undefined ? flags.seconds : flags.ms / 1000;
  const fill = hasTls ? undefined : (server: Server) => writeKeys(server, program);
  const own = { ...nodesIn(setup), hasTls, fill };
  const newValkey = () =>
    redis('Valkey', { program: flags.server, replicas: own.size - 1, hasTls, fill });
  const serveFlags = [...NATIVE, ...flags.serveFlags];
  const [ours, valkey] = [nodes('this', { ...own, flags: serveFlags }), newValkey()];
  const further = flags.against.map(
    (tree): Pair<Contestant> => [ours, nodes(tree, { ...own, tree, flags: NATIVE })],
  );
  if (flags.noise) further.push([newValkey(), valkey]);
  return loadsNamed(flags.only)
    .filter((load) => load.hasTls === hasTls && load.setups.includes(setup))
    .map((load) => ({
      name: `${load.name}, ${setup}`,
      load: timed(load, { program, seconds }),
      pairs: [[ours, valkey, load.targets[setup] ?? {}], ...further],
    }));
}

export const benchmark = defineBenchmark(FLAGS, async (flags) => {
  const rows = flags.setups.flatMap((it) => [
    ...rowsOf(flags, it, false),
    ...rowsOf(flags, it, true),
  ]);
  if (rows.length > 0) return reportOf(await measureRows(rows, flags), TITLES);
  const where = loadsNamed(flags.only).map(
    (it) => `${it.name} runs only with --setups ${it.setups}`,
  );
  throw new CannotRun(where.join('\n'));
});
