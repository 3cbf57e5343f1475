/** Takes a request to its group's leader, which may be this node. */

import type { CommonView } from '../common.ts';
import { isLeading } from '../group.ts';
import type { RoutedRequest } from '../group-state/batch.ts';
import { addToBatch } from '../proposals/propose.ts';
import { park } from '../requests/park.ts';
import { leaderOf, type Route } from '../route.ts';
import { Errand } from '../spreading/spread.ts';
import { forward } from './follower.ts';
import { isAwaitingOutcomes } from './outcomes.ts';
import { holdsPatientRequests, isPatient } from './patience.ts';
import { isCrowded } from './stream.ts';
import type { ExecuteView } from './view.ts';

/** Batches the request if we lead, forwards it if we know the leader, and parks it otherwise. */
export function execute(node: ExecuteView, route: Route, request: RoutedRequest): void {
  const { replica, routing } = route;
  if (routing.parked.length > 0 || isAwaitingOutcomes(route)) park(node, route, request);
  else if (replica !== null && isLeading(replica)) {
    const mustWait = holdsPatientRequests(replica) && mayWait(node, request);
    if (mustWait) park(node, route, request);
    else addToBatch(node, replica, request);
  } else {
    const { stream } = routing;
    const leader = stream?.isCurrent === true ? stream.leader : leaderOf(node, route);
    const mustWait = isCrowded(node, route) && mayWait(node, request);
    if (leader !== null && request.requester.kind === 'client' && !mustWait) {
      forward(node, route, leader, request);
    } else park(node, route, request);
  }
}

const mayWait = (node: ExecuteView, { requester }: RoutedRequest): boolean =>
  requester instanceof Errand || isPatient(node, requester);

/** Whether a request that is not parked would go to a leader now. */
export const hasLeader = (node: CommonView, route: Route): boolean =>
  !isAwaitingOutcomes(route) &&
  node.connections.logins.users.isKnown &&
  leaderOf(node, route) !== null &&
  (route.replica === null || !holdsPatientRequests(route.replica));
