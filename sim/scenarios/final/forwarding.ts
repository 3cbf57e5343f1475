/** Every node serves every request. A follower forwards it to the leader. */

import type { NodeId } from '../../../src/base/units.ts';
import { isCatchingUp } from '../../../src/node/group.ts';
import { mayKeepState } from '../../../src/node/snapshots/install.ts';
import { Burst } from '../../workloads/native/bursts.ts';
import type { Stream } from '../../world/streams.ts';
import type { Scenario } from '../scenario.ts';
import { leaderships } from './leadership.ts';

/** Allows for a slow disk, one entry per append, and a hundred requests that wait for each other. */
const SERVED = { ms: 60_000, stepUs: 20_000 };
const FORWARDED = { ms: 200, stepUs: 100 };
/** The codes of writes that timed out, and of the reads that waited with them. */
const TIMEOUT_CODES = ['UNCERTAIN', 'UNAVAILABLE', 'NO_LEADER'];

export function requestsAtEveryNode(scenario: Scenario, stream: Stream): void {
  for (const node of scenario.world.nodes) sendBurst(scenario, stream, node, `calm${node}`)();
}

/**
 * Forwarded requests or their replies are lost, for less than any timeout. The follower sends them
 * again, and they are executed once and in order.
 */
export function lostForwardedRequests(scenario: Scenario, parent: Stream): void {
  const { net, nodes } = scenario.world;
  const stream = parent.fork();
  const { leader } = leaderships(scenario)[0]!;
  const node = stream.pick(nodes.length > 1 ? scenario.others(leader) : nodes);
  const losesReplies = stream.permille(500);
  const groups = scenario.cluster.node(node)?.state.groups ?? [];
  if (!losesReplies) net.cut(node, leader, true);
  const awaitFirst = sendBurst(scenario, stream, node, 'lost');
  scenario.wait(
    () => groups.some((group) => (group.routing.stream?.outstanding.length ?? 0) > 0),
    FORWARDED,
  );
  if (losesReplies) {
    net.cut(leader, node, true);
    scenario.pass(scenario.timeouts(0.5));
  }
  scenario.heal();
  const awaitSecond = sendBurst(scenario, stream, node, 'next');
  awaitFirst();
  awaitSecond();
}

/** Returns a function that waits for the replies and checks them. */
export function sendBurst(
  scenario: Scenario,
  stream: Stream,
  node: NodeId,
  name: string,
): () => void {
  const evictions = (): number => scenario.cluster.node(node)?.state.connections.evicted ?? 0;
  const evictionsBefore = evictions();
  const before = progress(scenario);
  const installedBefore = scenario.replica(node)?.install.lastIndex;
  const burst = new Burst(scenario.world, stream, { node, address: 'calm', name });
  return () => {
    const backlogged = new Set<number>();
    scenario.wait(() => {
      for (const id of backloggedGroups(scenario)) backlogged.add(id);
      return burst.isOver();
    }, SERVED);
    burst.disconnect();
    // The replies may have exceeded the node's limit on unsent bytes.
    if (evictions() > evictionsBefore) return;
    scenario.check(burst.isAnswered(), `node ${node} leaves requests unanswered`);
    // A log that kept committing may have had more to write than fits into the request timeout.
    // A follower's timeout starts first, so it may end although the leader's does not.
    const wasBusy = progress(scenario).some(
      ({ committed, timedOut }, id) =>
        committed > before[id]!.committed &&
        (timedOut > before[id]!.timedOut || backlogged.has(id)),
    );
    if (wasBusy && TIMEOUT_CODES.includes(burst.refusal ?? '')) return;
    const isSentElsewhere = burst.refusal !== null && burst.isOnlySentElsewhere;
    if (isSentElsewhere && mayHaveStaleUsers(scenario, node, installedBefore)) {
      const { users } = scenario.state(node).connections.logins;
      scenario.until(() => users.isKnown, {}, `node ${node} does not learn its users again`);
      return;
    }
    scenario.check(burst.refusal === null, `healthy node ${node} answers ${burst.refusal}`);
  };
}

/** Whether a node with users has freed their group's state for a snapshot, which may change them. */
function mayHaveStaleUsers(scenario: Scenario, node: NodeId, installedBefore?: number): boolean {
  const group = scenario.replica(node);
  const state = scenario.state(node);
  if (group === null || !state.userWatch.exist || mayKeepState(state, group)) return false;
  return isCatchingUp(group) || group.install.lastIndex !== installedBefore;
}

/** The groups in which a proposed entry has used half of the request timeout. */
function backloggedGroups({ cluster, knobs }: Scenario): number[] {
  return cluster
    .running()
    .flatMap(({ state: { now, groups } }) =>
      groups
        .filter(
          ({ proposals }) =>
            (now - (proposals.waiting[0]?.since ?? now)) * 2 >= knobs.requestTimeoutMs,
        )
        .map(({ id }) => id),
    );
}

/** For each group, the highest committed index and the highest index whose writes timed out. */
function progress(scenario: Scenario): { committed: number; timedOut: number }[] {
  return scenario.groups.map((id) => {
    const replicas = scenario.replicas().filter((group) => group.id === id);
    return {
      committed: Math.max(0, ...replicas.map((group) => group.raft.commitIndex)),
      timedOut: Math.max(0, ...replicas.map((group) => group.proposals.lastTimedOut?.index ?? 0)),
    };
  });
}
