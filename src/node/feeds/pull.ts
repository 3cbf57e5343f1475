/**
 * The side of the node that lacks the replica.
 *
 * 1. It has one PULL open at the leader, and sends the next once it has handed on the answer. A
 *    lost message is made up for by another PULL.
 * 2. It asks all nodes to record, so that the next leader can go on without a break. A node that
 *    has the replica does so too while the group moves, because it may be the one that leaves.
 */

import { concatBytes } from '../../base/bytes.ts';
import { encodeFields, FieldReader } from '../../core/body-fields.ts';
import { isJoint, sameMember } from '../../core/members.ts';
import { CHANNEL, type MessageHead } from '../../core/protocol/peer-frame.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import { CATALOG_GROUP, type Member } from '../../core/types.ts';
import { findGroup, otherMembers } from '../common.ts';
import { isLeading } from '../group.ts';
import { leaderOf, type Route, servingReplica } from '../route.ts';
import { deliver, noteKinds } from './deliver.ts';
import { reportedIndex } from './progress.ts';
import { ALL_KINDS, ANSWER_FLAG, FEED_TYPE, readReport } from './report.ts';
import type { BarrierView, FeedsView } from './view.ts';

const REPEAT_HEARTBEATS = 4;

type Head = Omit<MessageHead, 'channel'>;

export function send(
  node: BarrierView,
  to: Member,
  head: Head,
  parts: readonly Uint8Array[],
): void {
  node.peers!.send(to, { channel: CHANNEL.FEED, ...head }, parts);
}

/** Takes reports from the replica once it has a vote and has not passed the feed. */
export function chooseSource(node: FeedsView, route: Route): void {
  const { feed } = route.routing;
  const replica = servingReplica(route);
  const isWanted = feed.wants.at(node.now) !== 0;
  if (!feed.isRemote) {
    if (replica !== null) feed.kinds = ALL_KINDS;
    else if (!isWanted) feed.kinds = 0;
    else {
      feed.index = reportedIndex(route);
      Object.assign(feed, { isRemote: true, heardAt: node.now, currentAt: null });
    }
    return;
  }
  const hasPassed = replica !== null && replica.store.appliedIndex > feed.index;
  if (isWanted && (replica === null || (hasPassed && !isLeading(replica)))) return;
  noteKinds(node, route, replica === null ? 0 : ALL_KINDS, !hasPassed);
  Object.assign(feed, { isRemote: false, pull: null, answer: null, pieces: [] });
}

export function pull(node: FeedsView, route: Route): void {
  const { feed } = route.routing;
  const { now, config } = node;
  const leader = feed.isRemote && feed.answer === null ? leaderOf(node, route) : null;
  if (leader === null || leader.id === config.id) return;
  const kinds = feed.wants.at(now);
  const last = feed.pull;
  const isOpen = last?.kinds === kinds && sameMember(last.to, leader);
  if (isOpen && now - last.at < REPEAT_HEARTBEATS * config.heartbeatMs) return;
  // The answer to a repeated PULL may only be slow.
  const id = isOpen ? last.id : node.feeds.nextId++;
  const afterIndex = isOpen ? last.afterIndex : feed.index;
  const offset = feed.pieces.reduce((sum, { length }) => sum + length, 0);
  feed.pull = { id, kinds, afterIndex, to: leader, at: now };
  const isNew = Number((kinds & ~feed.kinds) !== 0);
  const body = encodeFields([node.nonce, id, kinds, afterIndex, offset, isNew]);
  send(node, leader, { type: FEED_TYPE.PULL, group: route.id }, [body]);
}

export function receiveReports(node: FeedsView, { routing: { feed } }: Route, body: Uint8Array) {
  const reader = new FieldReader(body);
  if (reader.number() !== node.nonce || reader.number() !== feed.pull?.id) return;
  feed.answer ??= new Uint8Array(body.subarray(reader.at));
}

/** Returns the work. */
export function takeAnswer(node: FeedsView, route: Route): number {
  const { feed } = route.routing;
  const answer = feed.answer!;
  const head = new FieldReader(answer);
  const [source, flags, offset, ageMs] = [
    head.number(),
    head.number(),
    head.number(),
    head.number(),
  ];
  // A replica that is being filled may move the feed on between two pieces.
  const piecesOf = `${source} ${feed.pull!.kinds} ${feed.pull!.afterIndex}`;
  const bytes = feed.pieces.reduce((sum, { length }) => sum + length, 0);
  const fits = offset === 0 || (offset === bytes && piecesOf === feed.piecesOf);
  if (offset === 0 || !fits) feed.pieces = [];
  Object.assign(feed, { pull: null, answer: null, piecesOf });
  const piece = head.bytes();
  if (!head.isValid || !fits) return 0;
  if ((flags & ANSWER_FLAG.BEHIND) === 0) feed.heardAt = node.now;
  feed.pieces.push(piece);
  if ((flags & ANSWER_FLAG.PARTIAL) !== 0) return answer.length;
  const whole = feed.pieces.length === 1 ? feed.pieces[0]! : concatBytes(feed.pieces);
  feed.pieces = [];
  if ((flags & ANSWER_FLAG.START_OVER) !== 0) feed.index = 0;
  for (const reader = new FieldReader(whole); reader.hasMore;) {
    const report = readReport(reader);
    if (reader.isValid) deliver(node, route, report);
  }
  if ((flags & ANSWER_FLAG.CURRENT) !== 0) feed.currentAt = node.previousTurnAt - ageMs;
  return whole.length;
}

/** Asks all nodes to record the reports that this node wants, so that a new leader has them (rule 2). */
export function askToRecord(node: FeedsView): void {
  const { feeds, routes, now, config } = node;
  const fields: number[] = [];
  let isDue = now - feeds.toldAt >= config.electionTimeoutMs;
  for (const route of routes) {
    const { feed } = route.routing;
    const wanted = feed.wants.at(now);
    const kinds = wanted !== 0 && (feed.isRemote || isMoving(route)) ? wanted : 0;
    isDue ||= (kinds & ~feed.toldKinds) !== 0;
    feed.toldKinds = kinds;
    if (kinds !== 0) fields.push(route.id, kinds);
  }
  if (!isDue || fields.length === 0 || findGroup(node, CATALOG_GROUP) === null) return;
  feeds.toldAt = now;
  const body = encodeFields(fields);
  for (const member of otherMembers(node))
    send(node, member, { type: FEED_TYPE.WANT, group: CATALOG_GROUP }, [body]);
}

function isMoving({ replica }: Route): boolean {
  const configuration = replica && currentConfiguration(replica.raft);
  return configuration !== null && (configuration.learners.length > 0 || isJoint(configuration));
}
