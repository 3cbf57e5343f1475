/** A system under comparison, and the native load that all of them except etcd get. */

import { type OnProgress, runNativeShares } from '../../src/cli/bench/native-run.ts';
import {
  fillSharesOf,
  type Mix,
  type Plan,
  type Share,
  sharesOf,
  type Wire,
} from '../../src/cli/bench/plan.ts';
import type { Finding } from '../../src/cli/bench/run.ts';
import type { Addon } from '../../src/runtime/native/addon.ts';
import { loadAddon } from '../../src/runtime/native/load.ts';
import { HOST } from '../ports.ts';

export type Operation = 'get' | 'put';

export interface Shape {
  readonly connections: number;
  readonly pipeline: number;
  readonly keys: number;
  readonly valueBytes: number;
}

export interface Sample {
  readonly opsPerSecond: number;
  readonly p50us: number;
  readonly p99us: number;
  readonly clientCpuSeconds: number;
  readonly operations: number;
}

export interface Contestant {
  readonly name: string;
  /** CPU ticks that its servers have taken. */
  cpuTicks(): number;
  /** Writes every key. */
  fill(shape: Shape): Promise<void>;
  run(operation: Operation, shape: Shape, operations: number): Promise<Sample>;
  stop(): Promise<void>;
}

/** A contestant that takes the native load, and whose files and processes can be watched. */
export interface LocalContestant extends Contestant {
  readonly folder: string;
  readonly pids: readonly number[];
  target(): Promise<Target>;
}

export const NO_NATIVE_LOAD = 'the native helper generates the load, but it is not built';

/** Null without the addon. A JavaScript client cannot replace it: it would be the bottleneck. */
export const nativeLoad = (): Addon | null => loadAddon().addon;

export interface Target {
  readonly port: number;
  readonly wire: Wire;
}

export async function fillBy(addon: Addon, target: Target, shape: Shape): Promise<void> {
  const plan = planFor(target, shape, { mix: only('put'), operations: shape.keys });
  await runOrThrow(addon, plan, fillSharesOf(plan));
}

export async function loadBy(
  addon: Addon,
  target: Target,
  shape: Shape,
  what: { readonly operation: Operation; readonly operations: number },
): Promise<Sample> {
  const plan = planFor(target, shape, { mix: only(what.operation), operations: what.operations });
  const finding = await runOrThrow(addon, plan, sharesOf(plan));
  const { latency } = finding.tally.total();
  return {
    opsPerSecond: Math.round(latency.total / finding.seconds),
    p50us: latency.quantile(0.5),
    p99us: latency.quantile(0.99),
    clientCpuSeconds: finding.clientCpuSeconds,
    operations: latency.total,
  };
}

/** Rejects if any request fails. */
export async function runOrThrow(
  addon: Addon,
  plan: Plan,
  shares: readonly Share[],
  onProgress?: OnProgress,
): Promise<Finding> {
  const finding = await runNativeShares(addon, plan, shares, onProgress);
  if (typeof finding === 'string') throw new Error(finding);
  const { errors } = finding.tally.total();
  const [reason] = finding.tally.reasons.keys();
  if (errors > 0) throw new Error(`${errors} requests failed: ${reason}`);
  return finding;
}

const only = (operation: Operation): Mix => ({ get: 0, put: 0, del: 0, [operation]: 1 });

export function planFor(
  { port, wire }: Target,
  { connections, pipeline, keys, valueBytes }: Shape,
  { mix, operations }: { readonly mix: Mix; readonly operations: number },
): Plan {
  const address = { host: HOST, port };
  const load = { connections, pipeline, keys, valueBytes, operations, mix };
  return {
    ...load,
    addresses: [address],
    distribution: 'uniform',
    isStale: false,
    rate: null,
    timeoutMs: 30_000,
    wire,
    threads: { native: 1, node: 1 },
  };
}
