/**
 * Makes values leave memory while the stores are above their budget (core/engine/cold/spill.ts).
 *
 *   create the file, sync the directory ─► write and sync ─► read back ─► adopt
 *
 * 1. The budget is the node's. The store that holds the most memory gives first.
 * 2. A batch is read back past the cache before any stub names it, as a snapshot is. The log and the
 *    memory are about to lose those values, so a misdirected write must show now.
 * 3. A full disk or a bad copy drops the batch and ends its file. A failed write or sync stops the node.
 * 4. After a lap of the hand that has found too little, the store counts as *exhausted*, and its hand
 *    rests for some time that grows with the lap's work.
 */

import { Batch, gather } from '../../core/engine/cold/spill.ts';
import { maySpill } from '../../core/engine/state.ts';
import { hotBytes } from '../../core/engine/totals.ts';
import { stepStore } from '../requests/store-jobs.ts';
import type { Replica, Steps } from './state.ts';
import { startTask } from './tasks.ts';
import type { ValuesView } from './view.ts';

/** The batches of a node that may be under way at once. Those with large values count by their size. */
const BATCHES_MAX = 4;
/** One turn visits or adopts so many times `reclaimRecords`. */
const SLICE_FACTOR = 64;
const RETRY_MS = 1000;
/** Rule 4: a hand rests for a millisecond for so many visits. */
const VISITS_PER_REST_MS = 1024;

/** Whether the disk takes batches. They stop at the reserve, where the log needs the rest. */
export const hasRoomForValues = ({ values, now, ports, config }: ValuesView): boolean =>
  now >= values.retryAt && ports.disk.freeBytes() >= config.diskReserveBytes;

/** Whether the replica can fill and seal a batch now. */
export const mayWrite = ({ values, config }: ValuesView, replica: Replica): boolean =>
  values.batches < BATCHES_MAX &&
  values.leavingBytes < BATCHES_MAX * config.valueBatchBytes &&
  (replica.isCreated || replica.sealed.size === 0);

/** The replica's open batch. It opens one if there is none. */
export function openBatch({ config }: ValuesView, replica: Replica, bytesExpected: number): Batch {
  if (replica.open !== null) return replica.open;
  if (replica.appending === null || replica.appending.bytes >= config.valueFileBytes) {
    replica.appending = replica.store.slab.cold.addFile();
    replica.isCreated = false;
  }
  replica.open = new Batch(replica.appending, bytesExpected);
  return replica.open;
}

/** Starts to write the open batch, if there is one. */
export function sealBatch(node: ValuesView, replica: Replica): void {
  const batch = replica.open;
  if (batch === null) return;
  replica.open = null;
  startTask(node, replica, carry(node, replica, batch));
}

/** Takes about `excessBytes` out of the replica. Returns whether its hand should go on in the next turn. */
export function spillSome(node: ValuesView, replica: Replica, excessBytes: number): boolean {
  const { store } = replica;
  const { coldValueBytesMin, valueBatchBytes, reclaimRecords, reclaimMs } = node.config;
  if (store.slab.hand === 0) replica.lap = { neededBytes: excessBytes, takenBytes: 0, visits: 0 };
  const { lap } = replica;
  const before = replica.open?.leavingBytes ?? 0;
  // Small batches would cost a sync each.
  const bytesMax = Math.min(valueBatchBytes, Math.max(excessBytes, valueBatchBytes / 4));
  const batchOf = () => openBatch(node, replica, bytesMax + (bytesMax >>> 2));
  const { visits, copies } = gather(store, batchOf, {
    valueBytesMin: coldValueBytesMin,
    bytesMax: bytesMax - before,
    visitsMax: SLICE_FACTOR * reclaimRecords,
  });
  const leavingBytes = replica.open?.leavingBytes ?? 0;
  if (copies.length > 0) stepStore(node, store, { kind: 'drop-copies', copies });
  lap.visits += visits;
  lap.takenBytes += copies.reduce((sum, it) => sum + it.valueBytes, leavingBytes - before);
  const hasEndedLap = store.slab.hand === 0;
  if (hasEndedLap || leavingBytes >= bytesMax) sealBatch(node, replica);
  if (!hasEndedLap) return true;
  replica.isExhausted = lap.takenBytes < lap.neededBytes;
  replica.restingBytes = hotBytes(store);
  const restMs = Math.max(reclaimMs, lap.visits / VISITS_PER_REST_MS);
  replica.lapAt = replica.isExhausted ? node.now + restMs : 0;
  return !replica.isExhausted;
}

/** A new lap would take the values of the batches that are under way a second time. */
export const mayGather = (node: ValuesView, replica: Replica): boolean =>
  maySpill(replica.store) &&
  replica.files.phase === 'open' &&
  !replica.store.slab.cold.isClosing &&
  mayWrite(node, replica) &&
  (replica.store.slab.hand > 0 || (node.now >= replica.lapAt && replica.sealed.size === 0));

function* carry(node: ValuesView, replica: Replica, batch: Batch): Steps {
  const { values, config } = node;
  replica.sealed.add(batch);
  values.batches++;
  values.leavingBytes += batch.leavingBytes;
  const isDurable = yield* batch.write(() => {
    if (replica.appending === batch.file) replica.isCreated = true;
  });
  if (!isDurable) {
    values.retryAt = node.now + RETRY_MS;
    if (replica.appending === batch.file) replica.appending = null;
    if (replica.open?.file === batch.file) replica.open = null;
  }
  const itemsMax = SLICE_FACTOR * config.reclaimRecords;
  while (isDurable && !batch.isAdopted) {
    stepStore(node, replica.store, { kind: 'adopt', batch, itemsMax });
    if (!batch.isAdopted) yield 'next-turn';
  }
  replica.sealed.delete(batch);
  values.batches--;
  values.leavingBytes -= batch.leavingBytes;
}
