/**
 * Appends the turn's records to the WAL, and releases what waited for them to be durable.
 *
 * One append carries the records of all groups under one node ticket. Each group remembers which of
 * its Raft tickets went with it. The flush completes in a later turn, or within this one
 * (sync-in-turn.ts).
 */

import { assert } from '../../base/assert.ts';
import { clearList, takeFirst } from '../../base/lists.ts';
import { type Ticket, ticket } from '../../base/units.ts';
import { lastIndex, lastTerm } from '../../core/raft/log.ts';
import { clearWalOut, type WalEvent } from '../../core/wal/state.ts';
import { wal } from '../../core/wal/step.ts';
import { failNode, findGroup, requestHousekeeping } from '../common.ts';
import type { Group } from '../group.ts';
import { noteAppend, noteDurable } from '../metrics/stages.ts';
import { sendEarly } from './few-writers.ts';
import { stepRaft } from './step-raft.ts';
import { awaitFlush, judgeFlush } from './sync-in-turn.ts';
import type { ReplicationView, WalStepView } from './view.ts';

export function persistRecords(node: ReplicationView): void {
  const { fewWriters } = node;
  if (fewWriters.sendsEarly || fewWriters.isInvited) sendEarly(node);
  // A completed sync may win an election, and the new leader's no-op is another record.
  while (node.records.length > 0) {
    appendRecords(node);
    if (node.walEvents.length > 0) stepWaitingWal(node);
  }
  if (fewWriters.isInvited) sendEarly(node);
  fewWriters.sendsEarly = false;
  fewWriters.isInvited = false;
}

function appendRecords(node: ReplicationView): void {
  const records = node.records.slice();
  clearList(node.records);
  node.reservedBytes = 0;
  node.hasGrown = true;
  node.lastTicket = ticket(node.lastTicket + 1);
  noteAppend(node, node.lastTicket);
  for (const group of node.awake) {
    if (group.unsynced.turnTicket === 0) continue;
    group.unsynced.tickets.push({ node: node.lastTicket, raft: group.unsynced.turnTicket });
    group.unsynced.turnTicket = 0;
  }
  for (const record of records) {
    if (record.kind !== 'snapshot' || record.isDrop === true) continue;
    const group = findGroup(node, record.group)!;
    const raftTicket = group.unsynced.tickets.at(-1)!.raft;
    group.unsynced.marks.push({ raftTicket, index: record.index });
  }
  stepWal(node, { kind: 'append', ticket: node.lastTicket, records });
}

export function stepWal(node: WalStepView, event: WalEvent): void {
  const out = node.walOut;
  clearWalOut(out);
  wal.step(node.wal!, event, node.now, out);
  if (out.failed !== null) {
    failNode(node, out.failed);
    return;
  }
  const { submissions } = out;
  if (submissions.length > 0) {
    const mayWait = node.syncInTurn !== null && judgeFlush(node, submissions);
    // Only an append comes before the turn's apply and after all its input.
    const completion =
      mayWait && event.kind === 'append' ? awaitFlush(node, submissions[0]!) : null;
    if (completion === null) node.diskRouter.submit('wal', 0, submissions);
    else stepWalLater(node, { kind: 'disk', completion });
    node.hasGrown = true;
  }
  if (out.reads.length > 0) node.walReads.push(...out.reads.splice(0));
  const { durable, recovered, repaired } = out;
  if (recovered !== null) node.recovery = recovered;
  if (repaired !== null) node.recovery = { verdict: 'clean', groups: repaired, damage: null };
  if (durable > 0) markDurable(node, durable);
}

/** Everything up to `durable` is on disk. Informs Raft and sends the held messages. */
function markDurable(node: WalStepView, durable: Ticket): void {
  noteDurable(node, durable);
  node.syncedEnd = node.wal!.durableEnd;
  for (const group of node.awake) {
    let raftTicket = 0;
    while (group.unsynced.tickets.length > 0 && group.unsynced.tickets[0]!.node <= durable) {
      raftTicket = takeFirst(group.unsynced.tickets).raft;
    }
    if (raftTicket > 0) groupDurable(node, group, raftTicket);
  }
}

function groupDurable(node: WalStepView, group: Group, raftTicket: number): void {
  const { log } = group.raft;
  assert(raftTicket <= group.raft.lastTicket, 'durable-quorum', 'durable before written');
  stepRaft(node, group, {
    kind: 'synced',
    ticket: raftTicket,
    index: lastIndex(log),
    term: lastTerm(log),
  });
  if (group.unsynced.held.count > 0) sendHeld(node, group, raftTicket);
  while (group.unsynced.marks.length > 0 && group.unsynced.marks[0]!.raftTicket <= raftTicket) {
    const { index } = group.unsynced.marks.shift()!;
    group.saving.releasable = index;
    requestHousekeeping(node);
    stepWalLater(node, { kind: 'release', group: group.id, index, retainedAfter: log.baseIndex });
  }
}

function sendHeld(node: WalStepView, group: Group, raftTicket: number): void {
  group.unsynced.held.release(raftTicket, (message) => node.peers!.sendRaft(group.id, message));
}

/** The WAL's outbox is being read: its next event waits until that is done. */
function stepWalLater(node: WalStepView, event: WalEvent): void {
  node.walEvents.push(event);
}

export function stepWaitingWal(node: ReplicationView): void {
  while (node.walEvents.length > 0) stepWal(node, node.walEvents.shift()!);
}
