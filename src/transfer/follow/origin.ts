/** The server that a cluster follows, as a comparison and a cut-over see it. */

import type { HistoryAnswer } from '../../core/switch-over/history.ts';
import type { Mark, Marks, Tip } from '../../core/switch-over/marks.ts';
import type { ClusterConnection } from '../connection.ts';
import type { KeyReader } from '../reader.ts';
import type { Counts } from '../safety/counts.ts';
import type { Named } from '../switch-over/advice.ts';
import type { Fence } from './fence.ts';

/** The keys of one source. */
export interface OriginKeys {
  /** The databases that have keys. */
  readonly databases: readonly { readonly index: number; readonly keys: number }[];
  /** If the source is a cluster, its other parts are read through this. */
  readonly cluster?: ClusterConnection;
  /** The reader of the selected database. */
  readonly reader: KeyReader;
  select(database: number): Promise<void>;
}

/** What the importer's loop and a cut-over need of any source. */
export interface Followed extends Pick<Named, 'name' | 'distanceText'> {
  tips(): Promise<Tip[]>;
  /** Only a cluster has this. It tells what the source knows of the entry that a mark names. */
  readonly historyAt?: (mark: Mark) => Promise<HistoryAnswer>;
  /** Returns the numbers of keys that the source's servers report, independently of what `keys` finds. */
  counts(): Promise<Counts>;
  /** Counts the target's keys in the same way. By default these are the keys of its databases. */
  readonly heldCounts?: (target: Fence) => Promise<Counts>;
}

/** A source that cannot be sealed, so that its clients can go on writing after a cut-over. */
export interface Unsealed extends Followed {
  /** Whether a client may have written after these marks of the source's present histories. */
  mayHaveWritten(since: Marks): Promise<boolean>;
}

/** A source with Redis' types of keys. */
export interface Origin extends Followed {
  /** Only a Redis has this. If it is true, the keys of modules are not counted, and are no differences. */
  readonly skipsModuleData?: boolean;
  /** Yields the keys of each of the source's servers. Each item is closed when the next is asked for. */
  keys(): AsyncIterable<OriginKeys>;
}
