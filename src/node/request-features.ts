/**
 * What the features do to a client's request on its way in. Routing calls these functions, and so names no feature.
 *
 * A new reason to wait is a file that returns a `Reason` (route.ts), and a line in `admit`. That function runs for
 * every request, so each line first tests a field: a feature that is off costs no call.
 */

import { MAY_HOLD, POSTPONABLE } from '../core/protocol/requests.ts';
import { RESP_FLAG } from '../core/protocol/resp/state.ts';
import { hold } from './directory/polls.ts';
import { awaitOtherGroups } from './pubsub/message-order.ts';
import { mayRunScript, withSubscriberCounts } from './pubsub/script-counts.ts';
import { withTicket } from './redelivery/tickets.ts';
import { markIfAfterPop } from './requests/after-pop.ts';
import type { Reason } from './route.ts';
import type { RequestFeatures } from './routing/view.ts';
import type { NodeState } from './state.ts';
import { awaitValues } from './values/prefetch.ts';
import { addWaiter } from './waiters/arrival.ts';

const admit: RequestFeatures<NodeState>['admit'] = (node, connection, route, given, flags) => {
  // A feature may take the request over, or amend it.
  let request = given;
  const blocking = flags & RESP_FLAG.BLOCKS ? connection.protocol.resp?.wait : null;
  if (blocking) return addWaiter(node, connection, blocking, request);
  if (node.connections.workers.needMargin) markIfAfterPop(node, connection, request);
  if (route === null) return request;
  if (flags & POSTPONABLE) request = node.postponedReads.begin(node, route, connection, request);
  if (flags & MAY_HOLD) request = withTicket(node, route, connection, request);
  if (node.usesPubSub && mayRunScript(node, connection, request)) {
    const counted = withSubscriberCounts(node, route, request);
    if (counted === null) return null;
    request = counted;
  }

  // These are the reasons to wait.
  if (node.space.memory.spill !== 'off') wait(node, awaitValues(node, route, request));
  if (node.planner.onlyPublishes) wait(node, awaitOtherGroups(node, route, connection, request));
  return request;
};

function wait({ reasons }: NodeState, reason: Reason | null): void {
  if (reason !== null) reasons.push(reason);
}

export const REQUEST_FEATURES = { admit, askPeers: hold };
