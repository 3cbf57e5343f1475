/**
 * While a tool fills a cluster, the cluster evicts nothing and may exceed its limits. This tells whether
 * it will evict keys or refuse new data once it is open.
 */
import { EXIT } from '../../base/exit.ts';
import { ceilingUnder } from '../../core/features/eviction/eviction.ts';
import { dataGroupCount } from '../../core/router/ring.ts';
import { QUOTA_BYTES_MAX } from '../../core/settings.ts';
import { type Progress, sizeText } from '../../terminal/progress.ts';
import { TransferFailure } from '../failure.ts';
import type { Fence } from '../follow/fence.ts';
import { infoIn } from '../redis/survey.ts';
import { adviceAt } from '../switch-over/advice.ts';

const MIB = 1024 * 1024;
/** The advised limit leaves room for the first writes. */
const HEADROOM = 1.25;
/** The records of a standby, such as its position, may take this share of its limit. */
const OWN_RECORDS_SHARE = 1 / 16;

export interface Memory {
  /** The number of groups, which includes the catalog's group if there are several. */
  readonly groups: number;
  readonly policy: string | undefined;
  /** Bytes: the limit of all groups or 0, the quota of one group, and what the fullest group holds. */
  readonly maxmemory: number;
  readonly quota: number;
  readonly fullest: number;
}

const evicts = ({ policy = 'noeviction' }: Memory): boolean => policy !== 'noeviction';

/** The size above which a group evicts keys, or refuses writes if it may not evict. */
function limitOf(memory: Memory): number {
  const { groups, maxmemory, quota } = memory;
  const share = Math.ceil(maxmemory / dataGroupCount(groups)) || quota;
  return Math.min(share, evicts(memory) ? ceilingUnder(quota) : quota);
}

/** Compares all groups together. Each group's share is rounded up by less than a byte. */
const hasAsMuchRoom = (target: Memory, source: Memory): boolean =>
  limitOf(target) * dataGroupCount(target.groups) >
  (limitOf(source) - 1) * dataGroupCount(source.groups);

/**
 * Whether the source evicts too, and the target has as much room for the same keys. A cache is usually
 * at its limit, so its standby is there as well, or above it by its own records. A standby that is far
 * above it spreads the keys in another way, or counts etcd's keys among them.
 */
export function evictsAlike(source: Memory, target: Memory): boolean {
  const [from, to] = [dataGroupCount(source.groups), dataGroupCount(target.groups)];
  if (!evicts(source) || (to !== from && to !== 1) || !hasAsMuchRoom(target, source)) return false;
  const sourceExcess = (Math.max(0, source.fullest - limitOf(source)) * from) / to;
  return target.fullest <= limitOf(target) * (1 + OWN_RECORDS_SHARE) + sourceExcess;
}

/** Returns a warning with advice, or null if the keys fit or the cluster does not evict. */
export const evictionOf = (name: string, memory: Memory): string | null =>
  evicts(memory) ? excessText(`${name} evicts keys`, memory) : null;

/** Returns a warning with advice, or null if the keys fit or the cluster evicts. */
const fullnessOf = (name: string, memory: Memory): string | null =>
  evicts(memory) ? null : excessText(`${name} refuses new data`, memory);

function excessText(effect: string, memory: Memory): string | null {
  const { maxmemory, quota, fullest } = memory;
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
  return `${effect} as soon as it is open: ${cause}. Run ${commands.join(' and ')} there`;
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
  const fullest = Number(info.get('apex_largest_group'));
  const [policy, maxmemory] = [info.get('maxmemory_policy'), Number(info.get('maxmemory'))];
  return { groups, policy, maxmemory, quota: share('apex_quota'), fullest };
}

/**
 * Throws if the target will refuse new data, and has less room than the source cluster. Otherwise a note
 * tells of a full target, because its source was as full, or has limits that cannot be compared.
 */
export async function demandRoom(target: Fence, source: Fence | null, progress: Progress) {
  const memory = await memoryOf(target);
  const warning = fullnessOf(target.name, memory);
  if (warning === null) return;
  const text = adviceAt(target, warning);
  if (source !== null && !hasAsMuchRoom(memory, await memoryOf(source)))
    throw new TransferFailure(EXIT.ERROR, `no cut-over: ${text}, and try again.`);
  progress.say(`note: ${text}`);
}

/** Only prints the warnings, for a step that opens the cluster in an emergency and must not stop. */
export async function noteLimits(target: Fence, progress: Progress): Promise<void> {
  const { name } = target;
  const warning = await memoryOf(target).then(
    (memory) => evictionOf(name, memory) ?? fullnessOf(name, memory),
    ({ message }) => `could not check whether the keys fit into ${name}: ${message}`,
  );
  if (warning !== null) progress.say(`note: ${adviceAt(target, warning)}`);
}
