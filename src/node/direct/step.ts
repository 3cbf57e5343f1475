/** The turn's steps for direct reads. state.ts has the theory of operation. */
import type { StoreState } from '../../core/engine/state.ts';
import { CATALOG_GROUP, DATABASES } from '../../core/types.ts';
import type { Permit } from '../../ports/reader.ts';
import type { TurnReason } from '../clients/loans.ts';
import { findGroup, hasSeveralGroups } from '../common.ts';
import { hasUnorderedRequest, mayReadHere } from '../forwarding/follower-reads.ts';
import { type Group, isLeading, isTied, usesLeases } from '../group.ts';
import { isServed } from '../replication/feature-level.ts';
import { countConfirmed } from './mandate.ts';
import { renewPermit } from './permit.ts';
import { isInsideEntry } from './state.ts';
import { askForTickets, issueTickets } from './tickets.ts';
import type { DirectView } from './view.ts';

/** After a failed ticket, reads stay with the core for this many election timeouts. */
const REST_TIMEOUTS = 2;
/** The slow log sees only reads that take a turn, so a threshold below this turns direct reads off. */
const SLOW_MICROS_MIN = 1000;

/** Asks for tickets. Call it after routing, so that a ticket shares the turn's read round. */
export function askForReader(node: DirectView): void {
  if (node.direct.source === null) return;
  const group = followSource(node);
  if (group !== null && node.direct.waits.length > 0) askForTickets(node, group);
}

/** Issues tickets and publishes the permit. Call it after apply, once changes of users are in effect. */
export function permitReads(node: DirectView): void {
  const { direct, connections } = node;
  if (direct.source === null && connections.loans.borrowers === 0) return;
  const group = followSource(node);
  if (group === null) return;
  if (direct.waits.length > 0 && !issueTickets(node, group)) {
    direct.restUntil = node.now + REST_TIMEOUTS * node.config.electionTimeoutMs;
    followSource(node);
    return;
  }
  const isUnordered = !isLeading(group) && hasUnorderedRequest(group.routing.stream!);
  connections.loans.appliedIndex = isUnordered ? -1 : group.store.appliedIndex;
  direct.permit.appliedIndex = group.store.appliedIndex;
  publish(node, group);
}

/**
 * Reopens the gate, as the turn's last step. The steps since `permitReads` may have closed the
 * gate, or ended the source.
 */
export function reopenGate(node: DirectView): void {
  const { direct } = node;
  if (direct.source === null) return;
  const group = followSource(node);
  if (group !== null && !direct.isGateOpen) publish(node, group);
}

function publish(node: DirectView, group: Group): void {
  const { direct } = node;
  if (isInsideEntry(group.store)) return;
  renewPermit(node, group);
  direct.permit.isLeader = isLeading(group);
  direct.permit.term = group.raft.currentTerm;
  if (!direct.isGateOpen) listTables(group.store, direct.permit);
  direct.isGateOpen = true;
  direct.port!.publish(direct.permit);
}

function listTables(store: StoreState, { tables }: Permit): void {
  for (let database = 0; database < DATABASES; database++) tables[database] = null;
  for (const table of store.tables) {
    if (table.database < DATABASES) tables[table.database] = table.forReader();
  }
}

/** Ends all loans if what they rest on has changed. Returns the group if the reader may answer. */
function followSource(node: DirectView): Group | null {
  const { direct } = node;
  const { loans, logins } = node.connections;
  const group = findGroup(node, CATALOG_GROUP);
  const refusal = refusalOf(node, group);
  const isOn = refusal === null && loans.borrowers > 0;
  const source = isOn ? (group!.raft.leading ?? group!.routing.stream) : null;
  if (source !== direct.source || logins.users.revision !== direct.usersRevision) revoke(node);
  direct.source = source;
  direct.usersRevision = logins.users.revision;
  loans.setRefusal(refusal);
  loans.needsRounds &&= isOn && !usesLeases(group!) && node.now >= loans.roundsRestUntil;
  return isOn ? group : null;
}

function refusalOf(node: DirectView, group: Group | null): TurnReason | null {
  if (hasSeveralGroups(node)) return 'groups';
  const { monitors, slowLog, pause } = node.connections.out.call.activity;
  if (pause.mode === 'ALL') return 'node';
  const isLogged = slowLog.thresholdMicros >= 0 && slowLog.thresholdMicros < SLOW_MICROS_MIN;
  if (monitors.connections.size > 0 || isLogged) return 'monitor';
  return group !== null && isServing(node) && isFit(node, group) ? null : 'node';
}

function isServing({ phase, stopping, ring, roster, connections }: DirectView): boolean {
  if (phase !== 'serving' || stopping !== null || ring === null) return false;
  return roster.standing === 'member' && connections.logins.users.isKnown;
}

function isFit(node: DirectView, group: Group): boolean {
  const { store } = group;
  if (node.now < node.direct.restUntil || group.rebuild !== null || isTied(group)) return false;
  if (!isServed(node, group)) return false;
  // In the middle of an entry the gate is closed anyway, so only the entry's outcome counts.
  if (!isInsideEntry(store) && store.fence.isRestoring) return false;
  return isLeading(group) || mayReadHere(node, group.route);
}

function revoke({ direct, feeds, connections: { loans } }: DirectView): void {
  if (direct.source === null) return;
  direct.port!.revoke();
  loans.count();
  loans.appliedIndex = -1;
  direct.isGateOpen = false;
  direct.permit.end = 0;
  direct.permit.ticket = 0;
  direct.permit.appliedIndex = 0;
  direct.mandate.noteUncertainForward(feeds.round);
  direct.ticketStamp = 0;
  direct.waits = [];
}

/** Adds the reader's replies to the node's counters. */
export function countDirectReads(node: DirectView, reads: number, ticketed: number): void {
  const { counters, direct } = node;
  const group = findGroup(node, CATALOG_GROUP)!;
  counters.gets += reads;
  if (ticketed > 0) countConfirmed(node, group);
  // The leader has counted ticketed reads with their question.
  group.counters.reads += reads - ticketed;
  if (!direct.permit.isLeader) counters.followerReads += reads;
  else if (usesLeases(group)) counters.leaseReads += reads - ticketed;
}
