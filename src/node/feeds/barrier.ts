/**
 * The barrier: "this node has all that the group had committed" (ADR 0041).
 *
 *   a round begins → question → the leader confirms an index → answer → the entries through it arrive
 *
 * 1. A round is a moment at this node, and rounds are numbered. A question begins a round too, so
 *    its answer serves all lower rounds.
 * 2. An asker has one question open. It is repeated after a heartbeat, or to a new leader, but only
 *    while somebody calls for the answer.
 * 3. A caller keeps the first answer that serves it. A busy group's newest index is always ahead.
 *
 * Subscribers, watchers and waiters share one asker for each group. Follower reads have that of their
 * forwarding stream, because their index must also cover the writes in it. A leader's tickets have
 * their own (direct/tickets.ts).
 */

import { encodeFields, FieldReader } from '../../core/body-fields.ts';
import { FORWARD_TYPE, STREAMS_PER_BOOT } from '../../core/forward/codec.ts';
import { CHANNEL } from '../../core/protocol/peer-frame.ts';
import type { CommonView } from '../common.ts';
import { isLeading } from '../group.ts';
import type { Asker } from '../group-state/feed.ts';
import { knownLevel } from '../replication/feature-level.ts';
import { leaderOf, type Route, termOf } from '../route.ts';
import { reportedIndex } from './progress.ts';
import { addQuestion } from './read-indexes.ts';
import type { BarrierView, HistoryView } from './view.ts';

/** No process has a higher nonce. */
const BOOT_NONCE_MAX = 2 ** 31;

export const newRound = ({ feeds }: HistoryView): number => ++feeds.round;

/** A round of subscribers or watchers, over any number of groups. */
export class Barrier {
  readonly #round: number;
  readonly #since: number;
  /** The index that each group's leader has answered with, by group id. */
  readonly #indexes: number[] = [];

  constructor(node: HistoryView) {
    this.#round = newRound(node);
    this.#since = node.now;
  }

  /** Call it at least once a heartbeat. Returns whether all leaders have answered. */
  ask(node: BarrierView, routes: readonly Route[]): boolean {
    // A node that joins learns of its groups one by one.
    if (node.phase !== 'serving' || node.ring === null) return false;
    let isKnown = true;
    for (const route of routes) {
      if (this.#indexes[route.id] !== undefined) continue;
      const { asker } = route.routing.feed;
      if (asker.answer.round >= this.#round) this.#indexes[route.id] = asker.answer.index;
      else {
        askLeader(node, route, asker, 0);
        isKnown = false;
      }
    }
    return isKnown;
  }

  /** Whether all that the group had committed when the round began has been reported here. */
  isPassed(route: Route): boolean {
    return reportedIndex(route) >= (this.#indexes[route.id] ?? Number.POSITIVE_INFINITY);
  }

  /** Whether it is no use to wait longer. */
  isOverdue({ now, config }: CommonView): boolean {
    return now - this.#since >= config.requestTimeoutMs;
  }
}

/** Call it in every turn while somebody should see each commit at once (listeners.ts). */
export function askForCommits(node: BarrierView, groups = node.groups): void {
  if (node.phase !== 'serving') return;
  for (const group of groups) {
    const { route, routing } = group;
    const { asker } = routing.feed;
    const isFresh = node.now - asker.askedAt < node.config.electionTimeoutMs;
    if (isLeading(group) || (isFresh && asker.term === termOf(route))) continue;
    askLeader(node, route, asker, 0);
  }
}

/** A feed's nonce is that of no forwarding stream. */
const feedNonce = (nonce: number): number => (BOOT_NONCE_MAX + nonce) * STREAMS_PER_BOOT;

/** Rule 2. `reads` is the number of reads that wait, and 0 for a feed's asker. */
export function askLeader(node: BarrierView, route: Route, asker: Asker, reads: number): void {
  const { now, config } = node;
  const term = termOf(route);
  const isOpen = asker.asked > asker.answer.round && asker.term === term;
  if (isOpen && now - asker.askedAt < config.heartbeatMs) return;
  const leader = leaderOf(node, route);
  if (leader === null || knownLevel(node) === 0) return;
  const round = newRound(node);
  const known = route.replica?.raft.commitIndex ?? 0;
  const nonce = asker.streamNonce ?? feedNonce(node.nonce);
  asker.asked = round;
  asker.askedAt = now;
  asker.term = term;
  if (leader.id !== config.id) {
    const head = { channel: CHANNEL.FORWARD, type: FORWARD_TYPE.INDEX_QUESTION, group: route.id };
    node.peers!.send(leader, head, [encodeFields([nonce, term, round, known, reads])]);
  } else if (route.replica !== null) {
    const question = { from: leader, nonce, term, round, known, reads, stream: null, asker };
    addQuestion(node, route.replica, question);
    if (reads === 0) node.feeds.hasWork = true;
  }
}

/** `reader` is the asker of the group's follower reads, if there is one. */
export function receiveAnswer(
  { nonce: own, counters }: BarrierView,
  route: Route,
  body: Uint8Array,
  reader: Asker | null,
): void {
  const fields = new FieldReader(body);
  const nonce = fields.number();
  fields.number(); // the term, which the round implies
  const answer = {
    round: fields.number(),
    index: fields.number(),
    stamp: fields.number(),
    floor: fields.hasMore ? fields.number() : 0,
  };
  if (!fields.isValid) counters.badFrames++;
  else if (nonce === reader?.streamNonce) reader.take(answer);
  else if (nonce === feedNonce(own)) route.routing.feed.asker.take(answer);
}
