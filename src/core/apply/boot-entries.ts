/** Finds the log entries whose changes of the catalog a starting node must expect before it has applied them. */

import { newCommandView, readCommand } from '../command.ts';
import type { Arguments } from '../commands/arguments.ts';
import type { Command } from '../commands/row.ts';
import { ListReader } from '../engine/transactions/payload-reader.ts';
import { ENTRY_HEADER_BYTES, ENTRY_KIND, entryKind } from '../entry.ts';
import { decodeChanges, decodeFormation } from '../settings.ts';
import { OPERATION } from '../types.ts';
import { storeCommand } from './table.ts';

type CommandTest = (command: Command, args: Arguments) => boolean;

const changesUsers: CommandTest = ({ record }) => record === 'users' || record === 'revoked';

function setsRedelivery({ record }: Command, args: Arguments): boolean {
  for (let word = 2; record === 'settings' && word < args.count; word += 2) {
    if (args.is(word, 'REDELIVER-PREFIXES')) return true;
  }
  return false;
}

const mattersAtBoot: CommandTest = (command, args) =>
  changesUsers(command, args) || setsRedelivery(command, args);

/**
 * Selects the entries of commands that `mayChangeUsers` and `mayStartRedelivery` look for. The
 * function keeps its last entry in memory.
 */
export function newBootFilter(): (entry: Uint8Array) => boolean {
  const list = new ListReader(storeCommand);
  return (entry) => hasCommand(entry, mattersAtBoot, list);
}

/** Whether one of the entries may change the users or the revoked certificates. */
export function mayChangeUsers(entries: readonly Uint8Array[]): boolean {
  const list = new ListReader(storeCommand);
  return entries.some((entry) => hasCommand(entry, changesUsers, list));
}

/** Whether the entry may give `redeliver-prefixes` a prefix. */
export function mayStartRedelivery(entry: Uint8Array): boolean {
  if (entryKind(entry) === ENTRY_KIND.FORMATION) {
    const formation = decodeFormation(entry, ENTRY_HEADER_BYTES, entry.length);
    return formation !== null && formation.settings.named.redeliverPrefixes.length > 0;
  }
  if (entryKind(entry) !== ENTRY_KIND.COMMANDS) return false;
  const view = newCommandView();
  if (!readCommand(entry, ENTRY_HEADER_BYTES, entry.length, view)) return false;
  if (view.operation !== OPERATION.SETTINGS) return hasCommand(entry, setsRedelivery);
  const changes = decodeChanges(entry, view.valueAt, view.valueAt + view.valueBytes) ?? [];
  return changes.some(({ name }) => name === 'redeliverPrefixes');
}

/** It tests only the commands that change the catalog's records. Those come first in their payload. */
function hasCommand(
  entry: Uint8Array,
  test: CommandTest,
  list = new ListReader(storeCommand),
): boolean {
  if (entryKind(entry) !== ENTRY_KIND.COMMANDS) return false;
  const [view, { length }] = [newCommandView(), entry];
  for (let at = ENTRY_HEADER_BYTES; at < length; at += view.size) {
    if (!readCommand(entry, at, length, view)) break;
    if (view.operation !== OPERATION.COMMANDS) continue;
    list.begin(entry, view.valueAt, view.valueAt + view.valueBytes);
    for (let left = list.conditions === 0 ? list.commands : 0; left > 0; left--) {
      const command = list.nextCommand() ? storeCommand(list.args) : null;
      if (command === null || command.record === null) break;
      if (test(command, list.args)) return true;
    }
  }
  return false;
}
