/**
 * The leader of a group copies the catalog's settings into it.
 *
 * An earlier leader may have copied newer settings than this node's catalog has. So a new leader
 * waits until the two agree, or until its catalog has all that was committed before its election.
 * The feature level needs no such wait, because it only rises.
 */
import { millis } from '../../base/units.ts';
import { encodeCommand } from '../../core/command.ts';
import { changesBetween, checkChanges, encodeChanges } from '../../core/settings.ts';
import { OPERATION } from '../../core/types.ts';
import type { Group } from '../group.ts';
import { mayProposeOwn, proposeOwn } from '../proposals/own-entries.ts';
import { ageOf, STEP_DOWN_TIMEOUTS } from '../replication/freshness.ts';
import type { PlacementView } from './view.ts';

/** It does not ask the members for their levels: the catalog's leader has, and one may be dead by now. */
export function copySettings(node: PlacementView, group: Group, catalog: Group): void {
  const { settings } = group.store;
  if (settings === null || !mayProposeOwn(group)) return;
  const wanted = changesBetween(settings, catalog.store.settings!).filter(
    (change) => checkChanges(settings, [change]) === null,
  );
  const level = wanted.filter(({ name }) => name === 'featureLevel');
  const { membership, raft } = group;
  if (membership.copying?.term !== raft.currentTerm) {
    // The catalog's age may come from a leader that was deposed so long ago.
    const from = millis(node.now + STEP_DOWN_TIMEOUTS * node.config.electionTimeoutMs);
    membership.copying = { term: raft.currentTerm, from, isSafe: false };
  }
  const { copying } = membership;
  copying.isSafe ||=
    wanted.length === level.length || node.now - ageOf(node, catalog) >= copying.from;
  const changes = copying.isSafe ? wanted : level;
  if (changes.length === 0) return;
  const value = encodeChanges(changes);
  proposeOwn(node, group, encodeCommand({ operation: OPERATION.SETTINGS, value }));
}
