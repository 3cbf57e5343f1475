/**
 * Data below the lowest served feature level: the node stops, or it raises the level (ADR 0018).
 *
 * 1. A raise cannot be undone, so only `--raise-level` starts one. Without the flag, a node stops if
 *    neither its snapshots nor its log have a served level. If it has lost its state, it first gets one.
 * 2. A raise in the log needs no flag, because an operator has asked for it. It may not be committed,
 *    so the node admits no client until it has applied it. If it is lost, rule 1 applies.
 * 3. The catalog's leader proposes the raise, and the other groups copy it (placement/settings.ts).
 *    It does not wait for absent members. Those that are too old for the level count as absent,
 *    because inputs.ts drops their frames. So the quorum that commits the raise can also apply it.
 * 4. A node that has started with old data and the flag admits no client until all its replicas are raised.
 * 5. A raised replica takes a snapshot, so that later starts and new members do not begin below the raise.
 */
import { NOBODY, ZERO_INDEX } from '../../base/units.ts';
import { encodeCommand } from '../../core/command.ts';
import { controlEntriesAfter, lastIndex } from '../../core/raft/log.ts';
import { encodeChanges } from '../../core/settings.ts';
import { CATALOG_GROUP, OPERATION } from '../../core/types.ts';
import { failNode, findGroup } from '../common.ts';
import type { Group } from '../group.ts';
import { mayProposeOwn, proposeOwn } from '../proposals/own-entries.ts';
import {
  isServed,
  levelOf,
  levelSetBy,
  loggedLevel,
  tooOld,
} from '../replication/feature-level.ts';
import type { LifecycleView } from './view.ts';

/** Call it once the boot has loaded the groups. It applies rules 1 and 4. */
export function checkStoredLevel(node: LifecycleView): void {
  const { levelMin, raisesLevel } = node.config;
  const level = Math.max(0, ...node.groups.map(loggedLevel));
  // Without its snapshot, a log shows only a lower bound: apply may have refused the level of an entry.
  const isKnown = level > 0 && findGroup(node, CATALOG_GROUP)?.rebuild === null;
  if (raisesLevel) node.oldLevel.isRaising = node.groups.some((it) => startsBelow(it, levelMin));
  else if (isKnown && level < levelMin) failNode(node, tooOld(level));
}

/** Whether the replica's snapshot, or else its first entry, has a lower level. */
function startsBelow(group: Group, levelMin: number): boolean {
  const [first] = controlEntriesAfter(group.raft.log, ZERO_INDEX);
  const level = levelOf(group) || (first === undefined ? 0 : levelSetBy(first));
  return level > 0 && level < levelMin;
}

/** After apply, and before the node decides whether it admits clients. */
export function followOldLevel(node: LifecycleView): void {
  if (node.phase !== 'serving') return;
  const { oldLevel, groups } = node;
  for (const group of node.awake) snapshotIfRaised(node, group);
  oldLevel.isRaising &&= groups.some((it) => lastIndex(it.raft.log) > 0 && !isServed(node, it));
  const catalog = findGroup(node, CATALOG_GROUP);
  const isOld = catalog !== null && isOldReplica(node, catalog);
  oldLevel.refusesClients = isOld || oldLevel.isRaising;
  if (!isOld) return;
  if (node.config.raisesLevel) proposeRaise(node, catalog);
  else if (isRaiseMissing(node, catalog)) failNode(node, tooOld(levelOf(catalog)));
}

const isOldReplica = (node: LifecycleView, group: Group): boolean =>
  levelOf(group) > 0 && !isServed(node, group);

/** Rule 5. */
function snapshotIfRaised(node: LifecycleView, group: Group): void {
  const { oldGroups } = node.oldLevel;
  if (isOldReplica(node, group)) oldGroups.add(group.id);
  else if (isServed(node, group) && oldGroups.delete(group.id)) group.saving.isWanted = true;
}

/** Rule 3. */
function proposeRaise(node: LifecycleView, catalog: Group): void {
  if (!mayProposeOwn(catalog)) return;
  const value = encodeChanges([{ name: 'featureLevel', value: node.config.levelMin }]);
  proposeOwn(node, catalog, encodeCommand({ operation: OPERATION.SETTINGS, value }));
}

/** Whether the replica has applied all that its leader has committed, and no raise follows in its log. */
function isRaiseMissing({ config }: LifecycleView, catalog: Group): boolean {
  const { raft, store, freshness } = catalog;
  if (raft.leader === NOBODY || store.appliedTerm !== raft.currentTerm) return false;
  return (
    store.appliedIndex >= freshness.leaderCommitIndex && loggedLevel(catalog) < config.levelMin
  );
}
