/**
 * Feature levels keep replicas of different versions in agreement (ADR 0018).
 *
 * 1. A level arrives in a formation entry, a settings change (which has its own entry) or a
 *    snapshot. A node that does not know it stops, before it applies the log by the wrong rules.
 *    The disk stays unchanged, so a later version can continue.
 * 2. The catalog's leader proposes a level only if every node has named it. Other groups copy it.
 * 3. An operation of a higher level than the cluster's is refused before it is proposed.
 * 4. A command of a higher level is unknown, as it is to a version without it. A newer follower may
 *    still forward one to an older leader, which logs it. So apply refuses it, and no node stops.
 * 5. A group below the lowest served level takes no request (lifecycle/old-level.ts).
 */

import { type ErrorCode, type Failure, failure } from '../../base/errors.ts';
import { NOBODY, type NodeId } from '../../base/units.ts';
import { ALL_COMMANDS_LEVEL } from '../../core/apply/table.ts';
import { FEATURE_LEVEL_MAX, SERVED_LEVEL_MIN } from '../../core/capabilities.ts';
import { newCommandView, readCommand } from '../../core/command.ts';
import {
  ENTRY_HEADER_BYTES,
  ENTRY_KIND,
  entryIndex,
  entryKind,
  entryTerm,
  FIRST_OPERATION_AT,
} from '../../core/entry.ts';
import { allMembers, sameMember } from '../../core/members.ts';
import { controlEntriesAfter, termAt } from '../../core/raft/log.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import { decodeChanges, decodeFormation, numberIn } from '../../core/settings.ts';
import { CATALOG_GROUP, isCommandList, type Member, OPERATION } from '../../core/types.ts';
import type { CommonView } from '../common.ts';
import type { Group } from '../group.ts';
import type { RoutedRequest } from '../group-state/batch.ts';
import type { LevelView, ReplicationFields } from './view.ts';

export const TOO_NEW: Failure = {
  code: 'DATA_DIR_TOO_NEW',
  detail: `the cluster runs above feature level ${FEATURE_LEVEL_MAX}, the highest that this version supports`,
};

export const tooOld = (level: number): Failure =>
  failure(
    'DATA_DIR_TOO_OLD',
    `the data is at feature level ${level}, and this version serves from level ${SERVED_LEVEL_MIN} on`,
  );

export const UNKNOWN_TYPE: Failure = {
  code: 'DATA_DIR_TOO_NEW',
  detail: 'a snapshot has a value of a data type that this build lacks',
};

export const isTooNew = (entry: Uint8Array): boolean => levelSetBy(entry) > FEATURE_LEVEL_MAX;

/** The feature level that an entry sets, or 0. */
export function levelSetBy(entry: Uint8Array): number {
  if (entryKind(entry) === ENTRY_KIND.FORMATION) {
    return decodeFormation(entry, ENTRY_HEADER_BYTES, entry.length)?.settings.featureLevel ?? 0;
  }
  if (
    entryKind(entry) !== ENTRY_KIND.COMMANDS ||
    entry[FIRST_OPERATION_AT] !== OPERATION.SETTINGS
  ) {
    return 0;
  }
  const view = newCommandView();
  if (!readCommand(entry, ENTRY_HEADER_BYTES, entry.length, view)) return 0;
  const changes = decodeChanges(entry, view.valueAt, view.valueAt + view.valueBytes) ?? [];
  return numberIn(changes, 'featureLevel') ?? 0;
}

/** The level that the replica has applied. 0: it has no settings yet. */
export const levelOf = ({ store }: Group): number => store.settings?.featureLevel ?? 0;

/** The level that the replica reaches if its whole log is committed. */
export function loggedLevel(group: Group): number {
  const entries = controlEntriesAfter(group.raft.log, group.store.appliedIndex);
  return entries.reduce((level, entry) => Math.max(level, levelSetBy(entry)), levelOf(group));
}

/** Whether the replica has applied a level at which this node serves. */
export const isServed = ({ config }: Pick<LevelView, 'config'>, { store }: Group): boolean =>
  store.settings !== null && store.settings.featureLevel >= config.levelMin;

/** Null: the member has sent no frame since this node started. */
export function levelKnownBy(node: LevelView, member: Member): number | null {
  return sameMember(member, node.self!) ? FEATURE_LEVEL_MAX : node.levels.of(member);
}

/**
 * The highest level that each member knows, by ascending id. Members that run different releases
 * differ here. Null: this node cannot tell. Followers send each other no frames, so what one has
 * heard from another may be from before an upgrade.
 */
export function memberLevels(node: LevelView): [member: NodeId, level: number | null][] {
  const catalog = node.routes[CATALOG_GROUP]?.replica;
  if (!catalog) return [];
  const { raft } = catalog;
  const isCurrent = ({ id }: Member): boolean =>
    raft.role === 'leader' || id === raft.leader || id === node.config.id;
  return allMembers(currentConfiguration(raft))
    .toSorted((a, b) => a.id - b.id)
    .map((member) => [member.id, isCurrent(member) ? levelKnownBy(node, member) : null]);
}

/** Why the group may not go to `level` now, or null. */
export function checkLevel(node: LevelView, group: Group, level: number): Failure | null {
  if (level <= levelOf(group)) return null;
  for (const member of allMembers(currentConfiguration(group.raft))) {
    const known = levelKnownBy(node, member);
    if (known !== null && known >= level) continue;
    const cause =
      known === null
        ? 'has not said which levels it knows; start it first'
        : `knows levels up to ${known}; upgrade it first`;
    return failure('BAD_SETTING', `feature level ${level}: node ${member.id} ${cause}`);
  }
  return null;
}

/** Whether a store at `level` can run the request. It reads the commands only if it must. */
const isWithin = (node: LevelView, level: number, request: RoutedRequest): boolean =>
  level >= ALL_COMMANDS_LEVEL ||
  (level > 0 && !isCommandList(request.operation)) ||
  node.summary.read(request).level <= level;

/** False: an entry that the replica has yet to apply may have raised its level. */
const isCurrent = ({ store, raft }: Group): boolean =>
  raft.leader !== NOBODY && store.appliedTerm === raft.currentTerm;

/** The lowest level of the groups. 0: an entry that this node has yet to apply may have raised it. */
export function knownLevel({ groups, routes }: CommonView): number {
  // A replica that is being filled shows no level.
  if (routes.length > 1)
    return routes[0]!.replica?.store.settings?.featureLevel ?? SERVED_LEVEL_MIN;
  let lowest = groups.length === 0 ? 0 : FEATURE_LEVEL_MAX;
  for (const group of groups) {
    const level = group.store.settings?.featureLevel ?? 0;
    if (level < lowest) lowest = isCurrent(group) ? level : 0;
  }
  return lowest;
}

/**
 * The level that this node has applied, or that its log held at the boot. 0: it has no settings.
 * A level never falls, so this needs no leader. If the logged raise is lost, rule 3 refuses the request.
 */
export function leastLevel({ routes, loggedRaise }: LevelView): number {
  const group = routes[0]?.replica ?? null;
  const applied = group?.store.settings?.featureLevel ?? 0;
  if (applied === 0 || loggedRaise === null || loggedRaise.level <= applied) return applied;
  const { index, term, level } = loggedRaise;
  const isPending = index > group!.store.appliedIndex && termAt(group!.raft.log, index) === term;
  return isPending ? level : applied;
}

/** Finds the entry of a recovered log that sets the highest level. Apply refuses a later one that sets less. */
export function findLoggedRaise({ raft, store }: Group): ReplicationFields['loggedRaise'] {
  const entries = controlEntriesAfter(raft.log, store.appliedIndex);
  const entry = entries.toSorted((left, right) => levelSetBy(left) - levelSetBy(right)).at(-1);
  if (entry === undefined || levelSetBy(entry) === 0) return null;
  return { index: entryIndex(entry), term: entryTerm(entry), level: levelSetBy(entry) };
}

/** The level for rule 4. A node that is not sure of it offers all commands, and rule 3 decides. */
export function offeredLevel({ routes, config }: CommonView): number {
  const group = routes[0]?.replica ?? null;
  const level = group?.store.settings?.featureLevel ?? FEATURE_LEVEL_MAX;
  const isLower = level < FEATURE_LEVEL_MAX && isCurrent(group!);
  return isLower ? Math.max(level, config.levelMin) : FEATURE_LEVEL_MAX;
}

/** Why this node may not run or propose the request at the level that it has applied, or null. */
export function levelRefusal(
  node: LevelView,
  group: Group,
  request: RoutedRequest,
): ErrorCode | null {
  const { store, raft } = group;
  const level = store.settings?.featureLevel ?? 0;
  const { levelMin } = node.config;
  if (level < levelMin && (level > 0 || loggedLevel(group) < levelMin)) return 'UNAVAILABLE';
  if (isWithin(node, level, request)) return null;
  // The entry that raised the level may be among those that a new leader has yet to apply.
  const isBehind = raft.leading !== null && store.appliedIndex < raft.leading.noopIndex;
  return isBehind ? 'UNAVAILABLE' : 'FEATURE_LEVEL_TOO_LOW';
}
