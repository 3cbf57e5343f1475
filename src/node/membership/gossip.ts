/**
 * Runs SWIM, which tracks which nodes are up and where. It serves health and discovery, never a
 * quorum.
 *
 * It starts once there is a cluster id, which its datagrams carry. A graceful stop sends a leave.
 */
import type { ClusterId, NodeId } from '../../base/units.ts';
import {
  newSwimOut,
  type Peer,
  type Probe,
  SWIM_DEFAULTS,
  type SwimEvent,
} from '../../core/swim/state.ts';
import { swim } from '../../core/swim/step.ts';
import type { MembershipView } from './view.ts';

/** Call this only when the cluster id is durable. */
export function startGossip(node: MembershipView, clusterId: ClusterId): void {
  const { id, probePeriodMs } = node.config;
  const peers = gossipPeers(node);
  const word = (): number => node.ports.entropy.word();
  node.swim = swim.init({
    ...SWIM_DEFAULTS,
    probePeriodMs,
    probeTimeoutMs: Math.ceil((probePeriodMs * SWIM_DEFAULTS.probeTimeoutMs) / 1000),
    id,
    address: addressOf(node, id),
    clusterId,
    peers,
    seed: [word(), word(), word(), word()],
  });
  node.gossipAt = swim.deadline(node.swim);
  if (node.roster.record !== null) stepGossip(node, { kind: 'members', peers });
}

export function gossipPeers(node: MembershipView): Peer[] {
  const ids = node.roster.ids.filter((id) => id !== node.config.id);
  return ids.map((id) => ({ id, address: addressOf(node, id) }));
}

/** Gossip identifies a node by its client address. */
function addressOf(node: MembershipView, id: NodeId): string {
  return node.roster.addresses.get(id) ?? `node:${id}`;
}

export function stepGossip(node: MembershipView, event: SwimEvent): void {
  if (node.swim === null) return;
  const out = newSwimOut();
  const { probe } = node.swim;
  swim.step(node.swim, event, node.now, out);
  node.gossipAt = swim.deadline(node.swim);
  if (node.swim.probe !== probe) {
    if (probe !== null) noteEnd(node, probe, event);
    node.timings.pingedAt = node.connections.micros;
  }
  if (out.changes.some(({ state }) => state === 'left'))
    node.connections.workers.nodeLeftAt = node.now;
  for (const { target, bytes } of out.datagrams) node.ports.net.sendGossip(target, bytes);
}

/** Only the ack of a direct ping measures the round trip. An indirect probe does not. */
function noteEnd(node: MembershipView, { target, helpersAtMs }: Probe, event: SwimEvent): void {
  const { roundTrips, missedPings, pingedAt } = node.timings;
  if (helpersAtMs === null) missedPings.set(target, (missedPings.get(target) ?? 0) + 1);
  else if (event.kind === 'datagram') {
    missedPings.delete(target);
    roundTrips.get(target)?.note(Math.max(0, node.connections.micros - pingedAt));
  }
}
