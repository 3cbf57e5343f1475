/**
 * Frees unused memory and checks stored values, one slice at a time.
 *
 *   a table is swapped out (a flush, a snapshot load)  ─▶ a slice every turn until it is freed
 *   otherwise, every `reclaimMs`                       ─▶ a slice: compact records, shrink a
 *                                                         shard, scrub values
 *
 * This must be the turn's last step. It moves records, so no result may still point to one.
 */

import { millis } from '../../base/units.ts';
import { store } from '../../core/apply/step.ts';
import { wake } from '../common.ts';
import type { Group } from '../group.ts';
import { stepStore } from '../requests/store-jobs.ts';
import type { StorageView } from './view.ts';

/** A load waits for the memory of a vacated store, so its slices are this many times as large. */
const VACATED_FACTOR = 128;

export function reclaimMemory(node: StorageView): void {
  if (node.phase !== 'serving') return;
  const isDue = node.now >= node.nextReclaim;
  if (isDue) node.nextReclaim = millis(node.now + node.config.reclaimMs);
  for (const group of isDue ? node.groups : node.awake) {
    if (group.store.paused === null && (isDue || isReclaimUrgent(node, group))) {
      reclaimSlice(node, group);
    }
  }
}

function reclaimSlice(node: StorageView, group: Group): void {
  const budget = node.config.reclaimRecords * (group.store.vacated === null ? 1 : VACATED_FACTOR);
  stepStore(node, group.store, { kind: 'background', budget });
  if (isReclaimUrgent(node, group)) wake(node, group);
}

export const isReclaimUrgent = (node: StorageView, group: Group): boolean =>
  group.store.retired.length > 0 && store.deadline(group.store) <= node.now;
