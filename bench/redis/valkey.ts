/**
 * `npm run bench -- valkey`: the requests that programs send, against Valkey with
 * `appendfsync always`.
 *
 * 1. Each setup gets new servers.
 * 2. The runs of the first `seconds` do not count. They find the rate, and let V8 compile.
 * 3. A run lasts about `seconds`, by the rate of the run before it.
 */
import { CannotRun, defineBenchmark } from '../driver/benchmark.ts';
import { type Pair, reportOf } from '../driver/contest.ts';
import type { Contestant, Server } from '../driver/contestant.ts';
import * as flag from '../driver/flags.ts';
import { benchmarkOf } from '../driver/loads.ts';
import { counterOf, metricsOf, NATIVE, nodes } from '../driver/nodes.ts';
import { installed, redis } from '../driver/redis.ts';
import { type Load, measureRows, type Row } from '../driver/rows.ts';
import {
  LOAD_NAMES,
  loadsNamed,
  SETUPS,
  type Setup,
  type ValkeyLoad,
  writeKeys,
} from './valkey-loads.ts';

const parseSeconds = (text: string): number =>
  Number(text) >= 0.05 && Number(text) <= 400
    ? Number(text)
    : flag.expected('a number from 0.05 to 400');

const FLAGS = {
  setups: flag.names(SETUPS),
  only: flag.names(LOAD_NAMES, ['reads']),
  rounds: flag.rounds(5),
  seconds: { ...flag.integer('the length of a run, such as 0.5', 1), parse: parseSeconds },
  ms: flag.integer('the same in milliseconds', undefined, [50, 400_000]),
  against: flag.TREES,
  noise: flag.toggle('also compare a second Valkey with the first'),
  serveFlags: flag.text('<text>', 'more flags for the nodes of this tree', ''),
  server: flag.SERVER,
};

type Flags = flag.ValuesOf<typeof FLAGS>;

const TITLES = {
  rate: 'per second',
  cpuUs: 'CPU µs',
  allCpuUs: 'CPU µs of all',
  directPercent: 'no turn %',
};

/** The share of reads that needed no turn, from a node's metrics at two moments. Null: no reads. */
export function directShareOf(before: string, after: string): number | null {
  const growthOf = (name: string) => counterOf(after, name) - counterOf(before, name);
  const direct = growthOf('apex_direct_reads_total');
  const all = direct + growthOf('apex_turn_reads_total');
  return all === 0 ? null : direct / all;
}

function timed(load: ValkeyLoad, flags: Flags): Load {
  const seconds = flags.ms === undefined ? flags.seconds : flags.ms / 1000;
  const inFlight = load.connections * load.pipeline;
  return async (server) => {
    const opened = await load.open(server, benchmarkOf(flags.server));
    let rate = 100 * load.connections * load.pipeline ** 0.5;
    const nextRequests = () => inFlight * Math.max(4, Math.ceil((rate * seconds) / inFlight));
    const prepare = async () => opened.prepare?.(nextRequests());
    const send = async () => {
      const requests = nextRequests();
      // valkey-benchmark counts whole milliseconds, so a very short run has no rate.
      rate = (await opened.send(requests)) || 1000 * requests;
      return { requests, rate };
    };
    const warmAt = performance.now() + 1000 * seconds;
    while (performance.now() < warmAt) await prepare().then(send);
    const metrics = await metricsOf(server);
    const finish = async () => {
      opened.close?.();
      const share = directShareOf(metrics, await metricsOf(server));
      return share === null ? {} : { directPercent: 100 * share };
    };
    return { prepare, send, finish };
  };
}

/** In every setup of three, Valkey's load goes to a primary with two replicas. */
function rowsOf(flags: Flags, setup: Setup, hasTls: boolean): Row[] {
  const program = installed(benchmarkOf(installed(flags.server)));
  const size = setup === 'one' ? 1 : 3;
  const fill = hasTls ? undefined : (server: Server) => writeKeys(server, program);
  const settings = setup === 'three' ? { 'read-leases': 'on' } : {};
  const own = { size, settings, hasTls, isAtFollower: setup === 'follower', fill };
  const newValkey = () =>
    redis('Valkey', { program: flags.server, replicas: size - 1, hasTls, fill });
  const serveFlags = [...NATIVE, ...(flags.serveFlags.match(/\S+/g) ?? [])];
  const [ours, valkey] = [nodes('this', { ...own, flags: serveFlags }), newValkey()];
  const further = flags.against.map(
    (tree): Pair<Contestant> => [ours, nodes(tree, { ...own, tree, flags: NATIVE })],
  );
  if (flags.noise) further.push([newValkey(), valkey]);
  return loadsNamed(flags.only)
    .filter((load) => load.hasTls === hasTls && load.setups.includes(setup))
    .map((load) => ({
      name: `${load.name}, ${setup}`,
      load: timed(load, flags),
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
