/** Takes a request to its group's leader, which may be this node. */

import type { CommonView } from '../common.ts';
import { isLeading } from '../group.ts';
import type { RoutedRequest } from '../group-state/batch.ts';
import { addToBatch } from '../proposals/propose.ts';
import { enqueue, isBehind, park } from '../requests/queues.ts';
import { OWN_ID } from '../requests/replies.ts';
import { leaderOf, type Route } from '../route.ts';
import { Errand } from '../spreading/spread.ts';
import { forward } from './follower.ts';
import { isAwaitingOutcomes } from './outcomes.ts';
import { holdsPatientRequests, isPatient } from './patience.ts';
import { isCrowded } from './stream.ts';
import type { ExecuteView } from './view.ts';

/** Unless its connection has a queue: batches the request if we lead, forwards it if we know the leader, and parks it otherwise. */
export function execute(node: ExecuteView, route: Route, request: RoutedRequest): void {
  const { replica, routing } = route;
  if (routing.queues.size > 0 && isBehind(route, request, null))
    enqueue(node, route, request, { reasons: [], resume: null, side: null });
  else if (isAwaitingOutcomes(route)) park(node, route, request);
  else if (replica !== null && isLeading(replica)) {
    const mustWait = holdsPatientRequests(replica) && mayWait(node, route, request);
    if (mustWait) park(node, route, request);
    else addToBatch(node, replica, request);
  } else {
    const { stream } = routing;
    const leader = stream?.isCurrent === true ? stream.leader : leaderOf(node, route);
    const mustWait = isCrowded(node, route) && mayWait(node, route, request);
    if (leader !== null && request.requester.kind === 'client' && !mustWait) {
      forward(node, route, leader, request);
    } else park(node, route, request);
  }
}

/** Once a request is parked, all clients wait, so that the impatient ones cannot starve it. */
const mayWait = (node: ExecuteView, { routing }: Route, { requester }: RoutedRequest): boolean =>
  routing.parkedCount > 0 || requester instanceof Errand || isPatient(node, requester);

/** Whether the group has a leader that takes requests now. */
export const hasLeader = (node: CommonView, route: Route): boolean =>
  !isAwaitingOutcomes(route) &&
  node.connections.logins.users.isKnown &&
  leaderOf(node, route) !== null &&
  (route.replica === null || !holdsPatientRequests(route.replica));

/** Whether a request that belongs to no connection would go to the leader now, without being parked. */
export const sendsAtOnce = (node: CommonView, route: Route): boolean =>
  hasLeader(node, route) &&
  (route.routing.parkedCount === 0 ||
    !(route.routing.queues.has(OWN_ID) || isCrowded(node, route)));
