/** The server that a cluster follows, as a comparison and a cut-over see it. */

import type { Tip } from '../../core/switch-over/marks.ts';
import type { ClusterConnection } from '../connection.ts';
import type { KeyReader } from '../reader.ts';
import type { Counts } from '../safety/counts.ts';
import type { Fence } from './fence.ts';

/** The keys of one source. */
export interface OriginKeys {
  /** Those that have keys. */
  readonly databases: readonly { readonly index: number; readonly keys: number }[];
  /** If the source is a cluster, its other parts are read through this. */
  readonly cluster?: ClusterConnection;
  /** It reads the selected database. */
  readonly reader: KeyReader;
  select(database: number): Promise<void>;
  /** Those of the keys that belong to this source, but do not exist. */
  missing(keys: readonly Uint8Array[]): Promise<Uint8Array[]>;
}

/** What the importer's loop and a cut-over need of any source. */
export interface Followed {
  /** For messages. */
  readonly name: string;
  /** By default offsets count bytes. */
  readonly distanceText?: (offsets: number) => string;
  tips(): Promise<Tip[]>;
  /** The numbers of keys that its servers report. It does not rely on what `keys` finds. */
  counts(): Promise<Counts>;
  /** Counts the target's keys in the same way. By default these are the keys of its databases. */
  readonly heldCounts?: (target: Fence) => Promise<Counts>;
}

/** A source with Redis' types of keys. */
export interface Origin extends Followed {
  /** Each is closed when the next is asked for. */
  keys(): AsyncIterable<OriginKeys>;
}
