/** The state of unloading log entries and of reading them back (ADR 0085). */
import { type Millis, millis, type NodeId, type StoreId } from '../../base/units.ts';

/** Receives consecutive entries from the requested index on. None: the first could not be read. */
export type OnRead = (entries: readonly Uint8Array[]) => void;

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

/** The entries of one read, from the index `first` on, and the memory that they may take. */
interface Batch {
  readonly first: number;
  readonly entries: readonly Uint8Array[];
  readonly bytes: number;
}

/** The reads of one group. */
export class GroupReads {
  /** At most two batches of committed entries that wait to be applied, in order. */
  readonly ahead: Batch[] = [];
  /** The size of the running read for `ahead`. 0: none is running. */
  awaitedBytes = 0;
  /** The members for which a read is running. */
  readonly members = new Set<StoreId>();
  /** After a failed read, none is started for a member before this time. */
  retryAt: Millis = millis(0);
}
