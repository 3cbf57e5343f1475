/**
 * While a tool fills a cluster, the cluster evicts nothing and may exceed its limits. This tells whether
 * it will evict keys or refuse new data once it is open.
 */
import { EXIT } from '../../base/exit.ts';
import type { StoreState } from '../../core/engine/state.ts';
import { logicalBytes } from '../../core/engine/totals.ts';
import { ceilingUnder } from '../../core/features/eviction/public.ts';
import { dataGroupCount, type Ring } from '../../core/router/ring.ts';
import { QUOTA_BYTES_MAX } from '../../core/settings.ts';
import { HOME_GROUP } from '../../core/types.ts';
import { type Progress, sizeText } from '../../terminal/progress.ts';
import { TransferFailure } from '../failure.ts';
import type { Fence } from '../follow/fence.ts';
import { type Info, infoIn } from '../redis/survey.ts';
import { adviceAt, type Named } from '../switch-over/advice.ts';

const MIB = 1024 * 1024;
/** The advised limit leaves room for the first writes. */
const HEADROOM = 1.25;
/** The records of a standby, such as its position, may take this share of its limit. */
const OWN_RECORDS_SHARE = 1 / 16;

export interface Memory {
  /** The number of groups, which includes the catalog's group if there are several. */
  readonly groups: number;
  readonly policy: string | undefined;
  /** Bytes: the setting or 0, the quota of one group, and what the fullest group beside the home group holds. */
  readonly maxmemory: number;
  readonly quota: number;
  readonly fullest: number;
  /** What the home group holds, if there is one. It may hold all of `maxmemory`. */
  readonly homeBytes?: number;
}

/** `bytes` has what each group holds, in the order of their ids. */
export function memoryWith(
  limits: Pick<Memory, 'policy' | 'maxmemory' | 'quota'>,
  bytes: readonly number[],
  hasHome: boolean,
): Memory {
  const groups = bytes.length;
  if (groups === 1) return { ...limits, groups, fullest: bytes[0]! };
  const fullest = Math.max(0, ...bytes.slice(hasHome ? HOME_GROUP + 1 : HOME_GROUP));
  const home = hasHome && { homeBytes: bytes[HOME_GROUP]! };
  return { ...limits, groups, fullest, ...home };
}

/** `states` are replicas of all groups. */
export function memoryOfStores(states: readonly StoreState[]): Memory {
  const { named, quotaBytes: quota } = states[0]!.settings!;
  const limits = { policy: named.maxmemoryPolicy, maxmemory: named.maxmemory, quota };
  return memoryWith(limits, states.map(logicalBytes), named.spreadPrefixes !== '');
}

/** `info` is a cluster's INFO. With `added`, the result is for a cluster whose groups have got those bytes. */
export function memoryIn(info: Info, ring: Ring, added: readonly number[] = []): Memory {
  const quota = Number(info.get('apex_quota')) / dataGroupCount(ring.groups);
  const limits = {
    policy: info.get('maxmemory_policy'),
    maxmemory: Number(info.get('maxmemory')),
    quota,
  };
  const held = info.get('apex_group_bytes')?.split(',') ?? [];
  const bytes = Array.from(
    { length: ring.groups },
    (_, group) => Number(held[group] ?? 0) + (added[group] ?? 0),
  );
  return memoryWith(limits, bytes, ring.homeGroup !== null);
}

export const memoryOf = async (cluster: Fence): Promise<Memory> =>
  memoryIn(infoIn(await cluster.info()), cluster.ring);

const evicts = ({ policy = 'noeviction' }: Memory): boolean => policy !== 'noeviction';

/** The size above which a group evicts keys, or refuses writes if it may not evict. */
function limitOf(memory: Memory, divisor = dataGroupCount(memory.groups)): number {
  const { maxmemory, quota } = memory;
  const share = Math.ceil(maxmemory / divisor) || quota;
  return Math.min(share, evicts(memory) ? ceilingUnder(quota) : quota);
}

/** The group that is furthest above its limit, or nearest to it. */
function tightestOf(memory: Memory): { subject: string; bytes: number; limit: number } {
  const { groups, fullest, homeBytes } = memory;
  const subject = groups === 1 ? 'its keys count' : 'its fullest group counts';
  const other = { subject, bytes: fullest, limit: limitOf(memory) };
  const limit = limitOf(memory, 1);
  if (homeBytes === undefined || homeBytes - limit < other.bytes - other.limit) return other;
  return { subject: 'its home group counts', bytes: homeBytes, limit };
}

/**
 * Whether the target is only as full as its source, and has as much room for the same keys. A cache is
 * usually at its limit, so its standby is there as well, or above it by its own records. A standby that is
 * far above it spreads the keys in another way, or counts etcd's keys among them.
 */
function isAsFull(source: Memory, target: Memory): boolean {
  const [from, to] = [dataGroupCount(source.groups), dataGroupCount(target.groups)];
  // Each group's share is rounded up by less than a byte.
  if ((to !== from && to !== 1) || limitOf(target) * to <= (limitOf(source) - 1) * from)
    return false;
  const [there, here] = [tightestOf(source), tightestOf(target)];
  const sourceExcess = (Math.max(0, there.bytes - there.limit) * from) / to;
  // A search index that waits for room in the source is built further in a standby, up to a second quota.
  const isRefusingAlike = !evicts(target) && from === to && there.bytes >= there.limit;
  const share = isRefusingAlike && here.subject === there.subject ? 1 : OWN_RECORDS_SHARE;
  return here.bytes <= here.limit * (1 + share) + sourceExcess;
}

export const evictsAlike = (source: Memory, target: Memory): boolean =>
  evicts(source) && isAsFull(source, target);

/** Returns a warning with advice, or null if the keys fit or the cluster does not evict. */
export const evictionOf = (name: string, memory: Memory): string | null =>
  evicts(memory) ? excessOf(name, memory) : null;

/** Returns a sentence on what the cluster will do for lack of room, or null if the keys fit. */
export function excessCauseOf(name: string, memory: Memory): string | null {
  const { subject, bytes, limit } = tightestOf(memory);
  if (bytes <= limit) return null;
  const effect = `${name} ${evicts(memory) ? 'evicts keys' : 'refuses new data'} as soon as it is open`;
  return `${effect}: ${subject} ${sizeText(bytes)}, and maxmemory and the quota allow ${sizeText(limit)}`;
}

function excessOf(name: string, memory: Memory): string | null {
  const [cause, homeBytes] = [excessCauseOf(name, memory), memory.homeBytes ?? 0];
  return cause && `${cause}. ${raiseText(memory, HEADROOM * memory.fullest, HEADROOM * homeBytes)}`;
}

/** The commands after which each group may hold `eachBytes`, and the home group `homeBytes`. */
function raiseText(memory: Memory, eachBytes: number, homeBytes: number): string {
  const inMib = (bytes: number): number => Math.ceil(Math.min(bytes, QUOTA_BYTES_MAX) / MIB);
  const [each, home] = [inMib(eachBytes), inMib(homeBytes)];
  const [quota, groups] = [Math.max(each, home), dataGroupCount(memory.groups)];
  const maxmemory = Math.max(each * groups, home);
  const needsMaxmemory = memory.maxmemory > 0 && memory.maxmemory < maxmemory * MIB;
  const commands = [
    ...(memory.quota < quota * MIB ? [`\`kv config set quota ${quota}MiB\``] : []),
    ...(needsMaxmemory ? [`\`kv config set maxmemory ${maxmemory}MiB\``] : []),
  ];
  if (commands.length === 0) return 'No group can hold more, so spread the keys over more groups';
  return `Run ${commands.join(' and ')} there`;
}

/** Returns why a cut-over would refuse a target for its lack of room, or null. `source` is a cluster's. */
export function lackOfRoom(target: Named, memory: Memory, source: Memory | null): string | null {
  const warning = excessOf(target.name, memory);
  // Neither limit concerns etcd's keys, and a move from etcd has brought no others.
  if (warning === null || (target.api === 'etcd' && !evicts(memory))) return null;
  const isAlike = source !== null && (evicts(memory) ? evictsAlike : isAsFull)(source, memory);
  return isAlike ? null : adviceAt(target, warning);
}

/** Returns a note if the keys that stay together, such as those of queues, could grow further in the source. */
export function smallerHomeText(target: Named, memory: Memory, source: Memory): string | null {
  if (memory.homeBytes === undefined || (source.groups > 1 && source.homeBytes === undefined))
    return null;
  const [before, now] = [source, memory].map((it) => limitOf(it, 1));
  if (now! >= before!) return null;
  const cause = `the keys that ${target.name} does not spread, such as queues, may take ${sizeText(now!)} there, and ${sizeText(before!)} in the source`;
  return adviceAt(
    target,
    `note: ${cause}. ${raiseText(memory, 0, (evicts(memory) ? HEADROOM : 1) * before!)} to keep that room`,
  );
}

export async function evictionAt(target: Fence): Promise<string | null> {
  const warning = evictionOf(target.name, await memoryOf(target));
  return warning && adviceAt(target, warning);
}

/** Throws if the target lacks room. A note tells of one that refuses new data because its source does. */
export async function demandRoom(target: Fence, source: Fence | null, progress: Progress) {
  const memory = await memoryOf(target);
  const warning = excessOf(target.name, memory);
  if (warning === null) return;
  const lack = lackOfRoom(target, memory, source && (await memoryOf(source)));
  if (lack !== null) throw new TransferFailure(EXIT.ERROR, `no cut-over: ${lack}, and try again.`);
  if (!evicts(memory)) progress.say(`note: ${adviceAt(target, warning)}`);
}

/** Only prints the warnings, for a step that opens the cluster in an emergency and must not stop. */
export async function noteLimits(target: Fence, progress: Progress): Promise<void> {
  const { name } = target;
  const warning = await memoryOf(target).then(
    (memory) => excessOf(name, memory),
    ({ message }) => `could not check whether the keys fit into ${name}: ${message}`,
  );
  if (warning !== null) progress.say(`note: ${adviceAt(target, warning)}`);
}
