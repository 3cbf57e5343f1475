/**
 * Below feature level 5 no command has an author. A node that is not sure of the level adds one, and
 * it is removed again on the way to a log that cannot take it.
 */

import { SINCE } from '../../core/capabilities.ts';
import { withAuthor } from '../../core/command.ts';
import { entryIndex } from '../../core/entry.ts';
import { controlEntriesAfter } from '../../core/raft/log.ts';
import type { Member } from '../../core/types.ts';
import type { Group } from '../group.ts';
import { commandOf, type RoutedRequest } from '../requests/batch.ts';
import { levelSetBy } from './feature-level.ts';
import type { LevelView } from './view.ts';

/** A cache of `inheritsLevel`, by the state of a leadership. */
const INHERITED = new WeakMap<object, boolean>();

function withoutAuthor(request: RoutedRequest): RoutedRequest {
  const source = withAuthor(commandOf(request), new Uint8Array(0));
  return { ...request, source, at: 0, bytes: source.length };
}

/** At the leader, for a request with an author, if the applied level is lower. */
export const forLowerLevel = (group: Group, request: RoutedRequest): RoutedRequest =>
  inheritsLevel(group) ? request : withoutAuthor(request);

/** Whether an entry of an earlier leader raises the level, and is yet to be applied. */
function inheritsLevel({ raft: { leading, log }, store }: Group): boolean {
  if (leading === null) return false;
  let inherits = INHERITED.get(leading) ?? null;
  if (inherits !== null) return inherits;
  inherits = controlEntriesAfter(log, store.appliedIndex).some(
    (entry) => entryIndex(entry) < leading.noopIndex && levelSetBy(entry) >= SINCE.auditTrail,
  );
  INHERITED.set(leading, inherits);
  return inherits;
}

/** At a follower, for a request with an author. A leader of an older version would log it as it is. */
export function forLeader(node: LevelView, leader: Member, request: RoutedRequest): RoutedRequest {
  const level = node.levels.of(leader) ?? node.routes[0]!.replica?.store.settings?.featureLevel;
  return (level ?? 0) >= SINCE.auditTrail ? request : withoutAuthor(request);
}
