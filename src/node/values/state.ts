/** The work on the value files of a node. step.ts explains it. */
import { newCommandView } from '../../core/command.ts';
import type { DiskCompletion, DiskOperation } from '../../core/disk.ts';
import type { CellsAhead } from '../../core/engine/cold/cells-ahead.ts';
import type { Batch } from '../../core/engine/cold/spill.ts';
import type { ColdValues, ValueFile } from '../../core/engine/cold/values.ts';
import type { StoreState } from '../../core/engine/state.ts';
import type { SnapshotsState } from '../../core/snapshots/state.ts';
import type { SnapshotFile } from '../../core/snapshots/work.ts';
import type { Connection } from '../clients/connection.ts';
import type { RoutedRequest } from '../requests/batch.ts';
import { Summary } from '../requests/summary.ts';
import type { Route } from '../route.ts';

/** A read of one stored item ahead of its request (fetcher.ts). */
export interface Prefetch {
  readonly cold: ColdValues;
  readonly id: number;
  readonly length: number;
  readonly since: number;
  isDone: boolean;
  /** The first entry that needs the item, or 0. */
  entryIndex: number;
}

/** A request that waits for its values or behind one that does, at most `until` then. */
export interface HeldRequest {
  readonly route: Route;
  readonly request: RoutedRequest;
  readonly until: number;
  awaited: readonly Prefetch[];
  /** Some of its reads have not been started. */
  lacksRoom: boolean;
}

/** What a task yields to go on in the next turn, or with the next periodic slice. */
export type Pause = 'next-turn' | 'next-slice';

/** A task yields disk operations, and gets their completions. What it gets after a pause means nothing. */
export type Steps<Result = void> = Generator<DiskOperation | Pause, Result, DiskCompletion>;

export interface Task {
  readonly replica: Replica;
  readonly steps: Steps;
  waitsFor: Pause | 'disk';
  /** Its last disk operation, and the completion that it has not been given yet. */
  operation: DiskOperation | null;
  completion: DiskCompletion | null;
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
  /** The hand's lap: what it had to free when it began, what it has taken, and its visits. */
  lap = { neededBytes: 0, takenBytes: 0, visits: 0 };
  /** The last lap has taken less than was needed. The next one begins no sooner than `lapAt`. */
  isExhausted = false;
  lapAt = 0;
  /** The least bytes of large values that the store has had in memory since that lap. */
  restingBytes = 0;
  /** A task is reading one of its files from start to end, or removing some. */
  isSweeping = false;
  isRemoving = false;
  /** When each file that is mostly garbage was first seen so. */
  readonly sparseSince = new Map<ValueFile, number>();
  /** The scrub goes on with the first file above this number, and no sooner than `scrubAt`. */
  scrubbed = 0;
  scrubAt = 0;
  /** A file that is scrubbed next, because another reader has failed on it. */
  suspect: ValueFile | null = null;
  /** The files that have a damaged live value. */
  readonly damaged = new Set<ValueFile>();
  /** A leader with such a file: its attempts to transfer leadership, and when the next is due. */
  transfers = 0;
  transferAt = 0;
  /** The snapshots that a task is exporting or keeping exported, and when another may be tried. */
  readonly exports = new Set<SnapshotFile>();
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
  /** The stores are near their budget, or have value files. */
  isActive = false;
  /** Values are leaving, so the next turn must come at once. */
  isUrgent = false;
  /** How often the scrub has found a further damaged file. Unlike a replica's set, it outlasts the repair. */
  damageFindings = 0;
  /** The stores are far above their budget while values leave. Entries and loads wait meanwhile. */
  isBehind = false;
  /** Completed reads of snapshots that are being loaded, which wait for that. */
  heldLoads: { readonly group: number; readonly completion: DiskCompletion }[] = [];
  exportCount = 0;
  /** The prefetches that are being read, by ticket, those that have ended, and the bytes of both. */
  readonly reads = new Map<number, Prefetch>();
  readonly prefetched = new Set<Prefetch>();
  prefetchedBytes = 0;
  /** They read the requests and entries whose keys are prefetched. Routing is using the node's own summary. */
  readonly summary = new Summary();
  readonly head = newCommandView();
  readonly cellsAhead = new WeakMap<StoreState, CellsAhead>();
  /** The database of the last script. The effects of a script do not name theirs. */
  scriptDatabase = 0;
  /** No list is empty. The limit on a connection's open requests bounds each. */
  readonly held = new Map<Connection, HeldRequest[]>();
}
