/** The parts of a turn that serve etcd's calls. state.ts says how they work. */

import { clearList } from '../../base/lists.ts';
import { askForCommits } from '../feeds/barrier.ts';
import { reviewStreams, reviewWaiting, takeEvent } from './admission.ts';
import { NOT_READY } from './errors.ts';
import { Health } from './health.ts';
import { Logins } from './logins.ts';
import { Compactor } from './operators/compactor.ts';
import { answerLeaderMoves } from './operators/leader-moves.ts';
import { Progress } from './progress.ts';
import { hasState } from './readiness.ts';
import { Reads } from './reads.ts';
import { Replies } from './replies.ts';
import { Snapshots } from './snapshots.ts';
import { type Etcd, type EtcdNode, groupOf, spaceOf, storeOf } from './state.ts';
import type { EtcdView } from './view.ts';
import { Watchers } from './watchers.ts';
import { Writes } from './writes.ts';

const REVIEW_MS = 20;

const newEtcd = (node: EtcdView): Etcd => ({
  replies: new Replies(node),
  logins: new Logins(),
  writes: new Writes(node),
  reads: new Reads(),
  watchers: new Watchers(node.nonce),
  progress: new Progress(),
  waiting: new Map(),
  waitingBytes: 0,
  leaderMoves: new Set(),
  checkedBytes: 0,
  streams: new Map(),
  streamBytes: 0,
  health: new Health(),
  compactor: new Compactor(),
  snapshots: new Snapshots(),
  reviewAt: 0,
  usersRevision: 0,
  hasWork: false,
});

/** Admits new calls, and sends their writes. Call it before the turn's proposals. */
export function takeCalls(state: EtcdView): void {
  state.etcd ??= newEtcd(state);
  const node = state as EtcdNode;
  const { etcd, now } = node;
  const { calls, deadlines } = node.connections.out;
  if (now >= deadlines.dueAt) deadlines.expire(now);
  if (etcd.streams.size > 0) reviewStreams(node);
  if (etcd.waiting.size > 0 && now >= etcd.reviewAt) {
    etcd.reviewAt = now + REVIEW_MS;
    reviewWaiting(node);
  }
  for (const event of calls) {
    etcd.replies.counts.noteEvent(event);
    takeEvent(node, event);
  }
  clearList(calls);
  const { usedBytes, fullBytes, worstLevel } = node.space.memory;
  const mayCompact = node.compactsEtcd || usedBytes > fullBytes / 4 || worstLevel > 0;
  if (mayCompact && now >= etcd.compactor.dueAt) etcd.compactor.runRound(node);
  etcd.writes.send();
  if (!hasState(node)) return;
  etcd.reads.ask(node);
  if (etcd.writes.bytes + etcd.watchers.all.size > 0) askForCommits(node, [groupOf(node)]);
}

/** Answers writes, and runs reads and watchers. Call it after apply, and before the replies are sent. */
export function serveCalls(state: EtcdView): void {
  const node = state as EtcdNode;
  const { etcd } = node;
  const { writes, reads, watchers } = etcd;
  etcd.hasWork = false;
  if (etcd.streams.size > 0) reviewStreams(node);
  if (etcd.health.watches.size > 0) etcd.health.review(node);
  if (writes.hasHeld) writes.answer();
  if (etcd.leaderMoves.size > 0) answerLeaderMoves(node);
  if (!hasState(node)) {
    reads.failAll(NOT_READY);
    return;
  }
  reads.ask(node);
  const { store, readRounds } = groupOf(node);
  if (store.paused === null) {
    const { budget } = store;
    const { spent } = budget;
    reads.run(node, budget);
    // Nothing is shown by rights that may be out of date.
    if (watchers.all.size > 0 && node.connections.logins.users.isKnown) serveWatchers(node);
    budget.spent = spent;
  }
  // What has begun since the turn's proposals needs those of the next turn.
  etcd.hasWork ||= reads.hasWork || writes.hasUnsent || readRounds.questions.length > 0;
}

function serveWatchers(node: EtcdNode): void {
  const { etcd } = node;
  const { watchers, progress } = etcd;
  const space = spaceOf(node);
  const { budget } = storeOf(node);
  budget.spent = 0;
  watchers.follow(space, budget);
  if (watchers.isSettled) {
    budget.spent = 0;
    watchers.catchUp(space, budget);
    budget.spent = 0;
    if (watchers.search.size > 0) watchers.searchHistory(space, budget);
    budget.spent = 0;
    progress.tell(etcd, node.now, budget);
  }
  etcd.hasWork ||= watchers.hasWork(space) || progress.hasWork;
}

export function etcdDeadline({ etcd, now, config, phase, connections }: EtcdView): number {
  if (etcd === null || phase === 'stopped' || phase === 'failed') return Number.POSITIVE_INFINITY;
  const { writes, reads, waiting, streams } = etcd;
  if (etcd.hasWork) return now;
  // A paused store runs no reads, so their time may have passed.
  const dueAt = Math.min(connections.out.deadlines.dueAt, Math.max(now + 1, reads.retryAt));
  if (waiting.size > 0) return Math.min(dueAt, writes.retryAt, Math.max(now + 1, etcd.reviewAt));
  const isWaiting = writes.bytes + reads.rounds.length + streams.size + etcd.leaderMoves.size > 0;
  return isWaiting ? Math.min(dueAt, writes.retryAt, now + config.heartbeatMs) : dueAt;
}
