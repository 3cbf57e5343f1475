/** The server that a cluster follows, as a comparison and a cut-over see it. */
import type { ClusterConnection } from '../connection.ts';
import type { KeyReader } from '../reader.ts';
import type { GroupStatus } from './fence.ts';
import { spanOf } from './marks.ts';

/** The present end of one source's history. */
export interface Tip {
  readonly source: string;
  readonly history: string;
  readonly offset: number;
  /** It changes when a client writes, but not when a key expires. */
  readonly writes: string;
}

/** The keys of one source. */
export interface OriginKeys {
  /** Those that have keys. */
  readonly databases: readonly { readonly index: number; readonly keys: number }[];
  /** Only a cluster has etcd's keys. They are read through this. */
  readonly etcd?: ClusterConnection;
  /** It reads the selected database. */
  readonly reader: KeyReader;
  select(database: number): Promise<void>;
  /** Those of the keys that belong to this source, but do not exist. */
  missing(keys: readonly Uint8Array[]): Promise<Uint8Array[]>;
}

export interface Origin {
  /** For messages. */
  readonly name: string;
  /** By default offsets count bytes. */
  readonly distanceText?: (offsets: number) => string;
  tips(): Promise<Tip[]>;
  /** Each is closed when the next is asked for. */
  keys(): AsyncIterable<OriginKeys>;
}

/** The bytes of history that some group still lacks. Null: it follows another history, or none yet. */
export function bytesBehind(
  groups: readonly Pick<GroupStatus, 'marks'>[],
  tips: readonly Tip[],
): number | null {
  let bytes = 0;
  for (const { source, history, offset } of tips) {
    const span = spanOf(groups, source);
    if (span?.lowest.history !== history || span.highest.history !== history) return null;
    bytes += Math.max(0, offset - span.lowest.offset);
  }
  return bytes;
}
