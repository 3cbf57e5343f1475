/** Puts a newer record of members into effect, and decides this node's own standing. */

import { newDurations } from '../../base/histograms/durations.ts';
import { type Millis, millis, type NodeId } from '../../base/units.ts';
import { latin1 } from '../../core/commands/arguments.ts';
import { readCatalog } from '../../core/engine/catalog.ts';
import { allMembers, isVoter } from '../../core/members.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import type { Revised } from '../../core/roster/codec.ts';
import { lineOf, MEMBERS_RECORD, readRecord } from '../../core/roster/record.ts';
import { CATALOG_GROUP } from '../../core/types.ts';
import type { Standing } from '../cluster/roster.ts';
import { findGroup } from '../common.ts';
import { refuseAllWaiting } from '../requests/queues.ts';
import { claimant } from './callers.ts';
import { gossipPeers, stepGossip } from './gossip.ts';
import type { MembershipView } from './view.ts';

/** A removed node and the members stay linked this long, so that it hears of its removal. */
const PARTING_TIMEOUTS = 20;

const partingEnd = ({ config }: MembershipView, since: Millis): number =>
  since + PARTING_TIMEOUTS * config.electionTimeoutMs;

/** Puts a changed record of members into effect. Call it after the stores have run. */
export function followMembers(node: MembershipView): void {
  const store = findGroup(node, CATALOG_GROUP)?.store;
  const { memberWatch: watch } = node;
  if (store === undefined || (store === watch.store && store.catalogChanges === watch.changes)) {
    return;
  }
  watch.store = store;
  watch.changes = store.catalogChanges;
  const found = readCatalog(store, MEMBERS_RECORD);
  const record = found === null ? null : readRecord(latin1(found.value));
  if (record !== null) adoptRecord(node, { record, revision: found!.revision });
}

export function adoptRecord(node: MembershipView, revised: Revised): void {
  const { roster, memberWatch: watch } = node;
  if (!roster.adopt(revised, partingEnd(node, node.now))) return;
  watch.nextTelling = node.now;
  node.nextMembershipUpdate = millis(0);
  const { roundTrips } = node.timings;
  for (const map of [roundTrips, node.timings.missedPings, node.foreign]) {
    for (const id of map.keys()) if (!roster.ids.includes(id)) map.delete(id);
  }
  const peers = gossipPeers(node);
  for (const { id } of peers) if (!roundTrips.has(id)) roundTrips.set(id, newDurations());
  stepGossip(node, { kind: 'members', peers });
  if (node.repair !== null) {
    const config = { ...node.repair.config, peers: peers.map(({ id }) => id) };
    node.repair = { ...node.repair, config };
  }
  updateStanding(node);
}

const hasVote = ({ groups, self }: MembershipView): boolean =>
  groups.some(({ raft }) => isVoter(currentConfiguration(raft), self!));

function standingOf(node: MembershipView): Standing {
  const { roster, config, groups } = node;
  const { record } = roster;
  if (record === null && claimant(node) !== null) return 'claimed';
  if (record === null) return roster.mayForm || groups.length > 0 ? 'member' : 'joining';
  if (roster.isBuried(node.self!)) return 'removed';
  const line = lineOf(record, config.id);
  if (line === null) return 'joining';
  return line.role === 'leaving' && !hasVote(node) ? 'leaving' : 'member';
}

export function updateStanding(node: MembershipView): void {
  const { roster } = node;
  roster.standing = standingOf(node);
  if (roster.standing !== 'member') refuseAllWaiting(node);
  if (roster.standing !== 'removed') return;
  if (node.memberWatch.removedAt === null) {
    for (const connection of node.connections.all()) node.connections.dismiss(connection);
  }
  node.memberWatch.removedAt ??= node.now;
  stepGossip(node, { kind: 'leave' });
}

export function keepLink(node: MembershipView, id: NodeId): void {
  node.roster.keepLink(id, partingEnd(node, node.now));
}

/** A removed store stays linked while a group still has it, because its vote may be needed. */
export function updateLinks(node: MembershipView): void {
  const { roster, memberWatch: watch, now } = node;
  if (roster.record === null) return;
  for (const { raft } of node.groups) {
    if (raft.leading === null && raft.candidate === null) continue;
    for (const { id } of allMembers(currentConfiguration(raft))) keepLink(node, id);
  }
  roster.endPartings(now);
  for (const known of [watch.told, watch.linksUp]) {
    for (const id of known.keys()) if (!roster.links.has(id)) known.delete(id);
  }
  if (watch.removedAt === null || now < partingEnd(node, watch.removedAt)) return;
  if (!hasVote(node) || lineOf(roster.record, node.config.id) !== null) roster.cutLoose();
}
