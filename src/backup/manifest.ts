/**
 * The manifests and names of an archive's files. docs/internals/formats/backup.md has the rules.
 */

import type { EntryBounds, Lineage } from '../core/lineage.ts';
import type { LogPosition } from '../operator/backup/types.ts';
import { EXTENSION } from './places/place.ts';

/** Only a file with `recipients` has the later version, so earlier releases read all plain files. */
export const FORMAT_VERSION = { plain: 1, encrypted: 2 } as const;

/** A group's log through `index`, with every entry from before `time`. */
export interface Mark extends LogPosition {
  readonly group: number;
  /** The stamp of the entry at `index`. It is missing if the writer has not seen that entry. */
  readonly stamp?: number;
}

/** An entry that has been read from a group's log. It names the history up to there (ADR 0076). */
export type ReadEntry = Pick<Mark, 'group' | 'index' | 'term' | 'stamp'> &
  Partial<Pick<Mark, 'time'>>;

/** No entry has a later stamp than the time of its mark. */
export const boundsOfMark = ({ term, stamp, time }: ReadEntry): EntryBounds => ({
  term,
  earliest: stamp ?? 0,
  latest: stamp ?? time ?? Number.MAX_SAFE_INTEGER,
});

/** The chunks in bytes [start, end) of the file. */
export interface Section {
  readonly start: number;
  readonly end: number;
  readonly sha256: string;
}

export interface GroupState extends Mark {
  readonly keys: number;
  readonly revision: number;
  /** The state hash at `index`, in hexadecimal. */
  readonly hash: string;
  /** Missing: the cluster has none. */
  readonly tagPatterns?: string;
  /** Missing: the cluster has none. */
  readonly spreadPrefixes?: string;
  /** Only a backup from `recover` has it, because no log in the place tells where that one comes from. */
  readonly lineage?: Lineage;
}

export interface GroupLog extends Mark {
  /** It has the entries after this index. */
  readonly after: number;
  /** Where the file before it ends. */
  readonly from: number;
  /** None of its entries came before this log time, whatever their stamps say. */
  readonly quietUntil: number;
  /** In a merged file: the same for the entries from an index on, in rising order. */
  readonly quiet?: readonly (readonly [index: number, time: number])[];
}

export interface Gap {
  readonly after: number;
  readonly until: number;
}

export interface GroupHead extends Mark {
  /** The log should have the entries after this index, except in its gaps. */
  readonly first: number;
  readonly gaps: readonly Gap[];
}

interface Common {
  readonly cluster: string;
  /** The labels of the public keys that the data is encrypted to. Missing: the data is plain. */
  readonly recipients?: readonly string[] | undefined;
}

export interface FullManifest extends Common {
  readonly kind: 'full';
  /** Entries that `recover` has applied may be uncommitted, so no log continues its backup. */
  readonly origin: 'create' | 'follow' | 'recover';
  /** Why it holds less than what was acknowledged. Missing: the writer knew of no reason. */
  readonly incomplete?: string | undefined;
  /** `recover` has left out entries that changed, or may have changed, users or revocations. */
  readonly hasOldUsers?: true | undefined;
  /** The cluster admitted only clients with a certificate. */
  readonly needsCertificate?: true | undefined;
  readonly groups: readonly (GroupState & Section)[];
}

export interface LogManifest extends Common {
  readonly kind: 'log';
  readonly groups: readonly (GroupLog & Section)[];
}

export interface HeadManifest extends Common {
  readonly kind: 'head';
  readonly groups: readonly GroupHead[];
  /** The names of the snapshots that `follow` keeps. */
  readonly bases: readonly string[];
  /** How far back a restore must be able to go. Missing: that is unknown, so only --keep prunes. */
  readonly keepMs?: number | undefined;
  /** `follow` has ended because the cluster no longer has the history of this log. */
  readonly hasDiverged?: true;
}

/** What can be known of an encrypted full backup without a private key. */
export interface OutlineManifest extends Common, Pick<FullManifest, 'origin' | 'incomplete'> {
  readonly kind: 'outline';
  readonly groups: readonly (Mark & Pick<GroupState, 'keys' | 'revision'>)[];
  /** The last bytes of the backup, in hexadecimal. They tell it from another file of its name. */
  readonly tag: string;
  /** The backup's whole manifest as an age file, in base64. */
  readonly manifest: string;
}

export type Manifest = FullManifest | LogManifest | HeadManifest | OutlineManifest;

export const clockOf = ({ time, offset }: Pick<Mark, 'time' | 'offset'>): number => time - offset;

/** By the clocks. With several groups it is that of the latest. */
export const timeOfFull = ({ groups }: Pick<FullManifest, 'groups'>): number =>
  Math.max(...groups.map(clockOf));

export const keysIn = ({ groups }: Pick<FullManifest, 'groups'>): number =>
  groups.reduce((sum, { keys }) => sum + keys, 0);

export const shortId = (cluster: string): string => cluster.slice(0, 12);

export const headName = (cluster: string): string => `${shortId(cluster)}-head${EXTENSION}`;

export const outlineName = (name: string): string => `${name}.outline`;

export function fullName(cluster: string, origin: FullManifest['origin'], ms: number): string {
  const word = { create: 'full', follow: 'base', recover: 'recovered' }[origin];
  const time = new Date(ms).toISOString().replace(/[-:]/g, '');
  return `${shortId(cluster)}-${word}-${time}${EXTENSION}`;
}

/** When a full backup was begun, by its name. Null: the user has named it. */
export function timeInName(name: string): number | null {
  const parts = /^[0-9a-f]{12}-[a-z]+-(\d{4})(\d\d)(\d\dT\d\d)(\d\d)(\d\d\.\d{3}Z)\./.exec(name);
  return parts && Date.parse(`${parts[1]}-${parts[2]}-${parts[3]}:${parts[4]}:${parts[5]}`);
}

export const isBaseName = (name: string): boolean =>
  name.startsWith('-base-', 12) && timeInName(name) !== null;

export type LogRange = Omit<GroupLog, 'term' | 'stamp' | 'quietUntil' | 'quiet'>;

/** The name says all that planning needs, so that a restore opens only the files that it replays. */
export function logName(cluster: string, log: LogRange): string {
  const indexes = [log.after, log.index].map((index) => `${index}`.padStart(12, '0'));
  const fields = [log.group, ...indexes, log.from, log.time, log.offset];
  return `${shortId(cluster)}-log-${fields.join('-')}${EXTENSION}`;
}

export function rangeInName(name: string): LogRange | null {
  const fields = /^[0-9a-f]{12}-log((?:-\d{1,16}){6})\.apexkv$/.exec(name)?.[1];
  if (fields === undefined) return null;
  const [, group = 0, after = 0, index = 0, from = 0, time = 0, offset = 0] = fields
    .split('-')
    .map(Number);
  return { group, after, index, from, time, offset };
}
