/**
 * `node test/system/memory/main.ts`: measures the peak resident memory of three nodes, and compares
 * it with the rule in src/runtime/memory/rule.ts.
 *
 *   --quota-mib N    default: 256
 *   --value-bytes N  default: 4000
 *
 * It fills the quota and overwrites it at full speed. Then it pauses a follower until the leader
 * has dropped the entries that it needs. The follower loads a snapshot beside its own full state,
 * while the writes go on. Exits with 0 if every node stayed within the rule, otherwise with 1.
 */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { KEY_OVERHEAD_BYTES } from '../../../src/core/types.ts';
import { NODE_DEFAULTS } from '../../../src/node/config.ts';
import { neededMemoryBytes } from '../../../src/runtime/memory/rule.ts';
import { Cluster, until } from '../harness/cluster.ts';
import { LAUNCHER } from '../harness/node-process.ts';
import { run } from '../harness/run.ts';
import { demand } from '../harness/verdict.ts';

const MIB = 2 ** 20;
/** No key of `kv bench` is longer. */
const KEY_BYTES = 24;
const CATCH_UP_WITHIN_MS = 300_000;

const { values } = parseArgs({
  options: {
    'quota-mib': { type: 'string', default: '256' },
    'value-bytes': { type: 'string', default: '4000' },
  },
});
const quotaBytes = Number(values['quota-mib']) * MIB;
const valueBytes = Number(values['value-bytes']);
const keys = Math.floor((0.99 * quotaBytes) / (KEY_BYTES + valueBytes + KEY_OVERHEAD_BYTES));
const logBytes = Math.max(NODE_DEFAULTS.logDiskBytesMax, quotaBytes);
const ruleBytes = neededMemoryBytes(quotaBytes);

const inMib = (bytes: number): number => Math.ceil(bytes / MIB);

function peakBytes(cluster: Cluster, id: number): number {
  const status = readFileSync(`/proc/${cluster.member(id).process!.pid}/status`, 'utf8');
  return Number(/^VmHWM:\s+(\d+) kB$/m.exec(status)![1]) * 1024;
}

/** Writes about `bytes` through `id`, with at most 16 MiB in flight. */
async function overwrite(cluster: Cluster, id: number, bytes: number, ...flags: string[]) {
  const { host, port } = cluster.address(id);
  const pipeline = Math.max(1, Math.min(64, Math.floor((2 * MIB) / valueBytes)));
  const ops = Math.ceil(bytes / (KEY_BYTES + valueBytes));
  const load = Object.entries({ keys, 'value-bytes': valueBytes, pipeline, ops, mix: 'put=100' });
  const args = load.flatMap(([flag, value]) => [`--${flag}`, `${value}`]);
  const ran = await run(LAUNCHER, ['bench', `${host}:${port}`, '--json', ...args, ...flags]);
  const last = ran.out.trimEnd().split('\n').at(-1)!;
  demand(last.startsWith('{'), `kv bench failed: ${ran.complaints}`);
  const { errors, p50us, maxus } = JSON.parse(last);
  console.log(`  ${ops} writes, ${errors} errors; p50 ${p50us} µs, longest ${maxus} µs`);
}

async function catchUp(cluster: Cluster, leader: number, follower: number): Promise<void> {
  cluster.signal(follower, 'SIGSTOP');
  await overwrite(cluster, leader, 0.75 * logBytes);
  cluster.signal(follower, 'SIGCONT');
  await overwrite(cluster, leader, 0.75 * logBytes);
  await until('the follower catches up', CATCH_UP_WITHIN_MS, async () => {
    const [ours, theirs] = await cluster.healthOf([follower, leader]);
    const appliedIndex = ours?.groups[0]?.appliedIndex;
    return appliedIndex !== undefined && appliedIndex === theirs?.groups[0]?.appliedIndex;
  });
}

/** Returns whether all nodes are within the rule. */
function report(cluster: Cluster, phase: string, ids: readonly number[]): boolean {
  const peaks = ids.map((id) => peakBytes(cluster, id));
  console.log(`${phase}: ${peaks.map(inMib).join(', ')} MiB`);
  return Math.max(...peaks) <= ruleBytes;
}

const folder = mkdtempSync(join(tmpdir(), 'apex-memory-'));
const quota = `${inMib(quotaBytes)}MiB`;
const argsOf = (flags: readonly string[]) => ['serve', ...flags, '--quota', quota];
const cluster = await Cluster.boot({ name: 'memory', folder, argsOf }, false);
try {
  const leader = await cluster.untilLeader();
  const ids = [leader, ...cluster.others(leader)];
  console.log(`A quota of ${quota} may need ${inMib(ruleBytes)} MiB. The leader comes first.`);
  await overwrite(cluster, leader, 0.5 * logBytes, '--fill');
  report(cluster, 'overwrites', ids);
  await catchUp(cluster, leader, ids[2]!);
  const isWithin = report(cluster, 'the last node catches up', ids);
  console.log(isWithin ? 'within the rule' : 'above the rule');
  process.exitCode = isWithin ? 0 : 1;
} finally {
  await cluster.close();
  rmSync(folder, { recursive: true });
}
