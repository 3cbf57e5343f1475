/**
 * The address that a redirect names: the one the leader advertises, else the one in our roster.
 *
 * 1. A leader with `--advertise` sends its address with every append (peers.ts), so a follower
 *    learns it from the same frame that tells it who leads. It does so with each announcement too.
 * 2. The address holds for one term. A restarted node leads only in a later term, so a name that
 *    was changed or removed is not used again, and nothing is stored.
 *
 * Gossip carries addresses too, but it does not tell an advertised name from a guessed one.
 */

import { NOBODY, type NodeId } from '../../base/units.ts';
import type { ForwardRequest } from '../../core/forward/codec.ts';
import { readLeaderAddress } from '../../core/forward/leader-address.ts';
import type { PeerFrameView } from '../../core/protocol/peer-frame.ts';
import type { CommonView } from '../common.ts';
import { leaderOf, type Route, termOf } from '../route.ts';

export function receiveLeaderAddress(
  node: CommonView,
  route: Route,
  { bytes, bodyAt, bodyBytes }: PeerFrameView,
  { term, count }: ForwardRequest,
): void {
  if (term !== termOf(route) || term === route.routing.advertised?.term) return;
  const address = readLeaderAddress(bytes.subarray(bodyAt, bodyAt + bodyBytes), count);
  if (address === null) node.counters.badFrames++;
  else route.routing.advertised = { term: termOf(route), address };
}

/** The address to which clients are redirected, or null if none is known for `leader`. */
export function redirectAddress(node: CommonView, leader: NodeId): string | null {
  if (leader === NOBODY) return null;
  for (const route of node.routes) {
    const { advertised } = route.routing;
    const isCurrent = advertised?.term === termOf(route) && leaderOf(node, route)?.id === leader;
    if (isCurrent) return advertised.address;
  }
  return node.roster.addresses.get(leader) ?? null;
}
