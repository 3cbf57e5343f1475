/** The requests that programs really send, against Valkey with `appendfsync always`. */
import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { MAIN as KV_MAIN } from '../test/system/harness/node-process.ts';
import { NO_NATIVE_LOAD, nativeLoad } from './compare/contestant.ts';
import { cpuTicksOf, TICKS_PER_SECOND } from './compare/processes.ts';
import { redisMissing, startRedis, untilReplicating } from './compare/redis.ts';
import {
  type Burst,
  type Compared,
  inTurns,
  type Measured,
  RANDOM_MAX,
  sendBurst,
} from './compare/redis-benchmark.ts';
import { machineAt, machineLine } from './machine.ts';
import { HOST } from './ports.ts';
import { Servers } from './servers.ts';
import { tableOf } from './table.ts';

export const SETUPS = ['one', 'three', 'follower'] as const;
type Setup = (typeof SETUPS)[number];

export interface ValkeyPlan {
  readonly server: string;
  readonly rounds: number;
  /** The length of a run. */
  readonly seconds: number;
  readonly setups: readonly Setup[];
  /** Names of loads. Null: all. */
  readonly only: readonly string[] | null;
}

interface Load extends Omit<Burst, 'requests'> {
  readonly name: string;
  readonly targets: Partial<Record<Setup, number>>;
}

export interface ValkeyRow extends Compared {
  readonly load: string;
  readonly setup: Setup;
  readonly target: number | null;
}

const KEY = 'key:__rand_int__';
const GET = ['GET', KEY];
const SET = ['SET', KEY, 'xxx'];
const HTTP_PORT_OFFSET = 2000;

function loadOf(name: string, words: string[], one: number, three: number): Load {
  const [connections, pipeline] = name.split('-')[1]!.split('x').map(Number) as [number, number];
  return { name, words, connections, pipeline, targets: { one, three } };
}

const LOADS: readonly Load[] = [
  loadOf('get-1x1', GET, 0.8, 0.7),
  loadOf('get-50x1', GET, 1, 0.95),
  loadOf('get-50x16', GET, 1.1, 1),
  loadOf('mget-50x16', ['MGET', ...Array(10).fill(KEY)], 1, 0.9),
  loadOf('set-1x1', SET, 0.9, 0.7),
  loadOf('set-50x1', SET, 1, 1),
  loadOf('set-50x16', SET, 1.5, 1.3),
  loadOf('setex-50x16', [...SET, 'EX', '3600'], 1.2, 1.1),
];

export const LOAD_NAMES = LOADS.map(({ name }) => name);

/** Where the load goes, and the processes behind it. That port's process comes first. */
interface Side {
  readonly port: number;
  readonly pids: readonly number[];
}

/** Each run lasts about `seconds`, by the rate of the run before it. */
function runsOf({ server, seconds }: ValkeyPlan, { port, pids }: Side, load: Load) {
  let rate = 500 * load.connections * load.pipeline ** 0.5;
  return async (): Promise<Measured> => {
    const requests = Math.ceil(rate * seconds);
    const before = pids.map((pid) => cpuTicksOf(pid, true));
    rate = await sendBurst(server, port, { ...load, requests });
    const ticks = pids.map((pid, at) => cpuTicksOf(pid, true) - before[at]!);
    return { rate, micros: ticks.map((it) => (it * 1e6) / TICKS_PER_SECOND / requests) };
  };
}

async function sideOf(servers: Servers, setup: Setup): Promise<Side> {
  const ports = (await servers.addresses()).map((address) => Number(address.split(':').at(-1)));
  if (setup === 'follower') ports.reverse();
  return { port: ports[0]!, pids: ports.map((port) => servers.pids[servers.ports.indexOf(port)]!) };
}

async function turnOnReadLeases({ ports }: Servers): Promise<void> {
  const http = ports.map((port) => `${HOST}:${port + HTTP_PORT_OFFSET}`).join(',');
  const words = ['config', 'set', 'read-leases', 'on', '--http', http];
  await promisify(execFile)(process.execPath, [KV_MAIN, ...words]);
}

async function* compareSize(
  plan: ValkeyPlan,
  setups: readonly Setup[],
  folder: string,
): AsyncGenerator<ValkeyRow> {
  await using cleanup = new AsyncDisposableStack();
  const nodes = setups[0] === 'one' ? 1 : 3;
  const options = { nodes, walDirectory: join(folder, `nodes-${nodes}`), nodeFlags: [] };
  const servers = cleanup.adopt(await Servers.start(options), (it) => it.stop());
  if (nodes > 1) await turnOnReadLeases(servers);
  const theirs = { port: 0, pids: [] as number[] };
  for (let at = 0; at < nodes; at++) {
    const directory = join(folder, `valkey-${nodes}-${at}`);
    const started = await startRedis(nativeLoad()!, directory, plan.server, theirs.port || null);
    theirs.pids.push(...cleanup.adopt(started, (it) => it.stop()).pids);
    theirs.port ||= (await started.target()).port;
  }
  await untilReplicating(theirs.port, nodes - 1);
  const fill = { words: SET, connections: 50, pipeline: 16, requests: 4 * RANDOM_MAX };
  for (const { port } of [await sideOf(servers, 'one'), theirs]) {
    await sendBurst(plan.server, port, fill);
  }
  for (const load of LOADS.filter(({ name }) => plan.only?.includes(name) !== false)) {
    for (const setup of setups) {
      const ours = runsOf(plan, await sideOf(servers, setup), load);
      const other = runsOf(plan, theirs, load);
      // The first run is short. It only finds the rate.
      for (const run of [ours, other]) await run();
      const compared = await inTurns(plan.rounds, ours, other);
      yield { ...compared, load: load.name, setup, target: load.targets[setup] ?? null };
    }
  }
}

export const isMissed = ({ ratio, target }: ValkeyRow): boolean => ratio < (target ?? 0);

function cellsOf(row: ValkeyRow): string[] {
  const { load, setup, ours, theirs, ratio, target } = row;
  const rates = [ours, theirs].map(({ rate }) => rate.toFixed(0));
  const cpu = [ours, theirs].map(({ micros }) => micros.map((it) => it.toFixed(1)).join(' + '));
  const verdict = target === null ? '' : `${target}${isMissed(row) ? ' MISSED' : ''}`;
  return [load, setup, ...rates, ratio.toFixed(2), verdict, ...cpu];
}

export function valkeyTable(rows: readonly ValkeyRow[]): string {
  const head = ['', '', 'per second', 'Valkey', 'ratio', 'target', 'CPU µs by process', 'Valkey'];
  return `${machineLine(machineAt(tmpdir()))}\n${tableOf([head, ...rows.map(cellsOf)])}`;
}

/** Returns the rows, or why it cannot run. */
export async function runValkey(
  plan: ValkeyPlan,
  say: (line: string) => void,
): Promise<ValkeyRow[] | string> {
  const missing = nativeLoad() === null ? NO_NATIVE_LOAD : redisMissing(plan.server);
  if (missing !== null) return missing;
  const folder = await mkdtemp(join(tmpdir(), 'apex-kv-bench-'));
  const rows: ValkeyRow[] = [];
  try {
    for (const isSingle of [true, false]) {
      const setups = plan.setups.filter((setup) => (setup === 'one') === isSingle);
      if (setups.length === 0) continue;
      for await (const row of compareSize(plan, setups, folder)) {
        rows.push(row);
        say(`measured ${cellsOf(row).join('  ')}`);
      }
    }
  } finally {
    await rm(folder, { recursive: true });
  }
  return rows;
}
