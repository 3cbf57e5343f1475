/**
 * Tickets: "the reads up to number n may run". The core pays for each round, not for each read.
 *
 * 1. The reader reports the reads that wait. That begins a round of the barrier (feeds/barrier.ts).
 * 2. Their ticket is issued once the store has applied the index that the leader confirms for it.
 * 3. A follower asks through its forwarding stream, so the index also covers the writes in it.
 * 4. If an answer is refused or late, all reads return to the core, which knows what to do.
 */
import type { ReaderEvent } from '../../ports/reader.ts';
import type { NodeConfig } from '../config.ts';
import { askLeader, newRound } from '../feeds/barrier.ts';
import { type Group, isLeading } from '../group.ts';
import type { Asker } from '../group-state/feed.ts';
import { resolveReadRounds } from '../reads/leader-reads.ts';
import { HORIZON_MARGIN_MS } from './permit.ts';
import type { DirectView } from './view.ts';

/** How long a read waits in the reader. */
export const waitMsOf = ({ heartbeatMs }: NodeConfig): number => 2 * heartbeatMs;

/** Reads that no question covers yet share one item, so the list grows only by one for each question. */
export function noteWaitingReads(
  node: DirectView,
  { number, reads }: Extract<ReaderEvent, { kind: 'reads-waiting' }>,
): void {
  const { direct, now } = node;
  if (direct.source === null) return;
  direct.ticketReads += reads;
  direct.mandate.isWanted = true;
  const round = newRound(node);
  const last = direct.waits.at(-1);
  if (last === undefined || last.round <= direct.askedRound) {
    direct.waits.push({ round, number, reads, since: now, index: 0, stamp: 0 });
  } else {
    last.round = round;
    last.number = number;
    last.reads += reads;
  }
}

/** Keeps the confirmation for the connection's next input. A revocation has forgotten its ticket's stamp. */
export function noteConfirmedReads(
  { connections, direct }: DirectView,
  { connection, term, stamp: ofRound, waitedMs }: Extract<ReaderEvent, { kind: 'reads-confirmed' }>,
): void {
  const borrower = connections.find(connection)?.borrower;
  const horizon = ofRound || direct.ticketStamp;
  if (!borrower) return;
  borrower.waitedMicros = waitedMs * 1000;
  if (horizon === 0) return;
  const stamp = ofRound > 0 ? ofRound - HORIZON_MARGIN_MS : horizon;
  borrower.confirmation = { term, stamp, horizon, next: 0, end: 0 };
}

const askerOf = ({ direct }: DirectView, group: Group): Asker =>
  isLeading(group) ? direct.asker : group.routing.stream!.held.asker;

/** Asks the leader for a read index for the waiting reads that have none yet. */
export function askForTickets(node: DirectView, group: Group): void {
  const { direct } = node;
  // An asker has one question open. This turn's frames may have confirmed it.
  if (group.readRounds.confirmed.length > 0) resolveReadRounds(node, group);
  const asker = askerOf(node, group);
  takeAnswer(node, asker);
  let unanswered = 0;
  for (const { index, reads } of direct.waits) if (index === 0) unanswered += Math.max(1, reads);
  if (unanswered > 0) askLeader(node, group.route, asker, unanswered);
  direct.askedRound = asker.asked;
}

/** A wait keeps the first answer that serves it. A busy group's newest index is always ahead. */
function takeAnswer({ direct }: DirectView, { answer }: Asker): void {
  for (const wait of direct.waits) {
    if (wait.index !== 0 || wait.round > answer.round) continue;
    wait.index = answer.index;
    wait.stamp = answer.stamp;
  }
}

/**
 * Raises the permit's ticket as far as the store allows. Returns false if the leader's answer is
 * refused or late (rule 4).
 */
export function issueTickets(node: DirectView, group: Group): boolean {
  const { direct, now, config } = node;
  const { waits } = direct;
  const asker = askerOf(node, group);
  takeAnswer(node, asker);
  while (waits.length > 0 && waits[0]!.index > 0 && waits[0]!.index <= group.store.appliedIndex) {
    const { number, stamp } = waits.shift()!;
    direct.permit.ticket = number;
    direct.ticketStamp = stamp;
  }
  const oldest = waits[0];
  if (oldest === undefined) return true;
  const isRefused = oldest.index === 0 && oldest.round <= asker.refused;
  return !isRefused && now - oldest.since < waitMsOf(config);
}
