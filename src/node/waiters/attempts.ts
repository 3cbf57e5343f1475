/** What a waiter asks of the leader: whether its keys are empty, and then its command. */

import { assert } from '../../base/assert.ts';
import type { ErrorCode } from '../../base/errors.ts';
import { isLackOfRoom } from '../../core/ceilings.ts';
import { TYPE } from '../../core/commands/collection.ts';
import { isRetriedByClients } from '../../core/commands/failures.ts';
import { NEXT_REPLY } from '../../core/commands/replies.ts';
import { textOf } from '../../core/protocol/resp/client.ts';
import { endAttempt } from '../redelivery/attempts.ts';
import { beginPop, noteWords } from '../redelivery/tickets.ts';
import { lostQuorumOf } from '../requests/queues.ts';
import { later } from './later.ts';
import type { Queue } from './queues.ts';
import { deliver, fail, hasClient } from './replies.ts';
import type { Result } from './requests.ts';
import type { WaitersView } from './view.ts';
import type { Waiter } from './waiter.ts';
import {
  countWords,
  fieldOf,
  hasFailed,
  idOf,
  isNothing,
  payloadOf,
  popOnly,
  repliesOf,
  rewritten,
  wordsOf,
} from './words.ts';

/** A waiter that the quota has refused tries again this often. */
const ROOM_POLL_MS = 250;

export function block({ waiters }: WaitersView, waiter: Waiter): void {
  if (!waiter.isBlocked) waiters.addBlocked(waiter);
  waiter.isBlocked = true;
  waiter.isProbed = true;
  waiter.assumption = null;
}

/** A waiter whose assumption has not been confirmed counts as new again. */
export function unblock({ waiters }: WaitersView, waiter: Waiter): void {
  if (waiter.isBlocked) waiters.blocked--;
  waiter.isBlocked = false;
}

/** A blocked waiter outlasts any outage. A new one has the patience of an ordinary request. */
export function retry(node: WaitersView, waiter: Waiter, code: ErrorCode): void {
  const isPatient =
    waiter.isBlocked || node.now - waiter.startedAt < node.requestTimeout.patienceMs();
  if (hasClient(node, waiter) && !(isPatient && isRetriedByClients(code)))
    fail(node, waiter, code, code === 'VALUE_DAMAGED' ? node.waiters.requests.lastDetail : null);
  else later(node, waiter);
}

/** The same if it cannot be sent. A new waiter does not wait for a group without a quorum. */
export function awaitLeader(node: WaitersView, waiter: Waiter, queues: readonly Queue[]): void {
  const lost = queues.map(({ route }) => lostQuorumOf(node, route)).find((why) => why !== null);
  if (lost === undefined || waiter.isBlocked) retry(node, waiter, 'NO_LEADER');
  else fail(node, waiter, 'NO_LEADER', lost);
}

function markKeys({ waiters }: WaitersView, { queues }: Waiter): void {
  for (const queue of queues) waiters.queues.mark(queue);
}

/** Counts the elements of a pop's keys, with one read for each group. */
export function probe(node: WaitersView, waiter: Waiter): void {
  const routes = new Set(waiter.queues.map(({ route }) => route));
  /** NaN: the key has another type. */
  const counts = new Map<Queue, number>();
  let refusal: ErrorCode | null = null;
  waiter.reads = routes.size;
  for (const route of routes) {
    const own = waiter.queues.filter((queue) => queue.route === route);
    const commands = own.map((queue) => countWords(waiter.wait, queue));
    node.waiters.requests.read(node, route, payloadOf(waiter.database, commands), (outcome) => {
      const replies = typeof outcome === 'string' ? [] : repliesOf(outcome);
      if (replies.length === 0) refusal = typeof outcome === 'string' ? outcome : 'OVERLOADED';
      for (const [at, reply] of replies.entries()) counts.set(own[at]!, Number(textOf(reply)));
      if (--waiter.reads > 0 || waiter.isOver) return;
      // An attempt has overtaken the read.
      if (waiter.isAttempting || waiter.isProbed) waiter.review();
      else if (refusal !== null) retry(node, waiter, refusal);
      else takeCounts(node, waiter, counts);
    });
  }
}

function takeCounts(node: WaitersView, waiter: Waiter, counts: ReadonlyMap<Queue, number>): void {
  const first = waiter.queues.find((queue) => counts.get(queue) !== 0);
  waiter.isProbed = true;
  waiter.review();
  if (first !== undefined) unblock(node, waiter);
  if (first === undefined) block(node, waiter);
  else if (Number.isNaN(counts.get(first))) waiter.wanted = first;
  else {
    first.reported = counts.get(first)!;
    first.reportedType = waiter.wait.type;
  }
  if (first !== undefined || waiter.spansGroups) markKeys(node, waiter);
}

/** Runs a pop, a move or XREADGROUP as an ordinary write. */
export function attempt(node: WaitersView, waiter: Waiter, queue: Queue): void {
  const { requests, queues, returns } = node.waiters;
  const { kind, type, group: consumers, count } = waiter.wait;
  const isStream = type === TYPE.STREAM;
  // A count beyond 2^53 in total could not be subtracted again.
  const taken = isStream ? 1 : Math.min(count, 2 ** 32);
  let emptied: readonly Queue[] = [];
  assert(!waiter.isAttempting, 'delivery', 'two attempts of one waiter');
  waiter.isAttempting = true;
  waiter.sentAt = node.connections.micros;
  const { connection, slot, wait } = waiter;
  const mayHold =
    kind === 'pop' && node.connections.out.call.heldKeys.holds(wait.command, wait.args);
  const pop = mayHold ? beginPop(node, queue.route, connection, slot) : null;
  if (pop !== null) {
    pop.hasWaited = waiter.isBlocked;
    noteWords(node, connection, pop, wait);
  }
  requests.write(node, queue.route, waiter.spansGroups ? popOnly(waiter, queue) : waiter.payload, {
    pop,
    answered: (outcome) => {
      const { isEarly } = waiter;
      waiter.isAttempting = false;
      waiter.isEarly = false;
      const isHeld =
        pop !== null && endAttempt(node, pop, outcome, hasClient(node, waiter) ? connection : null);
      if (isEarly && hasFailed(outcome)) giveUpShare(node, waiter);
      else if (!isStream && !waiter.isOver && lacksRoom(outcome)) awaitRoom(node, waiter);
      else if (typeof outcome === 'string') retry(node, waiter, outcome);
      else if (!hasClient(node, waiter)) {
        if (kind === 'pop' && !isHeld) returns.add(waiter, queue.route, outcome);
        waiter.review();
      } else {
        emptied = isStream ? waiter.queues : [queue];
        for (const each of emptied) queues.addUnapplied(each, consumers, taken);
        takeResult(node, waiter, outcome);
        for (const other of isStream ? [] : waiter.queues) if (other !== queue) queues.mark(other);
      }
    },
    applied: () => {
      for (const each of emptied) queues.addUnapplied(each, consumers, -taken);
      if (emptied.length > 0) markKeys(node, waiter);
    },
  });
}

/** The waiter tries again if the replica shows an element, and only then gets an error. */
function giveUpShare(node: WaitersView, waiter: Waiter): void {
  waiter.wanted = null;
  waiter.hasFailedEarly = true;
  waiter.isProbed &&= waiter.isBlocked;
  waiter.review();
  markKeys(node, waiter);
}

const lacksRoom = (outcome: Result | ErrorCode): boolean =>
  typeof outcome === 'string'
    ? outcome === 'QUOTA_EXCEEDED'
    : isLackOfRoom(outcome.lane.status[outcome.row]!);

/** The element stays in its queue. An error would end some workers (`PROGRAMS.exitsOnErrors`). */
function awaitRoom(node: WaitersView, waiter: Waiter): void {
  waiter.attemptAt = node.now + ROOM_POLL_MS;
  block(node, waiter);
  later(node, waiter);
}

function takeResult(node: WaitersView, waiter: Waiter, result: Result): void {
  if (!isNothing(result)) {
    deliver(node, waiter, result);
    return;
  }
  waiter.wanted = null;
  // Its keys in other groups may hold elements that only the leaders know of.
  if (waiter.spansGroups && !waiter.isBlocked) waiter.isProbed = false;
  else block(node, waiter);
  waiter.review();
}

/** Runs XREAD. The first time, the same read finds the ids that `$` stands for. */
export function read(node: WaitersView, waiter: Waiter, { route }: Queue): void {
  const { args, to } = waiter.wait;
  const latest = waiter.isBlocked ? [] : waiter.queues.filter((_, at) => args.is(to + at, '$'));
  const infos = latest.map(({ key }) => ['XINFO', 'STREAM', key]);
  const payload =
    infos.length === 0 ? waiter.payload : rewritten(waiter, wordsOf(waiter.wait), infos);
  waiter.reads = 1;
  waiter.sentAt = node.connections.micros;
  node.waiters.requests.read(node, route, payload, (outcome) => {
    waiter.reads = 0;
    if (typeof outcome === 'string') retry(node, waiter, outcome);
    else if (!hasClient(node, waiter)) waiter.review();
    else if (!isNothing(outcome)) {
      const { slots } = waiter.connection;
      if (infos.length > 0) slots.reply[slots.at(waiter.slot)] = NEXT_REPLY;
      deliver(node, waiter, outcome);
    } else {
      // A replica that lags may go on showing an entry that has been deleted.
      if (waiter.isBlocked) for (const queue of waiter.queues) later(node, queue);
      else fixIds(node, waiter, outcome);
      takeResult(node, waiter, outcome);
    }
  });
}

function fixIds(node: WaitersView, waiter: Waiter, result: Result): void {
  const { args, to } = waiter.wait;
  const infos = repliesOf(result).slice(1).reverse();
  const ids = waiter.queues.map((_, at) =>
    args.is(to + at, '$')
      ? (fieldOf(infos.pop()!, 'last-generated-id') ?? '0')
      : args.text(to + at),
  );
  waiter.after = ids.map(idOf);
  waiter.payload = rewritten(waiter, [...wordsOf(waiter.wait).slice(0, to), ...ids]);
  markKeys(node, waiter);
}
