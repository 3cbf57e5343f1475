/**
 * `npm run bench -- watch`: watches beside etcd, and what the history costs.
 *
 * Three nodes of each get the same load from one Go program (bench/etcd-load/watch). It writes at the
 * leader and watches at a follower.
 */
import { once } from 'node:events';
import net from 'node:net';
import { encodeCommands } from '../../src/core/protocol/resp/client.ts';
import { defineBenchmark, joinReports, type Report } from '../driver/benchmark.ts';
import { driftOf, type Figures, type Limits, reportOf } from '../driver/contest.ts';
import { addressOf, callAt, type Server } from '../driver/contestant.ts';
import { buildGoLoad, etcd } from '../driver/etcd.ts';
import * as flag from '../driver/flags.ts';
import { type NativePlan, nativeLoad, PUTS, sendNative } from '../driver/loads.ts';
import { nodes } from '../driver/nodes.ts';
import { residentMibOf } from '../driver/processes.ts';
import { type Load, measureRows, type Row } from '../driver/rows.ts';

const HISTORY_LIMITS = { rate: { min: 1 / 1.1 }, cpuUs: { max: 1.1 }, unsentMib: { max: 1 } };
/** etcd compiles nothing while it runs. */
const ETCD_WARM_UP_WRITES = 2000;
const SHAPE = { connections: 50, pipeline: 64, keys: 100_000, valueBytes: 64 };

const FLAGS = {
  rounds: flag.rounds(5),
  writes: flag.integer('latency: writes in a run; fan-out has three times as many', 2000),
  warmUp: flag.integer('writes to our three nodes before the first round', 60_000, [0, 1e9]),
  ops: flag.integer('history: PUTs in a run', 1_000_000),
  only: flag.names(['fan-out', 'latency', 'history']),
};

type Flags = flag.ValuesOf<typeof FLAGS>;

async function besideEtcd({ rounds, writes, warmUp, only }: Flags): Promise<Report> {
  await using cleanup = new AsyncDisposableStack();
  // V8 optimizes the steps of a turn only after many thousands of turns.
  const warm = (count: number) => async (server: Server) =>
    warmUp > 0 && send(server, { writes: count, writers: 2 });
  const ours = nodes('APEX-KV', { size: 3, fill: warm(warmUp) });
  const theirs = etcd('etcd', { fill: warm(ETCD_WARM_UP_WRITES) });
  const go = await buildGoLoad('./watch', cleanup);
  type GoFlags = Parameters<typeof go>[1] & { writes: number };
  const send = async (server: Server, flags: GoFlags) => ({
    ...(await go(server, { system: server.kind === 'nodes' ? 'apex' : 'etcd', ...flags })),
    requests: flags.writes,
  });
  const rowOf = (name: string, flags: GoFlags, limits: Limits): Row => ({
    name,
    load: (server) => ({ send: () => send(server, flags) }),
    pairs: [[ours, theirs, limits]],
  });
  const fanOut = { writes: 3 * writes, watchers: 1000, connections: 50, writers: 50 };
  const rows = [
    rowOf('fan-out', fanOut, { eventsPerSecond: { min: 5 } }),
    rowOf('latency', { writes, pause: '1ms' }, { p99us: { max: 1 } }),
  ].filter(({ name }) => only.some((part) => part === name));
  const comparisons = await measureRows(rows, { rounds, warmUps: 1 });
  const titles = { eventsPerSecond: 'events a second', p50us: 'p50 µs', p99us: 'p99 µs' };
  const report = reportOf(comparisons, titles);
  const latency = comparisons.find(({ load }) => load === 'latency');
  return { ...report, text: report.text + (latency ? driftOf(latency, 'p99us') : '') };
}

/** A watcher of all keys reads nothing, while they are written. */
async function stall(server: Server, puts: NativePlan): Promise<Figures> {
  const socket = net.connect(addressOf(server));
  socket.write(encodeCommands([['HELLO', '3'], 'CHANGES WATCH w PREFIX key:'.split(' ')]));
  for (let text = ''; !text.includes('start');) text += await once(socket, 'data');
  socket.pause();
  const before = residentMibOf(server.pids[0]!);
  await sendNative(server, puts);
  const addedMib = residentMibOf(server.pids[0]!) - before;
  const clients = await callAt(server, 'CLIENT', 'LIST').finally(() => socket.destroy());
  const unsentBytes = Number(/omem=(\d+).* cmd=changes\|watch/.exec(clients)![1]);
  return { unsentMib: unsentBytes / 2 ** 20, addedMib };
}

async function historyCost({ rounds, ops }: Flags): Promise<Report> {
  const puts = { ...SHAPE, mix: PUTS, operations: ops };
  const thenStall: Load = (server) => ({
    send: () => sendNative(server, puts),
    finish: () => stall(server, puts),
  });
  const kept = { ...nodes('history', { flags: ['--watch-history', '64MiB'] }), load: thenStall };
  const none = nodes('none', { flags: ['--watch-history', '0'] });
  const row: Row = {
    name: 'PUT, one node',
    load: nativeLoad(puts),
    pairs: [[kept, none, HISTORY_LIMITS]],
  };
  return reportOf(await measureRows([row], { rounds, warmUps: 1 }), {
    rate: 'per second',
    cpuUs: 'CPU µs',
    unsentMib: 'MiB for a stalled watcher',
    addedMib: 'MiB that its node grows',
  });
}

export const benchmark = defineBenchmark(FLAGS, async (flags) =>
  joinReports({
    watchers: flags.only.some((part) => part !== 'history') && (await besideEtcd(flags)),
    history: flags.only.includes('history') && (await historyCost(flags)),
  }),
);
