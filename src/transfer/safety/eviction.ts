/** A cluster evicts nothing while a tool fills it. This tells whether it will once it is open. */
import { dataGroupCount } from '../../core/router/ring.ts';
import { QUOTA_BYTES_MAX } from '../../core/settings.ts';
import { ceilingUnder } from '../../core/store/cache/eviction.ts';
import { type Progress, sizeText } from '../../terminal/progress.ts';
import type { Fence } from '../follow/fence.ts';
import { infoIn } from '../redis/survey.ts';
import { adviceAt } from '../switch-over/advice.ts';

const MIB = 1024 * 1024;
/** The advised limit leaves room for the first writes. */
const HEADROOM = 1.25;

export interface Memory {
  /** The number of groups, which includes the catalog's group if there are several. */
  readonly groups: number;
  readonly policy: string | undefined;
  /** Bytes: the limit of all groups or 0, the quota of one group, and what the fullest group holds. */
  readonly maxmemory: number;
  readonly quota: number;
  readonly fullest: number;
}

/** The size at which a group begins to evict. */
const limitOf = ({ groups, maxmemory, quota }: Memory): number =>
  Math.min(Math.ceil(maxmemory / dataGroupCount(groups)) || quota, ceilingUnder(quota));

/**
 * Whether the source evicts too, and the target has as much room for the same keys. A cache is usually
 * at its limit, so its standby is there as well, or above it by its own records.
 */
function evictsAlike(source: Memory, target: Memory): boolean {
  const [from, to] = [dataGroupCount(source.groups), dataGroupCount(target.groups)];
  if ((source.policy ?? 'noeviction') === 'noeviction' || (to !== from && to !== 1)) return false;
  // Each group's share is rounded up by less than a byte.
  return limitOf(target) * to > (limitOf(source) - 1) * from;
}

/** Returns a warning with advice, or null if the keys fit or the cluster does not evict. */
export function evictionOf(name: string, memory: Memory): string | null {
  const { policy = 'noeviction', maxmemory, quota, fullest } = memory;
  if (policy === 'noeviction') return null;
  const groups = dataGroupCount(memory.groups);
  const limit = limitOf(memory);
  if (fullest <= limit) return null;
  const wanted = Math.ceil(Math.min(HEADROOM * fullest, QUOTA_BYTES_MAX) / MIB);
  const commands = [
    ...(wanted * MIB > quota ? [`\`kv config set quota ${wanted}MiB\``] : []),
    ...(maxmemory > 0 ? [`\`kv config set maxmemory ${wanted * groups}MiB\``] : []),
  ];
  const what = groups === 1 ? 'its keys count' : 'its fullest group counts';
  const cause = `${what} ${sizeText(fullest)}, and maxmemory and the quota allow ${sizeText(limit)}`;
  return `${name} evicts keys as soon as it is open: ${cause}. Run ${commands.join(' and ')} there`;
}

/** `source` is the cluster that the target follows, if it follows one. */
export async function evictionAt(
  target: Fence,
  source: Fence | null = null,
): Promise<string | null> {
  const memory = await memoryOf(target);
  const warning = evictionOf(target.name, memory);
  const eviction = warning && adviceAt(target, warning);
  if (eviction === null || source === null) return eviction;
  return evictsAlike(await memoryOf(source), memory) ? null : eviction;
}

async function memoryOf(cluster: Fence): Promise<Memory> {
  const info = infoIn(await cluster.info());
  const groups = cluster.groups.length;
  const share = (field: string): number => Number(info.get(field)) / dataGroupCount(groups);
  // A released node tells only the sum of its groups.
  const fullest = Number(info.get('apex_largest_group') ?? share('used_memory'));
  const [policy, maxmemory] = [info.get('maxmemory_policy'), Number(info.get('maxmemory'))];
  return { groups, policy, maxmemory, quota: share('apex_quota'), fullest };
}

/** Only prints the warning, for a step that opens the cluster in an emergency and must not stop. */
export async function noteEviction(target: Fence, progress: Progress): Promise<void> {
  const eviction = await evictionAt(target).catch(
    ({ message }) => `could not check whether ${target.name} evicts keys: ${message}`,
  );
  if (eviction !== null) progress.say(`note: ${eviction}`);
}
