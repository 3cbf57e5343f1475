/**
 * `npm run bench -- writes`: writes and job queues, on servers that are warm and on those that are not.
 *
 * V8 compiles a node's code while it runs, so a node is slower at first. A row has one of three states:
 *
 * - `warm`: the servers have had the same load before. All rounds use the same servers.
 * - `cold`: each run has the first requests of servers that have just started.
 * - `takeover`: each run has the first requests of a new leader, which was a follower under the same
 *   load. Valkey keeps its primary, because it compiles nothing.
 *
 * The peer `postgres` runs only BullMQ: alone against one node, and otherwise with a synchronous replica.
 *
 * No two rows share servers, so a row gives the same figures alone as among others.
 */
import { CannotRun, defineBenchmark } from '../driver/benchmark.ts';
import { type Comparison, type Pair, reportOf } from '../driver/contest.ts';
import type { Contestant } from '../driver/contestant.ts';
import * as flag from '../driver/flags.ts';
import { benchmarkOf } from '../driver/loads.ts';
import { NATIVE, nodes, transferLeadership } from '../driver/nodes.ts';
import { postgres } from '../driver/postgres.ts';
import { installed, redis } from '../driver/redis.ts';
import { type Load, measure, measureRows, type Row } from '../driver/rows.ts';
import { counted, secondsFlag, timed } from './runs.ts';
import { loadsNamed } from './valkey-loads.ts';

const SETUPS = ['one', 'three', 'follower'] as const;
const STATES = ['warm', 'cold', 'takeover'] as const;
/** Valkey's `appendfsync`. */
const PEERS = ['always', 'everysec'] as const;
type Setup = (typeof SETUPS)[number];
type State = (typeof STATES)[number];

interface Plan {
  /** A node has reached its lasting rate after so many requests. */
  readonly warmUp: number;
  /** The requests of a run that is not warm. */
  readonly first: number;
  /** The least warm rate ÷ that of Valkey with `appendfsync always`. */
  readonly targets?: Partial<Record<Setup, number>>;
}

/** By the name of a load in valkey-loads.ts. */
const PLANS: Readonly<Record<string, Plan>> = {
  'set-1x1': { warmUp: 40_000, first: 5000, targets: { one: 0.9 } },
  'set-5x1': { warmUp: 60_000, first: 10_000 },
  'set-50x1': { warmUp: 100_000, first: 40_000 },
  'set-50x16': { warmUp: 500_000, first: 200_000 },
  'limiter-50x1': { warmUp: 100_000, first: 40_000 },
  bullmq: { warmUp: 50_000, first: 5000, targets: { one: 0.7, three: 0.55 } },
  sidekiq: { warmUp: 40_000, first: 5000, targets: { one: 0.65, three: 0.46 } },
  'idle-workers': { warmUp: 20_000, first: 2000, targets: { one: 0.8, three: 0.55 } },
};
const LOADS = Object.keys(PLANS);

/** The targets are medians of so many rounds. Fewer rounds are not judged. */
const JUDGED_ROUNDS = 5;

const FLAGS = {
  only: flag.names(
    [...LOADS, ...SETUPS, ...STATES, ...PEERS, 'postgres', 'no-valkey'],
    [],
    'loads (without one: set-1x1, bullmq), setups (one, three), states (warm) and peers (always), of',
  ),
  rounds: flag.rounds(JUDGED_ROUNDS),
  seconds: secondsFlag(1),
  warmUp: flag.integer("requests that warm a node up, instead of the load's own number", undefined),
  first: flag.integer('the same for the requests of a run that is not warm', undefined),
  against: flag.TREES,
  serveFlags: flag.SERVE_FLAGS,
  server: flag.SERVER,
};

type Flags = flag.ValuesOf<typeof FLAGS>;

const TITLES = {
  rate: 'per second',
  cpuUs: 'CPU µs, leader',
  allCpuUs: 'CPU µs, all nodes',
  machineCpuUs: 'CPU µs, machine',
  entries: 'entries',
  syncs: 'syncs',
  reads: 'reads',
  allTurns: 'turns, all nodes',
  allSyncs: 'syncs, all nodes',
};

/** The names of one kind that `--only` has, or else the defaults of that kind. */
function chosen<Name extends string>({ only }: Flags, kind: readonly Name[], otherwise: Name[]) {
  const named = kind.filter((name) => only.includes(name));
  return named.length > 0 ? named : otherwise;
}

function loadOf(flags: Flags, name: string, state: State): Load {
  const [load, plan] = [loadsNamed([name])[0]!, PLANS[name]!];
  const { warmUp = plan.warmUp, first = plan.first, seconds } = flags;
  const program = installed(benchmarkOf(flags.server));
  if (state === 'warm') return timed(load, { program, seconds, warmUp });
  const firstRequests = counted(load, program, first);
  if (state === 'cold') return firstRequests;
  return async (server, cleanup) => {
    {
      await using clients = new AsyncDisposableStack();
      const before = server.kind === 'nodes' ? counted(load, program, warmUp) : firstRequests;
      await measure(server, await before(server, clients));
    }
    if (server.kind === 'nodes') await transferLeadership(server);
    return await firstRequests(server, cleanup);
  };
}

/** Other trees are also compared with Valkey, which needs no further run. */
function pairsOf(flags: Flags, load: string, setup: Setup, target?: number): Pair<Contestant>[] {
  const own = { size: setup === 'one' ? 1 : 3, isAtFollower: setup === 'follower' };
  const ours = nodes('this', { ...own, flags: [...NATIVE, ...flags.serveFlags] });
  const trees = flags.against.map((tree) => nodes(tree, { ...own, tree, flags: NATIVE }));
  const peers = chosen(flags, PEERS, flags.only.includes('no-valkey') ? [] : ['always']);
  const withValkey = peers.flatMap((appendfsync): Pair<Contestant>[] => {
    const options = { program: flags.server, replicas: own.size - 1, settings: { appendfsync } };
    const valkey = redis(`Valkey ${appendfsync}`, options);
    const limits = appendfsync === 'always' && target ? { rate: { min: target } } : {};
    return [[ours, valkey, limits], ...trees.map((tree) => [tree, valkey] as const)];
  });
  const hasPostgres = load === 'bullmq' && flags.only.includes('postgres');
  const others = hasPostgres ? [postgres({ hasReplica: own.size > 1 }), ...trees] : trees;
  const pairs = [...withValkey, ...others.map((other) => [ours, other] as const)];
  if (pairs.length > 0) return pairs;
  throw new CannotRun('--only no-valkey leaves nothing to compare with. Add --against FOLDER.');
}

function rowsOf(flags: Flags, state: State): Row[] {
  const isJudged = state === 'warm' && flags.rounds >= JUDGED_ROUNDS;
  const setups = chosen(flags, SETUPS, ['one', 'three']);
  return setups
    .filter((setup) => state !== 'takeover' || setup === 'three')
    .flatMap((setup) =>
      chosen(flags, LOADS, ['set-1x1', 'bullmq']).map((name) => ({
        name: `${name}, ${setup}, ${state}`,
        load: loadOf(flags, name, state),
        pairs: pairsOf(flags, name, setup, isJudged ? PLANS[name]!.targets?.[setup] : undefined),
        isCold: state !== 'warm',
      })),
    );
}

export const benchmark = defineBenchmark(FLAGS, async (flags) => {
  const comparisons: Comparison[] = [];
  for (const state of chosen(flags, STATES, ['warm'])) {
    // In a cold row, the first round warms up the client. A takeover has done that before it counts.
    const schedule = { rounds: flags.rounds, warmUps: state === 'takeover' ? 0 : 1 };
    comparisons.push(...(await measureRows(rowsOf(flags, state), schedule)));
  }
  if (comparisons.length === 0) throw new CannotRun('takeover runs only in the setup three');
  const isAtFollower = flags.only.includes('follower');
  return reportOf(comparisons, isAtFollower ? { ...TITLES, cpuUs: 'CPU µs, loaded node' } : TITLES);
});
