/**
 * `npm run bench -- etcd`: etcd's API beside the etcd on the PATH. Each part gets new clusters.
 *
 * Three nodes of each get the same load, from etcd's Go client (bench/etcd-load). It spreads its
 * calls over all three. CPU is that of all nodes, and memory that of the node that has the most.
 */
import { addressText } from '../../src/client/address.ts';
import { defineBenchmark, joinReports, type Report, say } from '../driver/benchmark.ts';
import { reportOf } from '../driver/contest.ts';
import { addressOf, type Server, start } from '../driver/contestant.ts';
import { buildGoLoad, etcd, type GoLoad } from '../driver/etcd.ts';
import * as flag from '../driver/flags.ts';
import { nodes } from '../driver/nodes.ts';
import { residentMibOf } from '../driver/processes.ts';
import { type Load, measureRows } from '../driver/rows.ts';
import { tableOf } from '../driver/table.ts';

const CPU_LIMITS = { allCpuUs: { max: 1 / 3 } };
/** Of the memory in the second half of the updates, against that before. */
const GROWTH_MAX = 1.1;
const COMPACTIONS = 20;
const SMALL = { connections: 1, pipeline: 64, keys: 10_000, 'value-bytes': 256 };
const LARGE = { ...SMALL, keys: 100_000, 'value-bytes': 2048 };

const FLAGS = {
  rounds: flag.rounds(5),
  ops: flag.ops(20_000),
  warmUp: flag.integer('cpu: Puts to our nodes before the first round', 200_000, [0, 1e9]),
  updates: flag.integer('updates: Puts in all', 1_000_000),
  only: flag.names(['cpu', 'list', 'updates']),
};

const ours = () => nodes('APEX-KV', { size: 3 });

export async function measureCpu(
  go: GoLoad,
  flags: Pick<flag.ValuesOf<typeof FLAGS>, 'rounds' | 'ops' | 'warmUp'>,
): Promise<Report> {
  const calls =
    (op: 'put' | 'get'): Load =>
    async (server) => {
      // V8 optimizes the steps of a turn only after many thousands of turns. Put warms most of them.
      const own = { op, ops: Math.ceil(flags.warmUp / (op === 'put' ? 1 : 2)) };
      const theirs = { op: op === 'put' ? 'fill' : op, ops: 2000 };
      await go(server, { ...SMALL, ...(server.kind === 'nodes' ? own : theirs) });
      return {
        send: async () => ({ requests: (await go(server, { ...SMALL, op, ops: flags.ops })).ops }),
      };
    };
  const pairs = [[ours(), etcd('etcd'), CPU_LIMITS]] as const;
  const rows = [
    { name: 'Put', load: calls('put'), pairs },
    { name: 'linearizable Range', load: calls('get'), pairs },
  ];
  return reportOf(await measureRows(rows, flags), { allCpuUs: 'CPU µs of all' });
}

async function termOf(server: Server): Promise<number> {
  const url = `http://${addressText(addressOf(server))}/v3/maintenance/status`;
  const response = await fetch(url, { method: 'POST' });
  return Number(((await response.json()) as { raftTerm: string }).raftTerm);
}

/** Lists at each node in turn. */
async function listAt(server: Server, go: GoLoad) {
  await go(server, { ...LARGE, op: 'fill' });
  const term = await termOf(server);
  let addedMib = 0;
  for (const [at, pid] of server.pids.entries()) {
    const before = residentMibOf(pid);
    let peak = before;
    const timer = setInterval(() => {
      peak = Math.max(peak, residentMibOf(pid));
    }, 5);
    await go({ ports: [server.ports[at]!] }, { ...LARGE, op: 'list' }).finally(() =>
      clearInterval(timer),
    );
    say(
      `list at ${server.kind}, ${at + 1} of 3: from ${before.toFixed(0)} to ${peak.toFixed(0)} MiB`,
    );
    addedMib = Math.max(addedMib, peak - before);
  }
  return { addedMib, elections: (await termOf(server)) - term };
}

async function list(go: GoLoad): Promise<Report> {
  await using etcdNodes = await start(etcd('etcd'));
  await using ourNodes = await start(ours());
  const [own, other] = [await listAt(ourNodes, go), await listAt(etcdNodes, go)];
  const row = (title: string, figure: keyof typeof own, holds: boolean) => [
    title,
    ...[own, other].map((side) => side[figure].toFixed(0)),
    holds ? '' : 'MISSED',
  ];
  const [isSmaller, isCalm] = [own.addedMib < other.addedMib, own.elections === 0];
  const text = tableOf([
    ['a list of 100,000 × 2 KiB', 'APEX-KV', 'etcd'],
    row('MiB added', 'addedMib', isSmaller),
    row('elections meanwhile', 'elections', isCalm),
  ]);
  return { text, json: { own, other }, isPassed: isSmaller && isCalm };
}

async function updates(go: GoLoad, count: number): Promise<Report> {
  await using server = await start(ours());
  const mibs: number[] = [];
  while (mibs.length < COMPACTIONS) {
    await go(server, { ...SMALL, op: 'put', ops: Math.ceil(count / COMPACTIONS), pipeline: 512 });
    mibs.push(Math.max(...server.pids.map(residentMibOf)));
    say(`updates, part ${mibs.length}: ${mibs.at(-1)!.toFixed(0)} MiB`);
    await go(server, { op: 'compact' });
  }
  const early = Math.max(...mibs.slice(0, COMPACTIONS / 2));
  const late = Math.max(...mibs.slice(COMPACTIONS / 2));
  const isPassed = late <= GROWTH_MAX * early;
  const text = tableOf([
    ['updates, MiB in the first half', early.toFixed(0)],
    ['updates, MiB in the second half', late.toFixed(0), isPassed ? '' : 'MISSED'],
  ]);
  return { text, json: { mibs }, isPassed };
}

export const benchmark = defineBenchmark(FLAGS, async (flags) => {
  await using cleanup = new AsyncDisposableStack();
  const go = await buildGoLoad('.', cleanup);
  return joinReports({
    cpu: flags.only.includes('cpu') && (await measureCpu(go, flags)),
    list: flags.only.includes('list') && (await list(go)),
    updates: flags.only.includes('updates') && (await updates(go, flags.updates)),
  });
});
