/** The work on the value files of a node. step.ts explains it. */

import type { NodeId, StoreId } from '../../base/units.ts';
import { newCommandView } from '../../core/command.ts';
import type { DiskCompletion, DiskOperation } from '../../core/disk.ts';
import type { CellsAhead } from '../../core/engine/cold/cells-ahead.ts';
import type { Place } from '../../core/engine/cold/file-format.ts';
import { HotRequests } from '../../core/engine/cold/hot-requests.ts';
import type { Batch } from '../../core/engine/cold/spill.ts';
import type { ColdValues, Damage, ValueFile } from '../../core/engine/cold/values.ts';
import type { StoreState } from '../../core/engine/state.ts';
import type { Verdict } from '../../core/repair/codec.ts';
import type { SnapshotsState } from '../../core/snapshots/state.ts';
import type { RoutedRequest } from '../group-state/batch.ts';
import { Summary } from '../requests/summary.ts';
import type { Reason, Route } from '../route.ts';

/** A read of one stored item ahead of its request (fetcher.ts). */
export interface Prefetch {
  readonly cold: ColdValues;
  readonly id: number;
  readonly place: Place;
  readonly length: number;
  readonly since: number;
  isDone: boolean;
  /** What was read is no valid item. */
  isInvalid: boolean;
  /** The first entry that needs the item, or 0. */
  entryIndex: number;
}

/** A request's wait for its cold values (prefetch.ts). */
export interface ValueWait extends Reason {
  readonly route: Route;
  readonly request: RoutedRequest;
  /** The request goes on at this time, even without its values. */
  until: number;
  awaited: readonly Prefetch[];
  /** Some of its reads have not been started, or one of its values is being repaired. */
  isIncomplete: boolean;
}

/** What a task yields to go on in the next turn, or with the next periodic slice. */
export type Pause = 'next-turn' | 'next-slice';

/** A task yields disk operations, and gets their completions. What it gets after a pause means nothing. */
export type Steps<Result = void> = Generator<DiskOperation | Pause, Result, DiskCompletion>;

export interface Task {
  readonly replica: Replica;
  readonly steps: Steps;
  readonly isRepair: boolean;
  waitsFor: Pause | 'disk';
  /** Its last disk operation, and the completion that it has not been given yet. */
  operation: DiskOperation | null;
  completion: DiskCompletion | null;
}

/** The attempts to get a good copy of one damaged value (repair.ts). */
export interface Repair {
  readonly damage: Damage;
  /** When the next attempt is due, which is never while one runs, and the next search for the key of a blob. */
  dueAt: number;
  searchAt: number;
  /** What the members have said in this attempt, and the good copy once there is one. */
  readonly answers: Map<StoreId, Verdict>;
  value: Uint8Array | null;
}

export function repairOf({ repairs }: Replica, damage: Damage): Repair {
  if (!repairs.has(damage))
    repairs.set(damage, { damage, dueAt: 0, searchAt: 0, answers: new Map(), value: null });
  return repairs.get(damage)!;
}

/** A store and its snapshot files, also while the node boots and has no groups yet. */
export class Replica {
  readonly store: StoreState;
  readonly files: SnapshotsState;
  /** The file that gets the next batch. Null: a new one. A file of an earlier process gets none. */
  appending: ValueFile | null = null;
  /** That file exists on the disk, under a durable name. */
  isCreated = false;
  /** The batch that is being filled, and those that are being written or adopted. */
  open: Batch | null = null;
  readonly sealed = new Set<Batch>();
  /** The current scan of the table for old values: the bytes that it must free, those it has freed, and the records visited. */
  lap = { neededBytes: 0, takenBytes: 0, visits: 0 };
  /** The last scan has freed less than was needed. The next one begins no sooner than `lapAt`. */
  isExhausted = false;
  lapAt = 0;
  /** The least bytes of large values that the store has had in memory since its last scan. */
  restingBytes = 0;
  /** A task is reading one of its files from start to end, or removing some. */
  isSweeping = false;
  isRemoving = false;
  /** When each file that is mostly garbage was first seen so. */
  readonly sparseSince = new Map<ValueFile, number>();
  /** The scrub goes on with the first file above this number, and no sooner than `scrubAt`. */
  scrubbed = 0;
  scrubAt = 0;
  /** The files that are scrubbed next, because they are marked, or another reader has failed on them. */
  readonly suspects = new Set<ValueFile>();
  /** The marked files have become suspects (damage.ts). */
  hasBegunCheck = false;
  /** The state of each repair, and the number of running attempts. */
  readonly repairs = new WeakMap<Damage, Repair>();
  repairing = 0;
  /** A member was ahead when the replica last needed a value that nobody could supply. */
  isOutrun = false;
  /** A leader that needs another's state: its attempts to transfer leadership, and when the next is due. */
  transfers = 0;
  transferAt = 0;
  /** After an export has met damage, no other begins before this time. */
  exportAt = 0;

  constructor(store: StoreState, files: SnapshotsState) {
    this.store = store;
    this.files = files;
  }
}

export class ValueWork {
  readonly replicas = new WeakMap<StoreState, Replica>();
  tasks: Task[] = [];
  /** The tasks that wait for the disk, by ticket. */
  readonly waiting = new Map<number, Task>();
  nextTicket = 1;
  /** When the next periodic slice is due, and the next look at the files. */
  sliceAt = 0;
  reviewAt = 0;
  /** The batches of all stores that are being written or adopted, and what they will free. */
  batches = 0;
  leavingBytes = 0;
  /** After a batch could not be written, no other is tried before this time. */
  retryAt = 0;
  /** Some work on values can go on at once, so the next turn must not wait for a timer. */
  isUrgent = false;
  /** The damaged values that were found, those of them that the scrub has found, and those that were repaired. */
  damageFindings = 0;
  scrubFindings = 0;
  repairs = 0;
  /** The values that are being read for other members, and the members that have not answered their last request. */
  supplies = 0;
  readonly silent = new Set<NodeId>();
  /** The turn in which writes last had values read at once (admission.ts), and what those reads were worth. */
  readonly readNow = { at: 0, bytes: 0 };
  /** The pops that a sole member has admitted and not applied yet: their entries, their keys and their cells. */
  readonly takes = new WeakMap<StoreState, { index: number; name: string; count: number }[]>();
  /** Completed reads of snapshots that are being loaded. They wait until enough values have left memory. */
  heldLoads: { readonly group: number; readonly completion: DiskCompletion }[] = [];
  /** The prefetches that are being read, by ticket, those that have ended, and the bytes of both. */
  readonly reads = new Map<number, Prefetch>();
  readonly prefetched = new Set<Prefetch>();
  prefetchedBytes = 0;
  /** They read the requests and entries whose keys are prefetched. Routing is using the node's own summary. */
  readonly summary = new Summary();
  readonly head = newCommandView();
  readonly hot = new HotRequests();
  readonly cellsAhead = new WeakMap<StoreState, CellsAhead>();
  /** The database of the last script. The effects of a script do not name theirs. */
  scriptDatabase = 0;
  /** The waits of requests for their values that have not ended, oldest first. */
  readonly waits = new Set<ValueWait>();
}
