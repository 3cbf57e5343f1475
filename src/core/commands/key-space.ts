/**
 * The keys of one database, as a running command sees them. Changes take effect together when the
 * request ends, and only if they fit the quota.
 *
 * Each type of value has its own way to get a key, so a command cannot mistake one for another.
 */
import type { Arguments } from './arguments.ts';

/** It stays current while the request runs. */
export interface StringKey {
  readonly exists: boolean;
}

export interface KeySpace {
  /** The key that a word names. */
  string(args: Arguments, word: number): StringKey;
  /** The value, which the caller must not change. It is empty for a missing key. */
  bytes(key: StringKey): Uint8Array;
  /** Sets the value and keeps the expiry. `value` must not change afterwards. */
  change(key: StringKey, value: Uint8Array): void;
  /** Sets the value and removes the expiry. */
  replace(key: StringKey, value: Uint8Array): void;
  remove(key: StringKey): void;
  /** Counts bytes that the command will process. False: the request is too large, so do nothing. */
  charge(bytes: number): boolean;
}
