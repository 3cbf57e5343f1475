/**
 * Delays linearizable reads of keys whose time is up by the voters' clocks, but not yet by log time.
 *
 * Such a read must not return the key. It cannot report it as missing either: an entry in flight may
 * still renew it, and the next leader's clock may be behind. So it waits until the log decides. An
 * idle leader proposes an entry for that (proposals/expiry.ts).
 *
 * 1. Only these reads wait, with the later reads of their connections. All peers count as one.
 * 2. They are evaluated again before each entry, at its time, and after the last one.
 * 3. They wait for no entry that was proposed after they arrived, because it may hold a later write
 *    of their connection. They run just before it.
 * 4. If another leader wrote that entry and a key is still due, the read is refused.
 */

import { entryIndex, entryStamp, entryTerm } from '../../core/entry.ts';
import { STATUS } from '../../core/types.ts';
import type { Requester } from '../clients/requester.ts';
import type { CommonView } from '../common.ts';
import type { Group, Retry, SafeReads } from '../group.ts';
import { ReadBatchBuilder, requestsIn } from '../group-state/batch.ts';
import { stampOf } from '../replication/log-clock.ts';
import { answerRow, refuse, wholeOf } from '../requests/replies.ts';
import { runJob } from '../requests/store-jobs.ts';
import type { ReadsView } from './view.ts';

const keyOf = (requester: Requester): Requester | 'peer' =>
  requester.kind === 'peer' ? 'peer' : wholeOf(requester);

/** Answers the evaluated reads that need not wait, and keeps the others. */
export function answerOrDelay(
  node: ReadsView,
  group: Group,
  round: SafeReads,
  first: number,
): void {
  const { expiring, delayed } = group.readRounds;
  const lane = node.storeOut.reads;
  const waiting = new ReadBatchBuilder();
  for (const [request, row] of requestsIn(round.reads)) {
    const key = keyOf(request.requester);
    if (lane.status[first + row] === STATUS.EXPIRY_PENDING) delayed.add(key);
    if (delayed.has(key)) waiting.add(request);
    else answerRow(node, round.reads.rows, row, { lane, first });
  }
  if (waiting.rows.count === 0) return;
  // Earlier reads may not have seen this state yet.
  const place = placeOf(group, false);
  const { triedAt } = group.readRounds;
  group.readRounds.triedAt = expiring.length === 0 ? place : Math.min(triedAt, place);
  expiring.push({ ...round, reads: waiting.take() });
}

/** Numbers the places of rule 2: after an entry, and before the next. */
const placeOf = ({ store }: Group, isBeforeEntry: boolean): number =>
  2 * store.appliedIndex + Number(isBeforeEntry);

export const isRetryDue = (group: Group, isBeforeEntry: boolean): boolean =>
  group.readRounds.expiring.length > 0 && group.readRounds.triedAt < placeOf(group, isBeforeEntry);

export function beginRetry({ readRounds }: Group, next: Uint8Array | null): void {
  readRounds.retry = { rounds: readRounds.expiring, next };
  readRounds.expiring = [];
  readRounds.delayed.clear();
}

export function retryNext(node: ReadsView, group: Group, { rounds, next }: Retry): void {
  const round = rounds.shift()!;
  const isLast = next !== null && entryIndex(next) > round.arrival.lastIndex;
  const first = node.storeOut.reads.count;
  const stampNow = stampOf(node, group);
  // If the clocks were set back meanwhile, no entry will reach the stamp of the arrival.
  const isClockKnown = group.raft.leading !== null;
  const sentAt = isClockKnown ? Math.min(round.arrival.stamp, stampNow) : round.arrival.stamp;
  const isOurs = isLast && entryTerm(next) === round.arrival.term;
  const logTime = next === null ? 0 : entryStamp(next);
  const term = next === null ? 0 : entryTerm(next);
  const times = { stampNow, logTime, term, sentAt: isOurs ? 0 : sentAt };
  runJob(node, group, { kind: 'read', batch: round.reads.batch, times }, () => {
    answerOrDelay(node, group, round, first);
    if (isLast) refuseExpiring(node, group, Number.POSITIVE_INFINITY);
    if (rounds.length > 0) return;
    group.readRounds.retry = null;
    group.readRounds.triedAt = placeOf(group, next !== null);
  });
}

/** Refuses the waiting reads that arrived before `before`. */
export function refuseExpiring(node: CommonView, { readRounds }: Group, before: number): void {
  const { expiring } = readRounds;
  while (expiring.length > 0 && expiring[0]!.since < before) {
    refuse(node, expiring.shift()!.reads.rows, 'UNAVAILABLE');
  }
  if (expiring.length === 0) readRounds.delayed.clear();
}
