/**
 * `npm run bench -- groups`: the CPU of a write on the busiest node, at one fixed rate.
 *
 * Each case has a cluster of its own. In each round they take the same load in turns, in rotating
 * order. The connections are spread evenly over a cluster's nodes, which forward to the leaders.
 */

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runNativeShares } from '../src/cli/bench/native-run.ts';
import { type Plan, sharesOf } from '../src/cli/bench/plan.ts';
import type { Addon } from '../src/runtime/native/addon.ts';
import { NO_NATIVE_LOAD, nativeLoad, planFor, type Shape } from './compare/contestant.ts';
import { HOST } from './ports.ts';
import { Servers } from './servers.ts';

export interface GroupsPlan extends Shape {
  /** Writes per second. */
  readonly rate: number;
  readonly seconds: number;
  readonly rounds: number;
}

export interface GroupsCase {
  readonly name: string;
  readonly nodes: number;
  readonly groups: number;
  /** Another checkout. Null: this one. */
  readonly tree: string | null;
}

export interface GroupsRow extends GroupsCase {
  /** Microseconds of CPU per write, by round and then by node. */
  readonly cpuUs: number[][];
  /** By round: the writes that failed. They do not count as writes. */
  readonly failed: number[];
}

/** They write the keys, and give the compiler its time. */
const WARM_UP_ROUNDS = 2;

/** Small enough that no node warns of its memory. */
const QUOTA = '64MiB';

/** Returns an error message if the native helper is missing. */
export async function runGroups(
  cases: readonly GroupsCase[],
  plan: GroupsPlan,
): Promise<GroupsRow[] | string> {
  const addon = nativeLoad();
  if (addon === null) return NO_NATIVE_LOAD;
  const folder = await mkdtemp(join(tmpdir(), 'apex-kv-bench-'));
  const clusters: Servers[] = [];
  try {
    for (const [at, one] of cases.entries()) {
      const servers = await start(one, join(folder, `${at}`));
      clusters.push(servers);
      if (one.groups > 1) await servers.untilBalanced();
    }
    const rows = cases.map((one): GroupsRow => ({ ...one, cpuUs: [], failed: [] }));
    for (let round = -WARM_UP_ROUNDS; round < plan.rounds; round++) {
      for (let turn = 0; turn < cases.length; turn++) {
        const at = (round + WARM_UP_ROUNDS + turn) % cases.length;
        const { cpuUs, failed } = await measure(addon, clusters[at]!, plan);
        if (round < 0) continue;
        rows[at]!.cpuUs.push(cpuUs);
        rows[at]!.failed.push(failed);
      }
    }
    return rows;
  } finally {
    await Promise.all(clusters.map((servers) => servers.stop()));
    await rm(folder, { recursive: true });
  }
}

function start({ nodes, groups, tree }: GroupsCase, walDirectory: string): Promise<Servers> {
  const serveFlags = ['--quota', QUOTA, ...(groups > 1 ? ['--groups', `${groups}`] : [])];
  const program = tree === null ? {} : { program: [join(tree, 'build/kv')] as const };
  return Servers.start({ nodes, walDirectory, nodeFlags: [], serveFlags, ...program });
}

function loadOf({ ports }: Servers, plan: GroupsPlan): Plan {
  const what = { mix: { get: 0, put: 1, del: 0 }, operations: plan.rate * plan.seconds };
  return {
    ...planFor({ port: ports[0]!, wire: 'client' }, plan, what),
    addresses: ports.map((port) => ({ host: HOST, port })),
    rate: plan.rate,
  };
}

async function measure(addon: Addon, servers: Servers, plan: GroupsPlan) {
  const load = loadOf(servers, plan);
  const before = servers.cpuSecondsByNode();
  const finding = await runNativeShares(addon, load, sharesOf(load));
  if (typeof finding === 'string') throw new Error(finding);
  const after = servers.cpuSecondsByNode();
  const failed = finding.tally.total().errors;
  const writes = load.operations - failed;
  return { cpuUs: after.map((seconds, at) => ((seconds - before[at]!) * 1e6) / writes), failed };
}
