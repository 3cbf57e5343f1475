/** The node's timers. One table says what runs when it is due, and when the next turn is needed. */

import type { Millis } from '../base/units.ts';
import { formation } from '../core/formation/step.ts';
import { raft } from '../core/raft/step.ts';
import { wal } from '../core/wal/step.ts';
import { feedsDeadline } from './feeds/step.ts';
import { forwardDeadline } from './forwarding/follower.ts';
import { isLeading } from './group.ts';
import { stoppingDeadline } from './lifecycle/stopping.ts';
import { stepFormation } from './membership/bootstrap.ts';
import { gossipDeadline, tickGossip } from './membership/gossip.ts';
import { noteLeaderContact } from './metrics/leader-contact.ts';
import { pubSubDeadline } from './pubsub/step.ts';
import { answerDiscardRequests } from './repair/discard-requests.ts';
import { hashesDeadline, tickHashes } from './repair/hash-checks.ts';
import { repairDeadline, tickRepair } from './repair/log-repair.ts';
import { rebuildDeadline, tickRebuilds } from './repair/rebuild.ts';
import { expiryDeadline, tickExpiry } from './replication/expiry.ts';
import { followClocks } from './replication/log-clock.ts';
import { stepWal } from './replication/persist.ts';
import { stepRaft } from './replication/step-raft.ts';
import { hasStoreWork } from './requests/apply.ts';
import { noteOwnCommit } from './requests/freshness.ts';
import { throttleDeadline } from './requests/throttle.ts';
import { sweepDeadline } from './requests/timeouts.ts';
import { snapshotsDeadline, tickSnapshots } from './snapshots/snapshots.ts';
import type { NodeState, Phase } from './state.ts';
import { reclaimDeadline } from './storage/reclaim.ts';
import { waitersDeadline } from './waiters/step.ts';
import { watchDeadline } from './watch/step.ts';

interface Timer {
  /** The phase in which the timer runs. */
  readonly phase: Phase | 'any';
  /** Called every turn; does the work that is due. Null: a later step of the turn does it. */
  readonly tick: ((node: NodeState) => void) | null;
  /** The latest time for the next turn. Null: only an input can make work due. */
  readonly deadline: ((node: NodeState) => number) | null;
}

/** Ticks run in this order. */
const TIMERS: readonly Timer[] = [
  { phase: 'repairing', tick: tickRepair, deadline: repairDeadline },
  { phase: 'serving', tick: tickFormation, deadline: formationDeadline },
  { phase: 'serving', tick: tickWal, deadline: walDeadline },
  { phase: 'serving', tick: tickGroups, deadline: groupsDeadline },
  { phase: 'serving', tick: noteLeaderContact, deadline: null },
  { phase: 'serving', tick: answerDiscardRequests, deadline: null },
  { phase: 'serving', tick: tickSnapshots, deadline: snapshotsDeadline },
  { phase: 'serving', tick: tickRebuilds, deadline: rebuildDeadline },
  { phase: 'serving', tick: tickHashes, deadline: hashesDeadline },
  { phase: 'serving', tick: tickGossip, deadline: gossipDeadline },
  { phase: 'serving', tick: null, deadline: forwardDeadline },
  { phase: 'serving', tick: null, deadline: sweepDeadline },
  { phase: 'serving', tick: null, deadline: reclaimDeadline },
  { phase: 'serving', tick: null, deadline: throttleDeadline },
  { phase: 'serving', tick: null, deadline: waitersDeadline },
  { phase: 'serving', tick: null, deadline: feedsDeadline },
  { phase: 'any', tick: null, deadline: pubSubDeadline },
  { phase: 'any', tick: null, deadline: watchDeadline },
  { phase: 'any', tick: null, deadline: stoppingDeadline },
  { phase: 'any', tick: null, deadline: ({ connections }) => connections.silenceDeadline },
];

const runsIn = (timer: Timer, phase: Phase): boolean =>
  timer.phase === phase || timer.phase === 'any';

export function tickMachines(node: NodeState): void {
  const { phase } = node;
  for (const timer of TIMERS) if (runsIn(timer, phase)) timer.tick?.(node);
}

export function nodeDeadline(node: NodeState): Millis {
  if (node.phase === 'serving' && hasWorkLeft(node)) return node.now;
  let earliest = Number.POSITIVE_INFINITY;
  for (const timer of TIMERS) {
    if (timer.deadline === null || !runsIn(timer, node.phase)) continue;
    earliest = Math.min(earliest, timer.deadline(node));
  }
  return earliest as Millis;
}

/** Records that were made after the turn's WAL append go to disk in the next turn. */
const hasWorkLeft = (node: NodeState): boolean => node.records.length > 0 || hasStoreWork(node);

function tickFormation(node: NodeState): void {
  if (node.now >= formationDeadline(node)) stepFormation(node, { kind: 'tick' });
}

function formationDeadline(node: NodeState): number {
  return formation.deadline(node.formation!);
}

function tickWal(node: NodeState): void {
  if (node.now >= walDeadline(node)) stepWal(node, { kind: 'tick' });
}

function walDeadline(node: NodeState): number {
  return wal.deadline(node.wal!);
}

function tickGroups(node: NodeState): void {
  for (const group of node.awake) {
    if (node.now >= raft.deadline(group.raft)) {
      stepRaft(node, group, { kind: 'tick', wall: node.wall });
      if (isLeading(group)) noteOwnCommit(node, group);
    }
    followClocks(node, group);
    tickExpiry(node, group);
  }
}

function groupsDeadline(node: NodeState): number {
  let earliest = node.sleepers.wakeAt;
  for (const group of node.awake) {
    earliest = Math.min(earliest, raft.deadline(group.raft), expiryDeadline(node, group));
  }
  return earliest;
}
