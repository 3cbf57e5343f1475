/** The load generators: the native helper's threads, `kv bench`, and valkey-benchmark. */
import { type OnProgress, runNativeShares } from '../../src/cli/bench/native-run.ts';
import { fillSharesOf, type Mix, type Plan, sharesOf } from '../../src/cli/bench/plan.ts';
import type { Finding } from '../../src/cli/bench/run.ts';
import { addressText } from '../../src/client/address.ts';
import type { Addon } from '../../src/runtime/native/addon.ts';
import { loadAddon, loadAddonWithTls } from '../../src/runtime/native/load.ts';
import { CannotRun } from './benchmark.ts';
import { addressOf, type Server } from './contestant.ts';
import { KV } from './nodes.ts';
import { flagsOf, lastJsonOf, outputOf } from './processes.ts';
import type { Load, Sent } from './rows.ts';

export type Shape = Pick<Plan, 'connections' | 'pipeline' | 'keys' | 'valueBytes'>;

/** The standard load of docs/reference/performance.md. */
export const STANDARD: Shape = { connections: 8, pipeline: 64, keys: 100_000, valueBytes: 100 };

export const GETS: Mix = { get: 1, put: 0, del: 0 };
export const PUTS: Mix = { get: 0, put: 1, del: 0 };

/** By default, our nodes get it in the native protocol, and other servers in RESP. */
export type NativePlan = Shape & Pick<Plan, 'mix' | 'operations'> & Partial<Plan>;

/** A JavaScript client cannot replace the helper's threads: it would be the bottleneck. */
export function nativeHelper(hasTls = false): Addon {
  const { addon, reason } = hasTls ? loadAddonWithTls() : loadAddon();
  if (addon !== null) return addon;
  throw new CannotRun(`the native helper generates the load, but it cannot be used: ${reason}`);
}

export interface NativeOptions {
  /** Writes every key once, whatever the plan's number of requests. */
  readonly isFill?: boolean;
  /** Failed requests are counted, and do not reject the run. */
  readonly mayFail?: boolean;
  readonly onProgress?: OnProgress;
}

export async function runNative(
  server: Server,
  given: NativePlan,
  { isFill, mayFail, onProgress }: NativeOptions = {},
): Promise<Finding> {
  const plan: Plan = {
    addresses: [addressOf(server)],
    access: server.access,
    wire: server.kind === 'nodes' ? 'client' : 'resp',
    distribution: 'uniform',
    isStale: false,
    rate: null,
    timeoutMs: 30_000,
    threads: { native: 1, node: 1 },
    ...given,
  };
  const shares = isFill ? fillSharesOf(plan) : sharesOf(plan);
  const addon = nativeHelper(server.access.tls !== null);
  const finding = await runNativeShares(addon, plan, shares, onProgress);
  if (typeof finding === 'string') throw new Error(finding);
  const { errors } = finding.tally.total();
  const [reason] = finding.tally.reasons.keys();
  if (errors > 0 && !mayFail) throw new Error(`${errors} requests failed: ${reason}`);
  return finding;
}

export async function sendNative(server: Server, plan: NativePlan) {
  const { tally, seconds, clientCpuSeconds } = await runNative(server, plan);
  const { latency } = tally.total();
  const [p50us, p99us] = [latency.quantile(0.5), latency.quantile(0.99)];
  const requests = latency.total;
  return { requests, rate: Math.round(requests / seconds), p50us, p99us, clientCpuSeconds };
}

export const nativeLoad =
  (plan: NativePlan): Load =>
  (server) => ({ send: () => sendNative(server, plan) });

/** Writes every key of the shape. */
export const nativeFill = (shape: Shape) => (server: Server) =>
  runNative(server, { ...shape, mix: PUTS, operations: shape.keys }, { isFill: true });

type KvShape = Shape & { readonly ops: number };

/** The flags of `kv bench` for each kind of request. */
export const KV_MIXES = {
  PUT: ['--mix', 'put=1'],
  'GET linearizable': ['--mix', 'get=1', '--read', 'linearizable'],
  'GET stale': ['--mix', 'get=1', '--read', 'stale'],
} as const;

/** `kv bench` also works without the native helper. */
export async function sendKv(server: Server, shape: KvShape, flags: readonly string[]) {
  const { connections: threads, pipeline, ops, keys, valueBytes } = shape;
  const numbers = flagsOf('--', { threads, pipeline, ops, keys, 'value-bytes': valueBytes });
  // A later run reads what an earlier one has written.
  const kept = ['--keep-keys', 'key:', '--force'];
  const args = ['bench', addressText(addressOf(server)), ...numbers, ...kept, ...flags, '--json'];
  const { opsPerSecond, p50us, p99us } = await lastJsonOf(KV, args);
  return { requests: ops, rate: opsPerSecond, p50us, p99us };
}

export const kvLoad =
  (shape: KvShape, flags: readonly string[]): Load =>
  (server) => ({ send: () => sendKv(server, shape, flags) });

export const kvFill = (shape: KvShape) => (server: Server) =>
  sendKv(server, { ...shape, ops: 1 }, ['--fill', ...KV_MIXES.PUT]);

/** valkey-benchmark replaces it by a number of twelve digits. */
export const NUMBER = '__rand_int__';
export const NUMBERS = 100_000;

export interface Burst extends Pick<Shape, 'connections' | 'pipeline'> {
  /** valkey-benchmark or redis-benchmark. */
  readonly program: string;
  /** A command, or the flags that choose one of the program's own tests. */
  readonly words: readonly string[];
  readonly requests: number;
  /** `NUMBER` is one of so many. Default: `NUMBERS`. */
  readonly numbers?: number;
  /** `NUMBER` takes them in order. Only valkey-benchmark can do that. */
  readonly inOrder?: boolean;
}

/** The load generator that lies beside a server's program. */
export const benchmarkOf = (server: string): string => server.replace(/-server$/, '-benchmark');

/** The program fails at the first error reply. */
export async function sendBurst(server: Pick<Server, 'ports'>, burst: Burst) {
  const { program, words, connections: c, pipeline: P, requests, numbers: r = NUMBERS } = burst;
  const { host: h, port: p } = addressOf(server);
  const flags = flagsOf('-', { h, p, c, P, n: requests, r });
  if (burst.inOrder) flags.push('--sequential');
  const line = await outputOf(program, [...flags, '--csv', ...words]);
  // The command comes first, and may contain the separator. Six latencies follow the rate.
  return { requests, rate: Number(line.split('","').at(-7)) } satisfies Sent;
}
