/**
 * Why a node refuses writes although it may be ready (ADR 0006). It stays ready, because reads, deletes
 * and the tools that end the refusal must reach it. The checks in health.ts cover the other causes,
 * such as a lost quorum.
 */

import { FULL_BYTES } from '../../core/features/etcd/public.ts';
import { evictionOf } from '../../core/features/eviction/public.ts';
import { OPERATION } from '../../core/types.ts';
import type { Group } from '../../node/group.ts';
import {
  areWritesRefusedForSpace,
  exceedsQuotaMax,
  lacksDiskSpace,
} from '../../node/storage/disk-space.ts';
import { lacksMemory, MEMORY } from '../../node/storage/memory-room.ts';
import { lacksQuota, remembersRefusal } from '../../node/storage/quota-alarm.ts';
import { maxmemoryRoom } from '../../node/storage/room.ts';
import type { LogSpaceView } from '../../node/storage/view.ts';
import { hasSeveralGroups } from '../../runtime/catalog.ts';
import { listText } from '../groups/texts.ts';
import { restoreWarnings, standbyOf } from '../standby/own-view.ts';

export const REFUSAL_REASONS = [
  'quota',
  'disk',
  'memory',
  'restoring',
  'following',
  'sealed',
] as const;

export interface Refusal {
  readonly reason: (typeof REFUSAL_REASONS)[number];
  /** It starts with the error code that clients get. */
  readonly text: string;
}

/** `recent`: also a quota that has refused a write in the last seconds, and has room again. */
export function refusalsOf(node: LogSpaceView, span: 'now' | 'recent' = 'now'): Refusal[] {
  return [quotaRefusal(node, span), diskRefusal(node), memoryRefusal(node), closure(node)].flatMap(
    (it) => it ?? [],
  );
}

/** The reasons for which writes fail. A minority's full disks are only a warning. */
export const refusalReasons = (node: LogSpaceView, span: 'now' | 'recent' = 'now') =>
  refusalsOf(node, span)
    .map(({ reason }) => reason)
    .filter((reason) => reason !== 'disk' || areWritesRefusedForSpace(node));

function quotaRefusal(node: LogSpaceView, span: 'now' | 'recent'): Refusal | null {
  const isFull = (group: Group): boolean =>
    lacksQuota(group.store) ||
    exceedsQuotaMax(group, OPERATION.PUT) ||
    maxmemoryRoom(node, group) < Math.max(FULL_BYTES, group.store.quotaRefusals.keys.neededBytes) ||
    (span === 'recent' && remembersRefusal(group.store));
  const full = node.groups.filter(isFull);
  if (full.length === 0) return null;
  const ids = full.map(({ id }) => id);
  const where = hasSeveralGroups(node) ? `${listText('group', ids)}: ` : '';
  const isExhausted = full.some(({ store }) => evictionOf(store)?.isExhausted === true);
  const cause = isExhausted ? ', and no key is left that may be evicted' : '';
  const text = `QUOTA_EXCEEDED: ${where}writes are refused, because they do not fit into the quota or maxmemory${cause}`;
  return { reason: 'quota', text };
}

function diskRefusal(node: LogSpaceView): Refusal | null {
  if (!lacksDiskSpace(node)) return null;
  const { level, freeBytes } = node.space;
  const behind =
    level === 'exhausted' ? 'It takes no entries, and falls behind until it has room. ' : '';
  const text =
    level === 'ample'
      ? "DISK_FULL: writes are refused, because other nodes' disks are full"
      : `DISK_FULL: ${level}: ${freeBytes} bytes are free on this node's disk. ${behind}` +
        'Writes are refused unless a majority of the voters has space';
  return { reason: 'disk', text };
}

function memoryRefusal(node: LogSpaceView): Refusal | null {
  if (!node.groups.some((group) => lacksMemory(node, group))) return null;
  const { level, reports, fullBytes } = node.space.memory;
  const full = [[node.config.id, { level }] as const, ...reports].filter(
    ([, it]) => it.level >= MEMORY.FULL,
  );
  const nodes = listText(
    'node',
    full.map(([id]) => id).sort((a, b) => a - b),
  );
  const isLowered = level >= MEMORY.FULL && fullBytes < node.config.fullMemoryBytes;
  const cause = isLowered ? '. Buffers or other processes have taken the rest of it' : '';
  const text = `MEMORY_FULL: writes that add data are refused, because the memory of ${nodes} is full${cause}`;
  return { reason: 'memory', text };
}

/** The cluster is closed on purpose. */
function closure(node: LogSpaceView): Refusal | null {
  const text = restoreWarnings(node).find((it) => /^(RESTORING|READ_ONLY):/.test(it));
  if (text === undefined) return null;
  if (text.startsWith('RESTORING')) return { reason: 'restoring', text };
  return { reason: standbyOf(node)?.phase === 'sealed' ? 'sealed' : 'following', text };
}
