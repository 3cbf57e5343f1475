/** Places in the histories that a cluster follows. Each group stores its own with its data. */

/** The source in the mark of an etcd. Its history is etcd's cluster id, and its offset a revision. */
export const ETCD_SOURCE = 'etcd';

export interface Mark {
  /** One of several streams that are independent of each other, such as a master of a Redis Cluster. */
  readonly source: string;
  /** Names the history that the offset counts in. For Redis it is the replication id. */
  readonly history: string;
  /** The position in the history, which grows with every change. */
  readonly offset: number;
  /** The database that the stream has selected here. */
  readonly database: number;
  /** A mark has facts only if its source is a group of another cluster. */
  readonly facts?: GroupFacts;
}

/** What a promotion must know of a group that is gone. */
export interface GroupFacts {
  readonly revision: number;
  /** The revision of etcd's keys, or 0 if they were never used. */
  readonly etcdRevision: number;
  /** The time of the group's last entry, by the source's clocks. */
  readonly time: number;
  /** The term and stamp of that entry, and the state hash after it. Earlier versions stored none of them. */
  readonly term?: number;
  readonly stamp?: number;
  readonly hash?: string;
  /** An importer has found that the source's log no longer has that entry (history.ts). */
  readonly hasDiverged?: true;
  /** The state before a change that has arrived only in part. It is missing otherwise. */
  readonly whole?: Moment;
  /** Only the facts of group 0 have the settings, and not those of a released importer. */
  readonly settings?: StoredSettings;
  /** What would stop a switch-over at this point. It is missing if nothing would. */
  readonly obstacles?: readonly Obstacle[];
}

export interface Obstacle {
  readonly text: string;
  /** Only a gap of the copy has these two. Its part is named as for --allow-missing. */
  readonly part?: string;
  readonly count?: number;
  /** The operator may have chosen it, so the standby counts as healthy. */
  readonly isTolerated: boolean;
}

/** Returns the obstacles in the latest mark of each source. */
export function obstaclesIn(marks: Iterable<Mark>): Obstacle[] {
  const latest = new Map<string, Mark>();
  for (const mark of marks)
    if (mark.offset > (latest.get(mark.source)?.offset ?? -1)) latest.set(mark.source, mark);
  return [...latest.values()].flatMap(({ facts }) => facts?.obstacles ?? []);
}

/** The settings that differ from their defaults, by name. A value has one character for each byte. */
export type StoredSettings = Readonly<Record<string, string>>;

export type Moment = Pick<GroupFacts, 'revision' | 'time'>;

/** The latest mark of each source. */
export type Marks = ReadonlyMap<string, Mark>;

/** How far the importer has compared the contents of both sides. Only group 0 stores it. */
export interface ComparisonState {
  /** About how many keys are still to be compared. It is 0 only if none is. */
  readonly left: number;
  /** It grows while the comparison gets on. */
  readonly done: number;
  /** The number of keys that differ, and could not be repaired. `lines` describes the first few. */
  readonly differing: number;
  readonly lines: readonly string[];
}

type Row = [
  source: string,
  history: string,
  offset: number,
  database: number,
  facts?: GroupFacts | null,
  comparison?: ComparisonState,
];

export function positionOf(marks: Marks, comparison: ComparisonState | null = null): string {
  const rows = [...marks.values()].map(({ source, history, offset, database, facts }, at): Row => {
    const place = [source, history, offset, database] as const;
    if (at === 0 && comparison !== null) return [...place, facts ?? null, comparison];
    return facts === undefined ? [...place] : [...place, facts];
  });
  if (rows.length === 0) return '';
  // A position has one byte for each character, and the name of a key may have any.
  const escaped = (char: string): string =>
    `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return JSON.stringify(rows).replace(/[^ -~]/g, escaped);
}

const rowsIn = (position: string): Row[] => (position === '' ? [] : JSON.parse(position));

export const comparisonIn = (position: string): ComparisonState | null =>
  rowsIn(position)[0]?.[5] ?? null;

export function marksIn(position: string): Map<string, Mark> {
  return new Map(
    rowsIn(position).map(([source, history, offset, database, facts]) => [
      source,
      { source, history, offset, database, ...(facts && { facts }) },
    ]),
  );
}

export interface Span {
  readonly lowest: Mark;
  readonly highest: Mark;
}

/** Returns the groups' lowest and highest mark of a source, or null if a group lacks its snapshot. */
export function spanOf(groups: readonly { readonly marks: Marks }[], source: string): Span | null {
  const all = groups.flatMap(({ marks }) => marks.get(source) ?? []);
  all.sort((left, right) => left.offset - right.offset);
  return all.length < groups.length ? null : { lowest: all[0]!, highest: all.at(-1)! };
}

/** The present end of one source's history. */
export interface Tip extends Pick<Mark, 'source' | 'history' | 'offset'> {
  /** A token that changes when a client writes, but not when a key expires. */
  readonly writes: string;
}

/**
 * Returns the bytes of history that some group still lacks, or null if a group follows another
 * history, or none yet.
 */
export function bytesBehind(
  groups: readonly { readonly marks: Marks }[],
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

/** Whether every group has a whole copy of each of these histories, as it was at its tip or earlier. */
export const isCopyOf = (
  groups: readonly { readonly marks: Marks }[],
  tips: readonly Tip[],
): boolean =>
  bytesBehind(groups, tips) !== null &&
  tips.every(({ source, offset }) => spanOf(groups, source)!.highest.offset <= offset);
