/**
 * `npm run bench -- follower-reads`: the leader's CPU for each linearizable GET, when all connections
 * go to the leader and when they are spread over three nodes. Read leases are off.
 *
 * The load is valkey-benchmark, one process for each node. The two cases alternate on one cluster.
 */
import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { machineAt, machineLine } from './machine.ts';
import { HOST } from './ports.ts';
import { Servers } from './servers.ts';
import { median, rounded, tableOf } from './table.ts';

/** What the leader may spend on a spread read, against one that it gets itself. */
export const FOLLOWER_READS_LIMIT = 0.6;

const CONNECTIONS = 50;
const PIPELINE = 16;
const KEYS = 100_000;
const VALUE_BYTES = 100;

export interface FollowerReadsPlan {
  /** The path of valkey-benchmark or redis-benchmark. */
  readonly benchmark: string;
  readonly rounds: number;
  readonly ops: number;
}

/** Microseconds of CPU for each read of the whole cluster. */
interface Cost {
  readonly leaderUs: number;
  readonly allUs: number;
}

export interface FollowerReadsFinding {
  readonly atLeader: Cost;
  readonly spread: Cost;
  /** The median of the rounds' ratios of the leader's CPU. */
  readonly ratio: number;
}

/** Returns an error message if the load cannot run, or the leader changes. */
export async function runFollowerReads(
  plan: FollowerReadsPlan,
): Promise<FollowerReadsFinding | string> {
  const problem = await promisify(execFile)(plan.benchmark, ['--version']).then(
    () => null,
    () => `${plan.benchmark} does not run; name valkey-benchmark with --benchmark`,
  );
  if (problem !== null) return problem;
  const walDirectory = await mkdtemp(join(tmpdir(), 'apex-kv-bench-'));
  const servers = await Servers.start({ nodes: 3, walDirectory, nodeFlags: [] });
  try {
    const ports = await portsOf(servers);
    await load(plan, ports[0]!, { test: 'set', connections: CONNECTIONS, ops: 3 * KEYS });
    const costs: [Cost[], Cost[]] = [[], []];
    // One more round comes first and does not count: it warms the compiler up.
    for (let round = 0; round <= plan.rounds; round++) {
      for (const at of round % 2 === 0 ? [0, 1] : [1, 0]) {
        const cost = await measure(servers, plan, at === 0 ? ports.slice(0, 1) : ports);
        if (round > 0) costs[at]!.push(cost);
      }
      if ((await portsOf(servers))[0] !== ports[0]) return 'the leader has changed; run it again';
    }
    const [atLeader, spread] = costs;
    const ratio = median(spread.map(({ leaderUs }, at) => leaderUs / atLeader[at]!.leaderUs));
    return { atLeader: medianOf(atLeader), spread: medianOf(spread), ratio };
  } finally {
    await servers.stop();
    await rm(walDirectory, { recursive: true });
  }
}

/** The leader's comes first. */
const portsOf = async (servers: Servers): Promise<number[]> =>
  (await servers.addresses()).map((address) => Number(address.split(':').at(-1)));

const medianOf = (costs: readonly Cost[]): Cost => ({
  leaderUs: median(costs.map(({ leaderUs }) => leaderUs)),
  allUs: median(costs.map(({ allUs }) => allUs)),
});

async function measure(
  servers: Servers,
  plan: FollowerReadsPlan,
  ports: readonly number[],
): Promise<Cost> {
  const ops = Math.round(plan.ops / ports.length);
  const before = servers.cpuSecondsByNode();
  await Promise.all(
    ports.map((port, at) => {
      const connections = Math.ceil((CONNECTIONS - at) / ports.length);
      return load(plan, port, { test: 'get', connections, ops });
    }),
  );
  const us = servers
    .cpuSecondsByNode()
    .map((seconds, at) => ((seconds - before[at]!) * 1e6) / (ops * ports.length));
  const allUs = us.reduce((sum, one) => sum + one);
  return { leaderUs: us[servers.ports.indexOf(ports[0]!)]!, allUs };
}

/** The program fails at the first error reply. */
async function load(
  { benchmark }: FollowerReadsPlan,
  port: number,
  { test, connections, ops }: { test: string; connections: number; ops: number },
): Promise<void> {
  const flags = { h: HOST, p: port, t: test, c: connections, n: ops };
  const all = Object.entries({ ...flags, P: PIPELINE, r: KEYS, d: VALUE_BYTES });
  await promisify(execFile)(benchmark, [
    ...all.flatMap(([f, value]) => [`-${f}`, `${value}`]),
    '-q',
  ]);
}

export function followerReadsTable({ atLeader, spread, ratio }: FollowerReadsFinding): string {
  const row = (name: string, { leaderUs, allUs }: Cost, against: number): string[] => [
    name,
    ...[leaderUs, allUs, against].map((value) => `${rounded(value, 2)}`),
  ];
  const table = tableOf([
    [`GET, ${CONNECTIONS} × ${PIPELINE}`, 'leader, µs', 'all nodes, µs', 'leader, ratio'],
    row('at the leader', atLeader, 1),
    row('spread over three nodes', spread, ratio),
  ]);
  return `${machineLine(machineAt(tmpdir()))}\n${table}`;
}
