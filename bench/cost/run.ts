/**
 * `npm run bench -- cost`: the function calls and the allocated bytes of one request.
 *
 * This starts child.ts, which sends loads.ts to the nodes of world.ts, and counts with counters.ts.
 */
import { execFile } from 'node:child_process';
import { existsSync, statfsSync } from 'node:fs';
import { mkdtemp, realpath, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type { Counts } from './counters.ts';

export interface CostPlan {
  /** The source tree to measure. */
  readonly tree: string;
  readonly nodes: number;
  readonly loads: readonly string[];
}

export interface ChildPlan extends CostPlan {
  /** For the nodes' data. */
  readonly folder: string;
}

/** Of one request, on all nodes together. */
export interface Cost {
  readonly load: string;
  readonly nodes: number;
  readonly calls: Counts;
  readonly bytes: Counts;
}

export const labelOf = ({ load, nodes }: Cost): string =>
  `${load}, ${nodes} ${nodes === 1 ? 'node' : 'nodes'}`;

export const totalOf = (counts: Counts): number =>
  Object.values(counts).reduce((sum, count) => sum + count, 0);

const CHILD = fileURLToPath(new URL('./child.ts', import.meta.url));
const V8_FLAGS = [
  // What V8 optimizes, and when, must not depend on other threads or on garbage collections.
  '--predictable',
  '--no-flush-bytecode',
  '--no-allocation-site-pretenuring',
  '--sampling-heap-profiler-suppress-randomness',
  '--min-semi-space-size=16',
  // It reaches the code of a warm node after fewer requests.
  '--invocation-count-for-maglev=40',
  '--invocation-count-for-turbofan=200',
  '--minimum-invocations-after-ic-update=50',
];
/** With code from a cache V8 optimizes otherwise, so the bytes would depend on earlier runs. */
const env = { ...process.env, NODE_DISABLE_COMPILE_CACHE: '1' };
const OUTPUT_BYTES_MAX = 2 ** 26;
/** In CI it runs at a low priority, and may wait long for a core. */
const HUNG_AFTER_MS = 1_200_000;
const MEMORY_FILES = '/dev/shm';
const ROOM_BYTES = 2 ** 31;

/** The counts are the same on a real disk, but its syncs take time. */
function dataRoot(): string {
  if (!existsSync(MEMORY_FILES)) return tmpdir();
  const { bavail, frsize } = statfsSync(MEMORY_FILES);
  return bavail * frsize >= ROOM_BYTES ? MEMORY_FILES : tmpdir();
}

/** `nodeFlags` are further flags for Node. */
export async function countCosts(
  plan: CostPlan,
  nodeFlags: readonly string[] = [],
): Promise<Cost[]> {
  const folder = await mkdtemp(join(dataRoot(), 'apex-kv-cost-'));
  try {
    const childPlan: ChildPlan = { ...plan, tree: await realpath(plan.tree), folder };
    const args = [...V8_FLAGS, ...nodeFlags, CHILD, JSON.stringify(childPlan)];
    const options = { env, maxBuffer: OUTPUT_BYTES_MAX, timeout: HUNG_AFTER_MS };
    const { stdout } = await promisify(execFile)(process.execPath, args, options);
    return JSON.parse(stdout);
  } finally {
    await rm(folder, { recursive: true });
  }
}
