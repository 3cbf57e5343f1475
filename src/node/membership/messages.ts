/**
 * The MEMBERS channel: spreads the record of members, and lets a new node ask to join.
 *
 * 1. A node sends its record to each linked peer until that has confirmed it. The log cannot do
 *    this: a node must know the leader's address before it can answer an append.
 * 2. A node without a cluster takes a record only if that lists it.
 * 3. A joining node calls its seeds, whose ids it does not know. A seed that requires certificates
 *    of its peers passes the call to the catalog's leader, which adds the node.
 */
import { type ClusterId, millis, NOBODY, type NodeId } from '../../base/units.ts';
import { CHANNEL, type PeerFrameView } from '../../core/protocol/peer-frame.ts';
import {
  decodeText,
  encodeText,
  type Join,
  MEMBERS_TYPE,
  readJoin,
  readRevised,
  readRevision,
  writeJoin,
  writeRevised,
} from '../../core/roster/codec.ts';
import { lineOf } from '../../core/roster/record.ts';
import { CATALOG_GROUP, type Member } from '../../core/types.ts';
import { type CommonView, catalogMembers, findGroup } from '../common.ts';
import { isLeading } from '../group.ts';
import { ANY_STORE } from '../replication/peers.ts';
import { admitCertified, firstRecord } from './changes.ts';
import { adoptRecord, keepLink } from './follow.ts';
import type { MembershipView } from './view.ts';

function send(node: MembershipView, to: NodeId, type: number, text: string): void {
  const head = { channel: CHANNEL.MEMBERS, type, group: 0 };
  node.peers!.send({ id: to, store: ANY_STORE }, head, [encodeText(text)]);
}

/** The members that `--peers` leaves out, in a cluster that has no record with their addresses. */
export function unlistedMembers(node: CommonView): NodeId[] {
  const members = node.roster.record === null ? catalogMembers(node) : [];
  return [...new Set(members.map(({ id }) => id))].filter((id) => !node.roster.ids.includes(id));
}

/** Whether the node still needs its seeds. A member asks them only for addresses. */
export const isCallingSeeds = (node: CommonView): boolean =>
  node.config.joinAs !== null &&
  (node.roster.standing === 'joining' || unlistedMembers(node).length > 0);

export function tellMembers(node: MembershipView): void {
  const { roster, memberWatch: watch, config, now } = node;
  if (now < watch.nextTelling) return;
  watch.nextTelling = millis(now + 2 * config.announceMs);
  if (isCallingSeeds(node)) {
    const join = { ...node.self!, role: config.joinAs!, address: roster.addressOf(config.id)! };
    send(node, NOBODY, MEMBERS_TYPE.JOIN, writeJoin(join));
  }
  const { wanted: record, revision } = roster;
  if (record === null || node.cluster === null) return;
  for (const id of roster.links.keys()) {
    if ((watch.told.get(id) ?? 0) >= revision) continue;
    send(node, id, MEMBERS_TYPE.RECORD, writeRevised({ record, revision }));
  }
}

/** A peer that connects may have lost its disk. */
export function noteLink(
  { memberWatch: watch }: MembershipView,
  peer: NodeId,
  isUp: boolean,
): void {
  watch.told.delete(peer);
  if (isUp) watch.linksUp.add(peer);
  else watch.linksUp.delete(peer);
}

/** A peer that seeks a leader may be removed, or lack the addresses. */
export function noteSeekers(node: MembershipView, seekers: readonly Member[]): void {
  for (const seeker of seekers) {
    node.memberWatch.told.delete(seeker.id);
    if (node.roster.isBuried(seeker)) keepLink(node, seeker.id);
  }
}

/** `cluster`: the frame's. Null: it names none. */
export function receiveMembers(
  node: MembershipView,
  view: PeerFrameView,
  from: Member,
  cluster: ClusterId | null,
): void {
  if (cluster !== null && node.cluster !== null && cluster !== node.cluster) {
    node.counters.foreignFrames++;
    return;
  }
  const text = decodeText(view.bytes.subarray(view.bodyAt, view.bodyAt + view.bodyBytes));
  const { type } = view;
  const revised = type === MEMBERS_TYPE.RECORD && cluster !== null ? readRevised(text) : null;
  const revision = type === MEMBERS_TYPE.RECEIPT ? readRevision(text) : null;
  const isJoin = type === MEMBERS_TYPE.JOIN || type === MEMBERS_TYPE.CERTIFIED_JOIN;
  const join = isJoin ? readJoin(text) : null;
  if (revised !== null) {
    if (node.cluster === null && lineOf(revised.record, node.config.id) === null) return;
    // This node is storing the id of a new cluster, so the record is another cluster's.
    if (node.cluster === null && node.initialMembers.length > 0) return;
    adoptRecord(node, revised);
    noteRevision(node, from.id, revised.revision);
    send(node, from.id, MEMBERS_TYPE.RECEIPT, `${node.roster.revision}`);
  } else if (revision !== null) noteRevision(node, from.id, revision);
  else if (join === null) node.counters.badFrames++;
  else if (type === MEMBERS_TYPE.CERTIFIED_JOIN) admitCertified(node, join);
  else if (join.id === from.id && join.store === from.store) receiveJoin(node, join);
}

function noteRevision(
  { roster, memberWatch }: MembershipView,
  peer: NodeId,
  revision: number,
): void {
  if (roster.links.has(peer)) memberWatch.told.set(peer, revision);
}

function receiveJoin(node: MembershipView, join: Join): void {
  const { roster } = node;
  const group = findGroup(node, CATALOG_GROUP);
  if (group === null || roster.standing !== 'member') return;
  noteSeekers(node, [join]);
  // A cluster that never changed has no record, but can replace a lost store.
  const flags = roster.wanted === null ? firstRecord(node) : '';
  if (typeof flags !== 'string' && lineOf(flags, join.id) !== null) {
    send(node, join.id, MEMBERS_TYPE.RECORD, writeRevised({ record: flags, revision: 0 }));
  } else if (isLeading(group)) admitCertified(node, join);
  else if (node.config.arePeersCertified && group.raft.leader !== NOBODY) {
    send(node, group.raft.leader, MEMBERS_TYPE.CERTIFIED_JOIN, writeJoin(join));
  }
}
