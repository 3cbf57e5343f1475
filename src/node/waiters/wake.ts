/**
 * Decides from this node's replica which waiters of a changed key try their command again.
 *
 * The oldest go first, and only as many as there are elements for. One whose attempt is under way
 * keeps its share. The replica only gives the reason to try: the attempt alone decides the reply.
 * A node without the replica asks the leader instead, with one read for the key at a time.
 */

import { Budget, WORK } from '../../core/budget/budget.ts';
import { SERVED_LEVEL_MIN } from '../../core/capabilities.ts';
import { latin1Bytes } from '../../core/commands/arguments.ts';
import { spanOf, TYPE } from '../../core/commands/collection.ts';
import { peekCollection } from '../../core/engine/collections/peek.ts';
import { type RespReply, textOf } from '../../core/protocol/resp/client.ts';
import { reportingReplica } from '../feeds/progress.ts';
import type { Group } from '../group.ts';
import { servingReplica } from '../route.ts';
import { later } from './later.ts';
import type { Queue } from './queues.ts';
import { type Answered, maySend } from './requests.ts';
import type { WaitersView } from './view.ts';
import type { Waiter } from './waiter.ts';
import { fieldOf, idOf, payloadOf, repliesOf } from './words.ts';

const LOOK_WORK = 16 * WORK.KEY;

export function wake(node: WaitersView, queue: Queue, budget: Budget): void {
  const { route, waiters, readers } = queue;
  const replica = servingReplica(route) && reportingReplica(route);
  if (waiters.size > readers) {
    const found = replica && peek(replica, queue);
    wakePoppers(queue, found, budget);
    if (found !== null) reviewIfWrongType(queue, found, budget);
  }
  if (readers === 0 && replica !== null) return;
  budget.spent += LOOK_WORK + WORK.CELL * waiters.size;
  if (queue.look !== 'none') queue.look = 'again';
  else if (replica === null && !maySend(node, route)) later(node, queue);
  else if (replica === null || mayLook(replica)) look(node, queue, replica);
}

/** If not, an entry or a snapshot will still bring the stream, and report the key. */
const mayLook = ({ rebuild, store }: Group): boolean =>
  rebuild === null && (store.settings?.featureLevel ?? 0) >= SERVED_LEVEL_MIN;

/** Lets the waiter try this queue next. Of several keys, the first in the command wins. */
export function offer(waiter: Waiter, queue: Queue): void {
  const { wanted, queues } = waiter;
  if (waiter.isAttempting) return;
  // The attempts are sent in the order of their offers.
  if (wanted === null) waiter.reviewLast();
  if (wanted === null || queues.indexOf(queue) < queues.indexOf(wanted)) waiter.wanted = queue;
}

/** The elements that a key holds for pops. */
export interface Found {
  readonly type: number;
  readonly count: number;
}

function peek({ rebuild, store }: Group, { database, key, unapplied }: Queue): Found | null {
  const found = rebuild === null ? peekCollection(store, database, spanOf(key)) : null;
  return found && { type: found.type, count: found.count - (unapplied.get('') ?? 0) };
}

/** The key may have had this type before a waiter blocked without a probe (assumptions.ts). */
function reviewIfWrongType({ waiters }: Queue, { type }: Found, budget: Budget): void {
  for (const waiter of waiters) {
    if (waiter.wait.type === type) return;
    budget.spent += WORK.CELL;
    if (waiter.assumption !== null) waiter.review();
  }
}

function wakePoppers(queue: Queue, found: Found | null, budget: Budget): void {
  let shown = found?.count ?? 0;
  let { reported } = queue;
  queue.reported = 0;
  budget.spent += WORK.KEY;
  for (const waiter of queue.waiters) {
    if (shown <= 0 && reported <= 0) return;
    budget.spent += WORK.CELL;
    const { type, count } = waiter.wait;
    // Only the leaders can say which of its keys comes first.
    if (type === TYPE.STREAM || (waiter.spansGroups && !waiter.isProbed)) continue;
    const isShown = shown > 0 && type === found?.type;
    const isReported = reported > 0 && type === queue.reportedType;
    if (isShown) shown -= count;
    if (isReported && waiter.wanted === null) reported -= count;
    if (isShown || isReported) offer(waiter, queue);
  }
}

/** A stream changes with every XACK too, so its last id is read first, and its groups' places. */
function look(node: WaitersView, queue: Queue, replica: Group | null): void {
  const { route, database, key } = queue;
  const { requests, queues } = node.waiters;
  const commands = [
    ['XREVRANGE', key, '+', '-', 'COUNT', '1'],
    ['XINFO', 'GROUPS', key],
  ];
  const claiming = claimingGroups(queue);
  for (const group of claiming) commands.push(['XINFO', 'IDLE', key, latin1Bytes(group)]);
  if (replica === null) commands.push(['LLEN', key], ['ZCARD', key]);
  const answered: Answered = (outcome) => {
    const [last, groups, ...counts] = typeof outcome === 'string' ? [] : repliesOf(outcome);
    if (queue.look === 'again') queues.mark(queue);
    queue.look = 'none';
    if (last === undefined || groups === undefined) later(node, queue);
    else wakeReaders(queue, last.items[0]?.items[0], groups);
    const idle = counts.splice(0, claiming.length);
    if (idle.length > 0)
      wakeClaimers(node, queue, new Map(idle.map((it, at) => [claiming[at]!, it])));
    for (const [at, reply] of counts.entries()) {
      const found = { type: at === 0 ? TYPE.LIST : TYPE.ZSET, count: Number(textOf(reply)) };
      if (found.count > 0) wakePoppers(queue, found, new Budget());
    }
  };
  queue.look = 'open';
  if (replica === null) requests.read(node, route, payloadOf(database, commands), answered);
  else requests.look(node, replica, payloadOf(database, commands), answered);
}

function claimingGroups({ waiters }: Queue): string[] {
  const groups = new Set<string>();
  for (const { isBlocked, wait } of waiters)
    if (isBlocked && wait.claimMs >= 0) groups.add(wait.group);
  return [...groups];
}

/** `idle` has XINFO IDLE's reply for each group. One waiter of a group tries now, and its attempt wakes the next. */
function wakeClaimers(
  { waiters, now }: WaitersView,
  queue: Queue,
  idle: Map<string, RespReply>,
): void {
  for (const waiter of queue.waiters) {
    const { group, claimMs } = waiter.wait;
    const reply = idle.get(group);
    if (claimMs < 0 || reply === undefined || queue.unapplied.has(group)) continue;
    const leftMs = reply.kind === ':' ? claimMs - Number(textOf(reply)) : Number.POSITIVE_INFINITY;
    if (leftMs > 0) waiters.claims.set(waiter, queue, now + leftMs);
    else {
      offer(waiter, queue);
      idle.delete(group);
    }
  }
}

function wakeReaders(queue: Queue, last: RespReply | undefined, groups: RespReply): void {
  const lastId = last === undefined ? 0n : idOf(textOf(last)!);
  const undelivered = new Map<string, number>();
  for (const info of groups.items) {
    const isBehind = idOf(fieldOf(info, 'last-delivered-id')!) < lastId;
    const lag = Math.max(1, Number(fieldOf(info, 'lag')));
    undelivered.set(fieldOf(info, 'name')!, isBehind ? lag : 0);
  }
  for (const waiter of queue.waiters) {
    const { kind, group, count } = waiter.wait;
    if (kind === 'read' && waiter.isBlocked) {
      const isNew = (each: Queue, at: number) => each === queue && waiter.after[at]! < lastId;
      if (waiter.queues.some(isNew)) offer(waiter, queue);
    } else if (kind === 'group' && !queue.unapplied.has(group)) {
      // If the group or its stream is gone, the attempt gets the error.
      const left = undelivered.get(group) ?? Number.POSITIVE_INFINITY;
      if (left > 0) offer(waiter, queue);
      undelivered.set(group, left - count);
    }
  }
}
