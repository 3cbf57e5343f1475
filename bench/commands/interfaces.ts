/** What users wait for outside Redis' protocol: etcd's API, HTTP, the four libraries, and the tools that move all keys. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join, resolve } from 'node:path';
import { addressText } from '../../src/client/address.ts';
import type { Report } from '../driver/benchmark.ts';
import { reportOf } from '../driver/contest.ts';
import {
  addressOf,
  type Contestant,
  callAt,
  type Nodes,
  scratchFolder,
  start,
} from '../driver/contestant.ts';
import { buildGoLoad } from '../driver/etcd.ts';
import { nativeFill, STANDARD } from '../driver/loads.ts';
import { nodes, ROOT } from '../driver/nodes.ts';
import { cpuMicrosOf, outputOf, ticksOf } from '../driver/processes.ts';
import { inTurns, median } from '../driver/rounds.ts';
import { type Load, measureRows } from '../driver/rows.ts';
import { rounded, tableOf } from '../driver/table.ts';
import { measureCpu } from '../etcd/api.ts';
import { SERVE_FLAGS } from '../search/requests.ts';
import { keyName, textOf, times } from './data.ts';

interface Runs {
  readonly rounds: number;
  readonly ops: number;
}

/** The rows of `bench etcd --only cpu`. */
export async function measureEtcd(runs: Runs): Promise<Report> {
  await using cleanup = new AsyncDisposableStack();
  return await measureCpu(await buildGoLoad('.', cleanup), { ...runs, warmUp: 10 * runs.ops });
}

const HTTP = { CONNECTIONS: 16, KEYS: 1000, VALUE: textOf(100) };

const httpLoad =
  (ops: number, pathOf: (key: string) => string, init: RequestInit = {}): Load =>
  (server) => {
    const base = `http://${(server as Nodes).cluster.httpAddress(1)}/api/v1/`;
    const send = async () => {
      let sent = 0;
      const since = performance.now();
      const client = async (): Promise<void> => {
        while (sent < ops) {
          const response = await fetch(base + pathOf(keyName(sent++ % HTTP.KEYS)), init);
          const body = await response.text();
          if (!response.ok) throw new Error(`${response.url} failed: ${body}`);
        }
      };
      await Promise.all(times(HTTP.CONNECTIONS, client));
      return { requests: ops, rate: (1000 * ops) / (performance.now() - since) };
    };
    return { send };
  };

/** The first node is compared with each other one, or else with itself. The client limits the rate. */
export async function measureHttp(
  ours: readonly Contestant[],
  { rounds, ops }: Runs,
): Promise<Report> {
  const [first, ...others] = ours.map(
    (node): Contestant => ({
      ...node,
      fill: (server) => callAt(server, 'INDEX', 'ADD', 'key:'),
    }),
  );
  const pairs = (others.length > 0 ? others : [first!]).map((other) => [first!, other] as const);
  const put = { method: 'PUT', headers: { 'x-apex-kv': '1' }, body: HTTP.VALUE };
  const rows = [
    {
      name: 'HTTP PUT',
      load: httpLoad(Math.max(ops, HTTP.KEYS), (key) => `kv/${key}`, put),
      pairs,
    },
    { name: 'HTTP GET', load: httpLoad(ops, (key) => `kv/${key}`), pairs },
    {
      name: 'HTTP range of 10',
      load: httpLoad(ops, (key) => `range?prefix=key:&from=${key}&limit=10`),
      pairs,
    },
  ];
  return reportOf(await measureRows(rows, { rounds, warmUps: 1 }), {
    cpuUs: 'CPU µs',
    rate: 'per second',
  });
}

/** The check `bench-clients` builds the libraries' own loads, and prints its table itself. */
export async function measureLibraries(): Promise<Report> {
  const check = spawn('npm', ['run', 'check', '--', 'bench-clients'], {
    cwd: ROOT,
    stdio: ['ignore', process.stderr, 'inherit'],
  });
  const [status] = await once(check, 'exit');
  const text = `libraries: bench-clients has ${status === 0 ? 'printed its table above' : 'FAILED'}\n`;
  return { text, json: {}, isPassed: status === 0 };
}

/** Each runs in the folder of the files. A tool that reads one gets an empty node, and must fill it. */
// biome-ignore format: a table
const TOOLS = [
  ['export keys.jsonl', 'source'], ['import keys.jsonl', 'target'],
  ['export keys.rdb', 'source'], ['import keys.rdb', 'target'],
  ['backup create keys.apexkv', 'source'], ['restore keys.apexkv', 'target'],
] as const;

/** Returns the seconds that each tool takes, its CPU seconds, and those of the node. */
async function timeTools(tree: string, keys: number): Promise<number[][]> {
  await using cleanup = new AsyncDisposableStack();
  const folder = scratchFolder(cleanup);
  const node = nodes('node', { tree, flags: SERVE_FLAGS });
  const source = cleanup.use(await start({ ...node, fill: nativeFill({ ...STANDARD, keys }) }));
  const figures: number[][] = [];
  for (const [line, role] of TOOLS) {
    await using target = role === 'target' ? await start(node) : null;
    const server = target ?? source;
    const clocks = () => [
      performance.now() / 1000,
      ticksOf(process.pid).children / 100,
      cpuMicrosOf(server.pids[0]!) / 1e6,
    ];
    const before = clocks();
    const args = [...line.split(' '), '--nodes', addressText(addressOf(server))];
    await outputOf(join(resolve(tree), 'bin/kv'), args, folder);
    figures.push(clocks().map((now, at) => now - before[at]!));
    const found = Number(await callAt(server, 'DBSIZE'));
    if (found !== keys) throw new Error(`after kv ${line}, the node has ${found} of ${keys} keys`);
  }
  return figures;
}

export async function measureTools(flags: {
  against: readonly string[];
  keys: number;
  rounds: number;
}): Promise<Report> {
  const trees = [ROOT, ...flags.against];
  const runs = await inTurns(trees, flags, (tree) => timeTools(tree, flags.keys));
  const rows = TOOLS.flatMap(([line], tool) =>
    trees.map((tree, at) => {
      const [seconds, toolCpu, nodeCpu] = times(3, (n) =>
        rounded(median(runs[at]!.map((run) => run[tool]![n]!)), 2),
      );
      return { tool: `kv ${line}`, tree: at === 0 ? 'this tree' : tree, seconds, toolCpu, nodeCpu };
    }),
  );
  const head = [`${flags.keys} keys`, '', 'seconds', "the tool's CPU", "the node's CPU"];
  const text = tableOf([head, ...rows.map((row) => Object.values(row).map(String))]);
  return { text, json: { rows }, isPassed: true };
}
