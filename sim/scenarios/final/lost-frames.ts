/**
 * A follower serves a few requests although one frame is lost.
 *
 *   follower ──▶ leader ──▶ other       Each direction loses its first frame, in another attempt
 *   follower ◀── leader ◀── other       its second, and so on. Heartbeats count too.
 *
 * In a busy cluster, later traffic hides a loss. Here there is none, so the nodes must repeat
 * their requests and replies.
 */

import type { NodeId } from '../../../src/base/units.ts';
import { lastIndex } from '../../../src/core/raft/log.ts';
import { Burst } from '../../workloads/native/bursts.ts';
import type { Rule } from '../../world/net-peers.ts';
import type { Stream } from '../../world/streams.ts';
import type { Scenario } from '../scenario.ts';

const REQUESTS = 3;
/** Added to the node's request timeout. */
const SLACK_MS = 1_000;
const POLL_US = 10_000;

interface Loss {
  /** Null: every node, and each link loses one frame. */
  readonly source: NodeId | null;
  readonly target: NodeId | null;
  /** How many frames arrive before the lost one. */
  readonly after: number;
  /** A single request may be a read, which has no entry that the leader would send again. */
  readonly requests: number;
}

export function lostFrames(scenario: Scenario, stream: Stream): void {
  const leader = scenario.leader();
  const [node, other] = stream.shuffle(scenario.others(leader));
  if (leader === null || node === undefined) return;
  for (const [n, loss] of lossesBetween(node, leader, other ?? node).entries()) {
    const isServed = (name: string): boolean => {
      const plan = { node, address: name, name, size: loss.requests };
      const burst = new Burst(scenario.world, stream, plan);
      const rule = dropOne(scenario, loss);
      const ms = scenario.knobs.requestTimeoutMs + SLACK_MS;
      scenario.wait(() => burst.isOver(), { ms, stepUs: POLL_US });
      scenario.release(rule);
      burst.disconnect();
      return burst.isAnswered() && burst.refusal === null;
    };
    if (isServed(`loss${n}`)) continue;
    // The first write after a clock jump may expire many keys, each with its own entry, and time
    // out behind them. Only then is there a second attempt.
    const message = `node ${node} fails a request after one lost frame: ${JSON.stringify(loss)}`;
    scenario.check(uncommitted(scenario) > REQUESTS, message);
    scenario.wait(() => uncommitted(scenario) === 0, { stepUs: POLL_US });
    scenario.check(isServed(`again${n}`), message);
  }
}

function uncommitted(scenario: Scenario): number {
  const leaders = scenario.replicas().filter(({ raft }) => raft.role === 'leader');
  return leaders.reduce((sum, { raft }) => sum + lastIndex(raft.log) - raft.commitIndex, 0);
}

function lossesBetween(follower: NodeId, leader: NodeId, other: NodeId): Loss[] {
  const one = (source: NodeId, target: NodeId, after: number): Loss => {
    return { source, target, after, requests: REQUESTS };
  };
  const toAll = { source: leader, target: null, after: 0, requests: 1 };
  const fromAll = { source: null, target: leader, after: 0, requests: 1 };
  return [
    one(follower, leader, 0),
    one(follower, leader, 1),
    one(leader, follower, 0),
    one(leader, follower, 1),
    one(leader, follower, 2),
    one(leader, other, 0),
    one(other, leader, 0),
    ...[toAll, toAll, toAll, fromAll, fromAll],
  ];
}

function dropOne(scenario: Scenario, loss: Loss): Rule {
  const seen = new Map<string, number>();
  return scenario.world.net.drop(({ channel, source, target }) => {
    const isOnLink = (loss.source ?? source) === source && (loss.target ?? target) === target;
    if (channel !== 'frame' || !isOnLink) return false;
    const link = `${source} ${target}`;
    const count = seen.get(link) ?? 0;
    seen.set(link, count + 1);
    return count === loss.after;
  });
}
