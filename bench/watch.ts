/**
 * node bench/watch.ts [--rounds N] [--writes N] [--warm-up N] [--ops N] [--only fan-out,latency,history]:
 * watches beside etcd, and what the history costs. It exits with 1 if a figure misses its limit.
 *
 * Three nodes of each get the same load in turns, from one Go program (bench/etcd-load/watch). It
 * writes at the leader and watches at a follower. Figures are medians over the rounds, and a ratio
 * compares the two runs of one round.
 */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import net from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs, promisify } from 'node:util';
import { RespConnection } from '../src/client/resp-connection.ts';
import { encodeCommands, textOf } from '../src/core/protocol/resp/client.ts';
import { loadBy, NO_NATIVE_LOAD, nativeLoad } from './compare/contestant.ts';
import { buildLoad, etcdMissing, startEtcdNodes } from './compare/etcd.ts';
import { HOST } from './ports.ts';
import { Servers } from './servers.ts';
import { median, mib, tableOf } from './table.ts';

const FAN_OUT_RATIO_MIN = 5;
const HISTORY_RATIO_MAX = 1.1;
const UNSENT_BYTES_MAX = 2 ** 20;
/** etcd compiles nothing while it runs. */
const ETCD_WARM_UP_WRITES = 2000;
const SHAPE = { connections: 50, pipeline: 64, keys: 100_000, valueBytes: 64 };

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '5' },
    writes: { type: 'string', default: '2000' },
    'warm-up': { type: 'string', default: '60000' },
    ops: { type: 'string', default: '1000000' },
    only: { type: 'string', default: 'fan-out,latency,history' },
  },
});
const writes = Number(values.writes);
const parts = values.only.split(',');
const needsEtcd = parts.includes('latency') || parts.includes('fan-out');
const addon = nativeLoad();
const missing = addon === null ? NO_NATIVE_LOAD : needsEtcd ? etcdMissing() : null;
if (missing !== null) {
  console.error(missing);
  process.exit(1);
}

type Figures = Readonly<Record<string, number>>;

/** The figures of each side and round. Round 0 lets V8 compile, and does not count. */
async function inTurns(what: string, sides: readonly (() => Promise<Figures>)[]) {
  const samples: Figures[][] = sides.map(() => []);
  for (let round = 0; round <= Number(values.rounds); round++) {
    for (const side of round % 2 === 0 ? [0, 1] : [1, 0]) {
      const figures = await sides[side]!();
      if (round > 0) samples[side]!.push(figures);
      const shown = Object.entries(figures).map(([name, figure]) => `${name} ${figure.toFixed(0)}`);
      console.error(
        `${what}, round ${round} of ${values.rounds}, side ${side + 1}: ${shown.join(', ')}`,
      );
    }
  }
  return (name: string) => samples.map((side) => side.map((figures) => figures[name]!));
}

function row(title: string, [ours, theirs]: number[][], holds?: (ratio: number) => boolean) {
  const ratio = median(ours!.map((figure, round) => figure / theirs![round]!));
  const isMissed = holds?.(ratio) === false;
  if (isMissed) process.exitCode = 1;
  const figures = [ours!, theirs!].map((side) => median(side).toFixed(0));
  return [title, ...figures, ratio.toFixed(2), isMissed ? 'MISSED' : ''];
}

function spreadOf(rounds: readonly number[]): string {
  const ratios = rounds.slice(1).map((figure, at) => figure / rounds[at]!);
  if (ratios.length === 0) return '';
  return `${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)}`;
}

async function besideEtcd(folder: string): Promise<string[][]> {
  await using cleanup = new AsyncDisposableStack();
  const program = buildLoad(folder, './watch');
  const options = { nodes: 3, walDirectory: join(folder, 'three'), nodeFlags: [] };
  const ours = cleanup.adopt(await Servers.start(options), (it) => it.stop());
  const etcd = cleanup.adopt(await startEtcdNodes(folder), (it) => it.stop());
  const load = async (system: string, endpoints: string, flags: string): Promise<Figures> => {
    const args = `-system ${system} -endpoints ${endpoints} ${flags}`;
    return JSON.parse((await promisify(execFile)(program, args.split(' '))).stdout);
  };
  const compare = (what: string, flags: string) =>
    inTurns(what, [
      async () => load('apex', `${await ours.addresses()}`, flags),
      () => load('etcd', etcd.endpoints(), flags),
    ]);
  // V8 optimizes the steps of a turn only after many thousands of turns.
  if (Number(values['warm-up']) > 0) {
    console.error(`warming up with ${values['warm-up']} writes`);
    await load('apex', `${await ours.addresses()}`, `-writes ${values['warm-up']} -writers 2`);
    await load('etcd', etcd.endpoints(), `-writes ${ETCD_WARM_UP_WRITES} -writers 2`);
  }
  const rows = [['', 'APEX-KV', 'etcd', 'ratio']];
  if (parts.includes('fan-out')) {
    const of = await compare(
      'fan-out',
      `-writes ${3 * writes} -watchers 1000 -connections 50 -writers 50`,
    );
    const holds = (ratio: number): boolean => ratio >= FAN_OUT_RATIO_MIN;
    rows.push(row('1,000 watchers, events a second', of('eventsPerSecond'), holds));
  }
  if (parts.includes('latency')) {
    const of = await compare('latency', `-writes ${writes} -pause 1ms`);
    rows.push(row('write to event, p50 µs', of('p50us')));
    rows.push(row('write to event, p99 µs', of('p99us'), (ratio) => ratio <= 1));
    rows.push(["etcd's p99 ÷ that of its previous round", '', spreadOf(of('p99us')[1]!), '']);
  }
  return rows;
}

async function put(servers: Servers): Promise<Figures> {
  const operations = Number(values.ops);
  const before = servers.cpuSeconds();
  const target = { port: servers.ports[0]!, wire: 'client' } as const;
  const { opsPerSecond } = await loadBy(addon!, target, SHAPE, { operation: 'put', operations });
  return { opsPerSecond, nanos: ((servers.cpuSeconds() - before) * 1e9) / operations };
}

const residentBytes = ({ pids }: Servers): number =>
  1024 * Number(/VmRSS:\s*(\d+)/.exec(readFileSync(`/proc/${pids[0]}/status`, 'utf8'))![1]);

/** A watcher of all keys reads nothing, while they are written. */
async function stalled(servers: Servers): Promise<string> {
  const address = { host: HOST, port: servers.ports[0]! };
  const admin = new RespConnection(address, { timeoutMs: 60_000 });
  const socket = net.connect(address);
  socket.write(encodeCommands([['HELLO', '3'], 'CHANGES WATCH w PREFIX key:'.split(' ')]));
  for (let text = ''; !text.includes('start'); ) text += await once(socket, 'data');
  socket.pause();
  const before = residentBytes(servers);
  await put(servers);
  const after = residentBytes(servers);
  const clients = textOf(await admin.call('CLIENT', 'LIST'))!;
  const unsent = Number(/omem=(\d+).* cmd=changes\|watch/.exec(clients)![1]);
  socket.destroy();
  admin.close();
  if (unsent > UNSENT_BYTES_MAX) process.exitCode = 1;
  const memory = `the node's resident memory goes from ${mib(before)} to ${mib(after)}`;
  return `A stalled watcher holds ${mib(unsent)} after ${values.ops} writes; ${memory}.`;
}

async function historyCost(folder: string): Promise<string> {
  await using cleanup = new AsyncDisposableStack();
  const start = async (size: string): Promise<Servers> => {
    const options = { nodes: 1, walDirectory: join(folder, `history-${size}`), nodeFlags: [] };
    const servers = await Servers.start({ ...options, serveFlags: ['--watch-history', size] });
    return cleanup.adopt(servers, (it) => it.stop());
  };
  const [kept, none] = [await start('64MiB'), await start('0')];
  const of = await inTurns('history', [() => put(kept), () => put(none)]);
  const table = tableOf([
    ['one node', 'with history', 'without', 'ratio'],
    row('PUTs a second', of('opsPerSecond'), (ratio) => ratio >= 1 / HISTORY_RATIO_MAX),
    row('CPU ns for each', of('nanos'), (ratio) => ratio <= HISTORY_RATIO_MAX),
  ]);
  return `${table}\n${await stalled(kept)}`;
}

const folder = await mkdtemp(join(tmpdir(), 'apex-kv-bench-'));
try {
  if (needsEtcd) console.log(tableOf(await besideEtcd(folder)));
  if (parts.includes('history')) console.log(await historyCost(folder));
} finally {
  await rm(folder, { recursive: true });
}
