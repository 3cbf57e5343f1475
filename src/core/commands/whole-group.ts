/** What the commands of operators and tools can do to a group as a whole. */

import { asciiBytes } from '../../base/text.ts';
import type { SettingChange } from '../settings.ts';
import type { Settings } from '../types.ts';
import { latin1 } from './arguments.ts';
import type { Span } from './collection.ts';
import type { KeySpace } from './key-space.ts';
import type { Run } from './row.ts';

export interface WholeGroup {
  readonly id: number;
  /** They include the changes of the running request. */
  readonly settings: Settings;
  owns(key: Span): boolean;
  flushAll(): void;
  /** If this command or a later one of the request fails, the request changes nothing. */
  undoOnError(): void;
  /** Lets the request exceed the quota as far as a source with the same quota may. */
  useStandbyLimit(): void;
  /** The request gets a revision, although it changes no key. */
  takeRevision(): void;
  /** They take effect when the request commits. */
  changeSettings(changes: readonly SettingChange[]): void;
  /** The request's revision becomes higher than this. */
  raiseRevision(floor: number): void;
}

/** Runs a command only in the group that its word 2 names. */
export const inGroup =
  (run: Run): Run =>
  (args, keys, out) =>
    args.integer(2) === keys.group.id ? run(args, keys, out) : out.error('ERR no such group');

/** This record of the catalog is `filling ATTEMPT` during a restore, and `done ATTEMPT` after it. */
export const RESTORE_RECORD = asciiBytes('restore');

export const restoreRecordIn = (keys: KeySpace): string =>
  latin1(keys.bytes(keys.catalog(RESTORE_RECORD)));

export const isBeingRestored = (keys: KeySpace): boolean =>
  restoreRecordIn(keys).startsWith('filling ');
