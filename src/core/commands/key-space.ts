/**
 * The keys of one database, as a running command sees them. Changes take effect together when the
 * request ends, and only if they fit the quota.
 *
 * Each type of value has its own way to get a key, so a command cannot mistake one for another.
 */

import type { RequestMeter } from '../budget/meter.ts';
import type { Arguments } from './arguments.ts';
import type { StringPart } from './cells/blocks.ts';
import type { Collection, CollectionType, Span } from './collection.ts';
import type { KeyEvent } from './events.ts';
import type { WholeGroup } from './whole-group.ts';

/** It stays current while the request runs. */
export interface StringKey {
  readonly exists: boolean;
  /** A TYPE. A string has one of two, which `isString` accepts. */
  readonly type: number;
  /** 0 if it is missing. */
  readonly revision: number;
}

export interface KeySpace extends RequestMeter {
  /** The group's feature level. A new option or a changed result must depend on it. */
  readonly level: number;
  /** The key that a word names. Null: it has another type. With `isHeadOnly`, only `bytes`, `range` and `edit` fetch a cold value. */
  string(args: Arguments, word: number, isHeadOnly?: boolean): StringKey | null;
  /** A key of any type, only for `replace` and `remove`. */
  anyKey(args: Arguments, word: number): StringKey;
  /** The same for a name that is no word, with `isHeadOnly`. `name` must not change. */
  named(name: Uint8Array): StringKey;
  /** The key that a word names. Null: it has another type. */
  collection(args: Arguments, word: number, type: CollectionType): Collection | null;
  /** Like `collection`, but missing keys share one empty collection, which the command must not change. */
  sourceCollection(args: Arguments, word: number, type: CollectionType): Collection | null;
  /** The TYPE of the key that a word names. Null: it is missing. */
  typeOf(args: Arguments, word: number): number | null;
  /** An empty collection without a key, for `assign`. Only a command that writes may ask for one. */
  fresh(type: CollectionType): Collection;
  /** Replaces a key of any type, and its expiry, by a fresh collection. An empty one deletes it. */
  assign(args: Arguments, word: number, fresh: Collection): void;
  /** Counted from the last `isDue`, so much work, or as many bytes of the reply, cannot make that true. */
  readonly slack: number;
  /** Counts work that holds no memory as so many visits of cells. Only from the capability `leanRemovals` on. */
  visit(cells: number): void;
  /** Whether 1/`share` of the request's limits on replies and on work is still unused. */
  hasRoom(share: number): boolean;
  /** The limit on a value that is no string. */
  readonly valueBytesMax: number;
  /** What to `charge` for one copy of so many bytes of a value above 8 MiB. */
  workOfLongValue(bytes: number): number;
  /** What a request that drains a queue may still add to the quota. It can be negative. */
  readonly spareBytes: number;
  readonly isInScript: boolean;
  /** What the command has written is sent at each yield, so it cannot go back to a mark (ADR 0133). */
  readonly isStreamed: boolean;
  /** It is the only command of a request that is not in the log. Its work may differ between replicas. */
  readonly isLoneRead: boolean;
  /** This group has all keys. */
  readonly isOnlyGroup: boolean;
  /** This group is the only one, or the home group. So it has all keys that are not spread. */
  readonly isHome: boolean;
  /** The cluster's spread prefixes, with spaces between them. Without a home group it is empty. */
  readonly spreadPrefixes: string;
  /** Whether the key belongs to this group. */
  holdsKey(key: Uint8Array): boolean;
  /** Whether all keys that start with these bytes belong to this group. */
  holdsPrefix(bytes: Uint8Array): boolean;
  /** Only with USES_RIGHTS: whether the caller may read every key of the database. */
  readonly mayReadAll: boolean;
  /** The same for one key, and for all keys with a prefix. Names have one character for each byte. */
  mayRead(key: string): boolean;
  mayReadPrefix(prefix: string): boolean;
  /** A random number below `bound`. In a write it is the same on every replica. */
  below(bound: number): number;
  /** The same for a command that changes nothing, so that the revision cannot vary its choices. */
  sample(bound: number): number;
  /** 32 bits of a hash that clients cannot predict. It is the same on every replica. */
  hashOf(bytes: Span): number;
  /** The time by the clocks in milliseconds. In a write it comes from the entry's stamp. */
  readonly clockMs: number;
  /** Only an importer writes, to one group at a time, and a time in the past removes nothing. */
  readonly isFollowing: boolean;
  /** A record of the catalog. `name` must not change. */
  catalog(name: Uint8Array): StringKey;
  readonly group: WholeGroup;
  readonly database: number;
  /** The revision that the request gets if it changes anything. */
  readonly revision: number;
  /** 0 for a missing key. */
  length(key: StringKey): number;
  /** The longest string that a client may write, and the longest that is written in one piece. */
  readonly stringBytesMax: number;
  readonly plainBytesMax: number;
  /** The setting `request-memory`. */
  readonly memoryBytesMax: number;
  /** The value, which the caller must not change. It is empty for a missing key, and if a long one makes the request too large. */
  bytes(key: StringKey): Uint8Array;
  /** Like `bytes`, but only those in [from, to). It costs nothing for the others. */
  range(key: StringKey, from: number, to: number): Uint8Array;
  /**
   * The next bytes that are stored within [from, to), which the value has. Those before them are zeros. Null: all
   * are. A value in one piece is one part. The bytes are valid until the next call, or the next pause.
   */
  partAt(key: StringKey, from: number, to: number): StringPart | null;
  /** One byte that the value has. */
  byteAt(key: StringKey, offset: number): number;
  /** Starts a change that keeps the expiry. Pads the value with zeros to at least `length` bytes. */
  edit(key: StringKey, length: number): void;
  /** Overwrites a part of the value. The same command must have called `edit`. */
  write(key: StringKey, offset: number, bytes: Uint8Array): void;
  /** Sets the value and removes the expiry. `value` must not change afterwards. */
  replace(key: StringKey, value: Uint8Array): void;
  /** A long string of zeros without a key, for `writeBlocks` and `adopt`. */
  freshBlocks(length: number): Collection;
  writeBlocks(string: Collection, offset: number, bytes: Uint8Array): void;
  /** As `replace`, for a long string in blocks. It is fresh, or its key goes. */
  adopt(key: StringKey, string: Collection): void;
  /** Memory with any contents, for a new value. It lasts until the request ends. */
  allocate(length: number): Uint8Array;
  /** As `replace`, for a string or a missing key, but it keeps the expiry. */
  update(key: StringKey, value: Uint8Array): void;
  remove(key: StringKey): void;
  /** Gives a key the request's revision, if it exists. */
  touch(key: StringKey): void;
  /** The request attaches keys to a lease, so eviction must spare those with its revision. */
  noteAttached(): void;
  /** The key must exist for these two. -1: it does not expire. */
  timeToLive(key: StringKey): number;
  expireIn(key: StringKey, ms: number): void;
  /**
   * For a command whose events depend on what it finds: those of the key that it has changed, if any.
   * Null: it does not even have those of its row.
   */
  nameEvents(events: readonly KeyEvent[] | null): void;
  /** The request's later commands fail without running. Inside a script it does nothing. */
  skipRest(): void;
  /** Sends word 2 to the channel in word 1. Like a change, it gives the request a revision. */
  publish(args: Arguments, isShard: boolean): void;
}

/** The bytes [from, to) that GETRANGE returns. As in Redis 7, an end before the start of the value counts as its first byte. */
export function byteRange(length: number, first: number, last: number) {
  const from = Math.max(0, first < 0 ? length + first : first);
  const to = Math.min(length, Math.max(0, last < 0 ? length + last : last) + 1);
  return { from, to: last < first && first < 0 ? from : Math.max(from, to) };
}

/** New blocks cannot leave memory before their request ends. They may fill this share of `request-memory`. */
const BLOCKS_SHARE = 3 / 4;

/** Whether one request can write these blocks. */
export const fitsMemory = ({ bytes }: Collection, memoryBytesMax: number): boolean =>
  bytes <= BLOCKS_SHARE * memoryBytesMax;

export const tooManyBlocksText = (memoryBytesMax: number): string =>
  `ERR the result exceeds ${Math.floor(BLOCKS_SHARE * memoryBytesMax)} bytes without its blocks of zeros, ` +
  'which is 3/4 of request-memory. Write it in parts with SETRANGE';

/** The error of a command that needs a string of this length in one piece. Null: the string is short enough. */
export function notWholeText(length: number, memoryBytesMax: number): string | null {
  const bytesMax = Math.floor(memoryBytesMax / 4);
  if (length <= bytesMax) return null;
  return `ERR this command takes a string of at most ${bytesMax} bytes, which is 1/4 of request-memory. Read it with GET or GETRANGE`;
}
