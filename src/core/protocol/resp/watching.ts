/** What CHANGES and CLIENT TRACKING ask of the node (node/watch), and cursors as text. */
import type { Named } from '../../access/categories.ts';
import { ACCESS, type Rights } from '../../access/rights.ts';
import { latin1Bytes } from '../../commands/arguments.ts';
import { READS } from '../../commands/row.ts';
import { GROUPS_MAX } from '../../settings.ts';

export const WATCH_ID_BYTES_MAX = 64;
export const PREFIX_BYTES_MAX = 1024;
const CLUSTER_DIGITS = 8;
export const CURSOR_BYTES_MAX = CLUSTER_DIGITS + 17 * GROUPS_MAX;

export interface Cursor {
  /** The start of the cluster's id. Null: it was left out. */
  readonly cluster: string | null;
  /** By group. */
  readonly revisions: readonly number[];
}

export function readCursor(text: string): Cursor | null {
  const [, cluster = null, list] = /^(?:([0-9a-f]{8}):)?(\d+(?:,\d+)*)$/.exec(text) ?? [];
  const revisions = list?.split(',').map(Number) ?? [];
  const isValid = revisions.length > 0 && revisions.every(Number.isSafeInteger);
  return isValid ? { cluster, revisions } : null;
}

export const cursorText = (clusterId: string, revisions: readonly number[]): string =>
  `${clusterId.slice(0, CLUSTER_DIGITS)}:${revisions.join(',')}`;

/** The keys of a watch. */
export interface Scope {
  readonly database: number;
  /** One character for each byte. */
  readonly name: string;
  readonly isPrefix: boolean;
}

export interface WatchRequest extends Scope {
  readonly id: string;
  readonly after: Cursor | null;
  readonly hasValues: boolean;
}

const WATCH: Named = { name: 'changes|watch', flags: READS, group: 'generic' };

export function allowsScope(rights: Rights, { database, name, isPrefix }: Scope): boolean {
  if (!rights.allows(WATCH)) return false;
  if (isPrefix) return rights.allowsKeys(ACCESS.READ, database, name);
  return rights.allowsKey(ACCESS.READ, database, latin1Bytes(name), 0, name.length);
}

/** A connection's options of CLIENT TRACKING. */
export interface Tracking {
  readonly mode: 'default' | 'optin' | 'optout' | 'bcast';
  /** The connection that gets the invalidations. 0: this one. */
  redirect: number;
  isRedirectBroken: boolean;
  noLoop: boolean;
  readonly prefixes: string[];
  /** CLIENT CACHING has made an exception for the next command. */
  isException: boolean;
}

/** The part of a Redis connection's state that the node uses here. */
export interface Observer {
  readonly connection: number;
  readonly isResp3: boolean;
  readonly login: { readonly rights: Rights };
  readonly tracking: Tracking | null;
}

export interface Watching {
  /** The node keeps a history of changes. */
  readonly isEnabled: boolean;
  /** These three return false if the id is in use, or unknown. Pushes follow in later steps. */
  watch(observer: Observer, request: WatchRequest): boolean;
  sync(observer: Observer, id: string): boolean;
  unwatch(observer: Observer, id: string): boolean;
  /** Its `tracking` has changed. False: the node has no room for its prefixes. */
  track(observer: Observer): boolean;
  /** It is about to read these keys, or has written them at this revision. */
  noteReads(observer: Observer, keys: readonly string[]): void;
  noteWrites(observer: Observer, keys: readonly string[]): (revision: number) => void;
  /** It is about to run scripts. Their reply tells which keys they have read. Null: unknown ones. */
  noteScripts(observer: Observer): (keys: readonly string[] | null) => void;
  /** If it tracks keys, it is told to drop its cache, after the replies that are open now. */
  dropCache(observer: Observer): void;
  /** Ends its watches and its tracking without a push. */
  leave(observer: Observer): void;
}

/** For a protocol machine that runs without a node. */
export const NO_WATCHING: Watching = {
  isEnabled: false,
  watch: () => false,
  sync: () => false,
  unwatch: () => false,
  track: () => false,
  noteReads: () => {},
  noteWrites: () => () => {},
  noteScripts: () => () => {},
  dropCache: () => {},
  leave: () => {},
};
