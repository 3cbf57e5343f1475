/** Entries that a leader proposes by itself, from what it has applied: one at a time. */

import { encodeCommand } from '../../core/command.ts';
import { encodeCommandList } from '../../core/commands/payload.ts';
import { ENTRY_KIND } from '../../core/entry.ts';
import { signed } from '../../core/protocol/authors.ts';
import { OPERATION } from '../../core/types.ts';
import type { Group } from '../group.ts';
import { entryOf } from '../group-state/batch.ts';
import { stepRaft } from '../replication/step-raft.ts';
import { hasDiskSpace } from '../storage/disk-space.ts';
import { hasLogSpace } from '../storage/log-limits.ts';
import type { OwnEntryView } from './view.ts';

/**
 * Whether this node leads, and has applied what earlier leaders wrote and its own last entry.
 *
 * An own entry of an earlier term either precedes this term's first entry or was truncated. An idle
 * log never reaches the index of a truncated entry again, so the leader must not wait for it.
 */
export function mayProposeOwn({ raft, store, membership: { ownEntry } }: Group): boolean {
  if (raft.leading === null) return false;
  const awaited = ownEntry?.term === raft.currentTerm ? ownEntry.index : raft.leading.noopIndex;
  return store.appliedIndex >= awaited;
}

/** Returns whether it was accepted. */
export function proposeOwn(node: OwnEntryView, group: Group, command: Uint8Array): boolean {
  const bytes = entryOf(command);
  if (!hasLogSpace(node, bytes.length) || !hasDiskSpace(node, bytes.length)) return false;
  const entryKind = ENTRY_KIND.COMMANDS;
  const event = { kind: 'propose', entryKind, count: 1, bytes, wall: node.wall } as const;
  const outcome = stepRaft(node, group, event);
  if (outcome.kind !== 'accepted') return false;
  group.membership.ownEntry = { term: group.raft.currentTerm, index: outcome.index };
  return true;
}

const NO_AUTHOR = new Uint8Array(0);

export function proposeWords(
  node: OwnEntryView,
  group: Group,
  words: readonly string[],
  author: Uint8Array = NO_AUTHOR,
): boolean {
  const value = encodeCommandList([{ words }]);
  const fields = { operation: OPERATION.COMMANDS, value, ...signed(author) };
  return proposeOwn(node, group, encodeCommand(fields));
}
