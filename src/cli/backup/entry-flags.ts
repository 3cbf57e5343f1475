/** The flags with which `kv recover` and `kv restore` leave entries out. */
import { type Command, InvalidArgumentError } from 'commander';
import { type EntryName, parseEntryName } from '../../backup/entries/names.ts';
import { Omissions } from '../../backup/entries/omissions.ts';
import type { Progress } from '../../terminal/progress.ts';

export interface EntryFlags {
  readonly skipEntry?: readonly EntryName[];
  readonly beforeEntry?: readonly EntryName[];
}

export const withEntryFlags = (command: Command): Command =>
  command
    .option(
      '--skip-entry <group:index>',
      "leave out this log entry's writes; GROUP:INDEX:REQUEST leaves out only one request; repeatable",
      addSkip,
    )
    .option(
      '--before-entry <group:index>',
      "replay the group's log only up to the entry before this one; repeatable",
      addStop,
    );

export function wholeEntry(text: string): EntryName {
  const name = parseEntryName(text);
  if (name?.request === null) return name;
  throw new InvalidArgumentError('Expected GROUP:INDEX, such as 0:57.');
}

function addSkip(text: string, earlier: readonly EntryName[] = []): EntryName[] {
  const name = parseEntryName(text);
  if (name !== null) return [...earlier, name];
  throw new InvalidArgumentError('Expected GROUP:INDEX or GROUP:INDEX:REQUEST, such as 0:57.');
}

function addStop(text: string, earlier: readonly EntryName[] = []): EntryName[] {
  const name = wholeEntry(text);
  if (earlier.every(({ group }) => group !== name.group)) return [...earlier, name];
  throw new InvalidArgumentError('Expected at most one entry of each group.');
}

/** Null: the flags name no entry. */
export function omissionsOf(flags: EntryFlags, progress: Progress): Omissions | null {
  const { skipEntry: skips = [], beforeEntry: stops = [] } = flags;
  return skips.length + stops.length === 0 ? null : new Omissions({ skips, stops }, progress);
}
