/**
 * The size of Node's heap that a replica needs.
 *
 * Data lives outside the heap, but a running request keeps about 330 bytes there for each key that it
 * uses. Every replica runs that request, and runs it again after a restart. So a heap that is too small
 * stops all nodes. bin/kv lets the heap grow to three quarters of the memory; a program that embeds a
 * node chooses for itself.
 */
import { getHeapStatistics } from 'node:v8';
import type { DaemonLog } from '../log/log.ts';

const MIB = 2 ** 20;

/**
 * This heap holds the largest request that docs/reference/limits.md allows, beside the node's own
 * objects.
 */
export const HEAP_BYTES_MIN = 1024 * MIB;

export function warnOfSmallHeap(log: DaemonLog): void {
  const limitBytes = getHeapStatistics().heap_size_limit;
  if (limitBytes >= HEAP_BYTES_MIN) return;
  log.warn(
    { component: 'node', event: 'node.heap-limit', limitBytes },
    `Node's heap is limited to ${Math.floor(limitBytes / MIB)}MiB, but the largest request needs ` +
      `${HEAP_BYTES_MIN / MIB}MiB: a script with a million keys may stop the node. Give the node more ` +
      'memory, or raise --max-old-space-size if you have set it (docs/operate/sizing.md#memory)',
  );
}
