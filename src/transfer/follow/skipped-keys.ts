/**
 * Keeps a copy right when the source renames or copies a key that the move has left out (module-data.ts).
 *
 * The importer keeps no list of those keys, so it can resume as usual. Most commands do nothing to a
 * missing key, as DEL and PEXPIREAT. Only those that give a key a new name need care.
 */

import { textOf } from '../../core/protocol/resp/client.ts';
import { existsAfter, isRenaming } from '../replayed/renaming.ts';
import { type Change, targetDatabaseOf } from '../replayed/stream-words.ts';
import { removalOf } from './module-data.ts';
import type { CommandSink } from './sink.ts';
import type { Unit } from './units.ts';

export const hasRenaming = ({ changes }: Unit): boolean => changes.some(isRenaming);

/**
 * A key that was left out may be renamed or copied over one that the cluster has. Such a command becomes
 * the removal of its target. Only the cluster can tell which keys it lacks, so this waits for it.
 */
export async function withoutModuleKeys(sink: CommandSink, unit: Unit): Promise<Unit> {
  const kept: Unit = { changes: [], mark: unit.mark };
  for (const change of unit.changes) {
    const isKept = !isRenaming(change) || (await hasSource(sink, kept, change));
    kept.changes.push(isKept ? change : removalOf(change.args, 2, targetDatabaseOf(change)));
  }
  return kept;
}

/** `before` has the earlier changes of the same unit. */
async function hasSource(sink: CommandSink, before: Unit, renaming: Change) {
  const [key, name] = [renaming.args.view(1), renaming.args.text(1)];
  const group = sink.fence.ring.ownerOf(key, 0, key.length);
  // The target's group commits first if it needs this one's data (routing.ts). So if only this group
  // has the unit, from an earlier importer, the target's group needed nothing.
  if (sink.has(group, before.mark)) return false;
  let { database } = renaming;
  for (const change of before.changes.toReversed()) {
    const exists = existsAfter(change, name, database);
    if (exists !== null) return exists;
    database = databaseBefore(change, name, database);
  }
  await sink.drain([group]);
  return textOf(await sink.fence.demand(['EXISTS', key], database)) === '1';
}

/** Returns the database that a key was in before a change that left it in `database`. */
function databaseBefore(change: Change, name: string, database: number): number {
  const { command, args } = change;
  if (command.name === 'swapdb') {
    const [left, right] = [args.integer(1)!, args.integer(2)!];
    return database === left ? right : database === right ? left : database;
  }
  const isMoved = command.name === 'move' && args.text(1) === name;
  return isMoved && targetDatabaseOf(change) === database ? change.database : database;
}
