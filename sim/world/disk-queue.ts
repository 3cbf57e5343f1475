/**
 * Decides when a simulated disk's operations complete.
 *
 * The device serves up to `queueDepth` operations at a time. At depth 1 they complete in submission
 * order. Above it they can be reordered, even on one file. A slow disk multiplies every latency. A
 * stalled disk completes nothing until the stall ends.
 */
import type { DiskOperation } from '../../src/core/disk.ts';
import type { DiskKnobs } from './config.ts';
import type { Stream } from './streams.ts';

export class DiskQueue {
  private readonly knobs: DiskKnobs;
  private readonly stream: Stream;
  private slotFreeUs: number[] = [];
  private slownessPermille = 1_000;
  private stalledUntilUs = 0;

  constructor(knobs: DiskKnobs, stream: Stream) {
    this.knobs = knobs;
    this.stream = stream;
  }

  /** Takes a slot for an operation submitted now; returns when it will be done. */
  reserve(operation: DiskOperation, nowUs: number): number {
    const slots = this.slotFreeUs;
    while (slots.length < this.knobs.queueDepth) slots.push(0);
    let best = 0;
    for (let at = 1; at < this.knobs.queueDepth; at++) {
      if (slots[at]! < slots[best]!) best = at;
    }
    const doneUs = Math.max(nowUs, slots[best]!) + this.latencyUs(operation);
    slots[best] = doneUs;
    return doneUs;
  }

  /** Frees all slots after a restart. */
  reset(): void {
    this.slotFreeUs = [];
  }

  slow(permille: number): void {
    this.slownessPermille = permille;
  }

  stall(untilUs: number): void {
    this.stalledUntilUs = Math.max(this.stalledUntilUs, untilUs);
  }

  wakesAtUs(): number {
    return this.stalledUntilUs;
  }

  private latencyUs(operation: DiskOperation): number {
    const isFlush = isSync(operation) || operation.kind === 'sync-directory';
    const drawn = this.stream.delay(isFlush ? this.knobs.syncLatency : this.knobs.latency);
    const transferUs = Math.floor(bytesMoved(operation) / this.knobs.bytesPerUs);
    return Math.max(1, Math.floor(((drawn + transferUs) * this.slownessPermille) / 1_000));
  }
}

export const isSync = (operation: DiskOperation): boolean =>
  operation.kind === 'sync' || (operation.kind === 'write' && operation.sync);

function bytesMoved(operation: DiskOperation): number {
  if (operation.kind === 'read') return operation.length;
  if (operation.kind !== 'write') return 0;
  let size = 0;
  for (const part of operation.parts) size += part.length;
  return size;
}
