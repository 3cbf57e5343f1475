/**
 * `npm run bench -- groups`: the CPU of a write on the busiest node, at one fixed rate.
 *
 * Each case has a cluster of its own. In each round they take the same load in turns, in rotating
 * order. The connections are spread evenly over a cluster's nodes, which forward to the leaders.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fillSharesOf, type Plan, sharesOf } from '../src/cli/bench/plan.ts';
import type { Addon } from '../src/runtime/native/addon.ts';
import {
  NO_NATIVE_LOAD,
  nativeLoad,
  planFor,
  runOrThrow,
  type Shape,
} from './compare/contestant.ts';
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
}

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
      const filling = { ...loadOf(servers, plan), rate: null };
      await runOrThrow(addon, filling, fillSharesOf(filling));
    }
    const rows = cases.map((one): GroupsRow => ({ ...one, cpuUs: [] }));
    // One more round comes first and does not count: it warms the compiler up.
    for (let round = 0; round <= plan.rounds; round++) {
      for (let turn = 0; turn < cases.length; turn++) {
        const at = (round + turn) % cases.length;
        const cpuUs = await measure(addon, clusters[at]!, plan);
        if (round > 0) rows[at]!.cpuUs.push(cpuUs);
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

async function measure(addon: Addon, servers: Servers, plan: GroupsPlan): Promise<number[]> {
  const load = loadOf(servers, plan);
  const before = servers.cpuSecondsByNode();
  await runOrThrow(addon, load, sharesOf(load));
  const after = servers.cpuSecondsByNode();
  return after.map((seconds, at) => ((seconds - before[at]!) * 1e6) / load.operations);
}
