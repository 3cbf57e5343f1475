/** Invariants of one node's placement. They hold between the turns of a serving node. */
import { assert } from '../../../src/base/assert.ts';
import { NOBODY } from '../../../src/base/units.ts';
import { sameMember } from '../../../src/core/members.ts';
import type { Placement } from '../../../src/core/placement/record.ts';
import { CATALOG_GROUP } from '../../../src/core/types.ts';
import { hasSeveralGroups } from '../../../src/node/common.ts';
import type { PlacementView } from '../../../src/node/placement/view.ts';
import type { Route } from '../../../src/node/route.ts';

export function checkPlacement(node: PlacementView): void {
  if (!hasSeveralGroups(node)) return;
  const { placement, routes, groups, config, ring } = node;
  if (placement.record !== null) checkRecord(placement.record, ring!.groups);
  assert(!placement.deadSince.has(config.id), 'internal', 'a node counts itself as dead');
  let replicas = 0;
  for (const route of routes) {
    if (route.replica !== null) replicas++;
    checkVacancy(node, route);
    checkHeard(route);
  }
  const isRouted = groups.every((group) => group.route.replica === group);
  assert(isRouted && replicas === groups.length, 'membership', 'routes and replicas disagree');
}

function checkRecord({ homes, move, founding }: Placement, groups: number): void {
  assert(homes.length === groups, 'membership', 'the record lacks a group, or has one too many');
  if (move === null) return;
  assert(founding === null, 'membership', 'a group moves before all have had a leader');
  const ids = homes[move.group]!;
  const hasResult = !ids.includes(move.from) && (move.to === NOBODY || ids.includes(move.to));
  assert(hasResult, 'membership', 'a move was written without its result');
}

function checkVacancy({ placement, wal }: PlacementView, { id, replica }: Route): void {
  const vacancy = placement.vacancies.get(id);
  if (vacancy === undefined) return;
  const { tombstone, ticket, files } = vacancy;
  assert(id !== CATALOG_GROUP, 'membership', 'the catalog was dropped');
  assert(replica === null, 'membership', 'a replica of a group that counts as dropped');
  const isEarly = files !== null && ticket > wal!.durableTicket;
  assert(!isEarly, 'effect-order', 'files are removed before the drop is durable');
  const isInTerm = tombstone === null || tombstone.snapshotTerm <= tombstone.hardState.term;
  assert(isInTerm, 'monotonic', 'a drop at a later term than the one that is kept');
}

function checkHeard({ replica, heard }: Route): void {
  if (replica === null) return;
  const { leading, leaderMember, currentTerm, commitIndex } = replica.raft;
  const isTold = heard !== null && heard.term >= currentTerm;
  assert(isTold || leading === null, 'availability', 'a leader has not announced itself');
  if (heard?.term !== currentTerm) return;
  const isSame = leaderMember === null || sameMember(leaderMember, heard.leader);
  assert(isSame, 'election-safety', 'two leaders were heard in one term');
  const isAhead = leading !== null && heard.commitIndex > commitIndex;
  assert(!isAhead, 'index-order', 'a leader has announced more than it has committed');
}
