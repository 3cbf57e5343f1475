/** The state of unloading log entries and of reading them back (ADR 0085). */

import { type Millis, millis, type NodeId } from '../../base/units.ts';
import type { OnRead } from '../contract.ts';

export class EntryTraffic {
  /** When to unload although little was appended. Applying entries also lets them go. */
  unloadAt: Millis = millis(0);
  nextReadId = 1;
  /** Who waits for each running read, by its id. */
  readonly readers = new Map<number, OnRead>();
  /** The peers for whose damaged log a read is running. */
  readonly repairing = new Set<NodeId>();
  /** Why the last failed read has failed. */
  lastFault: string | null = null;
}
