/** A cluster evicts nothing while a tool fills it. This tells whether it will once it is open. */
import { dataGroupCount } from '../../core/router/ring.ts';
import { ceilingUnder } from '../../core/store/cache/eviction.ts';
import { type Progress, sizeText } from '../../terminal/progress.ts';
import type { Fence } from '../follow/fence.ts';
import { infoIn } from '../redis/survey.ts';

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

/** Returns a warning with advice, or null if the keys fit or the cluster does not evict. */
export function evictionOf(name: string, memory: Memory): string | null {
  const { policy = 'noeviction', maxmemory, quota, fullest } = memory;
  if (policy === 'noeviction') return null;
  const groups = dataGroupCount(memory.groups);
  const limit = Math.min(Math.ceil(maxmemory / groups) || quota, ceilingUnder(quota));
  if (fullest <= limit) return null;
  const wanted = Math.ceil((HEADROOM * fullest) / MIB);
  const changes = [
    ...(wanted * MIB > quota ? [`quota ${wanted}MiB`] : []),
    ...(maxmemory > 0 ? [`maxmemory ${wanted * groups}MiB`] : []),
  ];
  const what = groups === 1 ? 'its keys count' : 'its fullest group counts';
  const cause = `${what} ${sizeText(fullest)}, and maxmemory and the quota allow ${sizeText(limit)}`;
  const commands = changes.map((change) => `\`kv config set ${change}\``).join(' and ');
  return `${name} evicts keys as soon as it is open: ${cause}. Run ${commands} there`;
}

export async function evictionAt(target: Fence): Promise<string | null> {
  const info = infoIn(await target.info());
  const groups = target.groups.length;
  const share = (field: string): number => Number(info.get(field)) / dataGroupCount(groups);
  // A released node tells only the sum of its groups.
  const fullest = Number(info.get('apex_largest_group') ?? share('used_memory'));
  const [policy, maxmemory] = [info.get('maxmemory_policy'), Number(info.get('maxmemory'))];
  return evictionOf(target.name, {
    groups,
    policy,
    maxmemory,
    quota: share('apex_quota'),
    fullest,
  });
}

/** Only prints the warning, for a step that opens the cluster in an emergency and must not stop. */
export async function noteEviction(target: Fence, progress: Progress): Promise<void> {
  const eviction = await evictionAt(target).catch(
    ({ message }) => `could not check whether ${target.name} evicts keys: ${message}`,
  );
  if (eviction !== null) progress.say(`note: ${eviction}`);
}
