/** Tells what would stop a move from one cluster to another. It changes neither. */
import { sumOf } from '../base/lists.ts';
import { declarationText, fitsRing, SPANS_GROUPS } from '../core/features/search/public.ts';
import { textOf } from '../core/protocol/resp/client.ts';
import type { Ring } from '../core/router/ring.ts';
import { isFollowing } from '../core/switch-over/status.ts';
import { DATABASES } from '../core/types.ts';
import { type Progress, sizeText } from '../terminal/progress.ts';
import { printable } from '../terminal/quoting.ts';
import { ClusterConnection } from './connection.ts';
import type { Fence } from './follow/fence.ts';
import { demand } from './follow/scan.ts';
import { askingThrough, differencesOf, settingsIn, weaknessText } from './follow/settings.ts';
import { scannedKeys } from './pages.ts';
import { infoIn } from './redis/survey.ts';
import {
  ASK_FOR_ROOM,
  lackOfRoom,
  roomBehind,
  roomIn,
  smallerHomeText,
  withAdded,
} from './safety/room.ts';
import { failureOf } from './switch-over/messages.ts';

/** Prints the report, and returns the number of obstacles. */
export async function checkCluster(
  sides: { readonly source: Fence; readonly target: Fence },
  timeoutMs: number,
  progress: Progress,
): Promise<number> {
  const { source, target } = sides;
  const statuses = await target.statuses();
  const hasCopy = statuses.some(isFollowing);
  const there = infoIn(await source.info(ASK_FOR_ROOM));
  const added = hasCopy ? [] : await bytesByGroup(source, target.ring, timeoutMs, progress);
  // What the keys do not count is mostly search indexes, which lie in the home group if there is one.
  const usedBytes = Number(there.get('used_memory'));
  if (!hasCopy) added[target.ring.homeGroup ?? 0]! += usedBytes - added.reduce((a, b) => a + b);
  const before = roomIn(there);
  const usedOf = (name: string) =>
    sumOf(before ?? [], (it) => (it.name === name ? it.usedBytes : 0));
  // A node's disk has all of its data, of which one part must stay in memory, and one may be evicted.
  const all = usedOf('disk') || 1;
  const hasCache = before?.some(({ name }) => name === 'cache');
  const shares = {
    memory: usedOf('memory') / all,
    cache: (hasCache ? usedOf('cache') : all) / all,
  };
  const after = withAdded(await roomBehind(target), added, shares);
  const settings = await Promise.all([source, target].map((it) => settingsIn(askingThrough(it))));
  const isUsable = hasCopy || statuses.every(({ isEmpty }) => isEmpty);
  const obstacles = [
    isUsable ? null : failureOf({ reason: 'holds-keys' }, sides).message,
    ...(await source.searchIndexes())
      .filter((it) => !fitsRing(target.ring, it))
      .map((it) => `${declarationText(it, printable)}: ${SPANS_GROUPS}`),
    lackOfRoom(target, after, before),
    weaknessText(differencesOf(settings[0]!, settings[1]!), target),
  ].filter((it) => it !== null);
  progress.print(`${'moves'.padEnd(10)}${sizeText(usedBytes)} from ${source.name}`);
  for (const text of obstacles) progress.print(`${'refused'.padEnd(10)}${text}`);
  const smaller = smallerHomeText(target, after, before);
  if (smaller !== null) progress.say(smaller);
  return obstacles.length;
}

/** Returns what the source's keys would count in each group of `ring`. */
async function bytesByGroup({ reach }: Fence, ring: Ring, timeoutMs: number, progress: Progress) {
  const bytes = Array.from({ length: ring.groups }, () => 0);
  const connection = new ClusterConnection(reach.nodes, timeoutMs, reach.access);
  try {
    for (let count = 0; ring.isSplit && connection.database < DATABASES; connection.database++) {
      for await (const keys of scannedKeys((it) => demand(connection, it), ['COUNT', '1000'])) {
        if (keys.length === 0) continue;
        const sizes = await connection.send(keys.map((key) => ['MEMORY', 'USAGE', key]));
        for (const [at, key] of keys.entries())
          bytes[ring.ownerOf(key, 0, key.length)]! += Number(textOf(sizes[at]!)) || 0;
        count += keys.length;
        progress.show(`measuring the keys: ${count}`, 0, 0);
      }
    }
    return bytes;
  } finally {
    connection.close();
  }
}
