/**
 * Dispatches the events that arrived since the last turn.
 *
 * 1. Each frame is checked on its own: sender, sender's store, cluster and target store. Frames for
 *    another cluster or for a replaced store are counted and dropped.
 * 2. A node without a cluster adopts the cluster of the first frame addressed to its store. It
 *    drops frames until that choice is durable; Raft resends them.
 * 3. Frames are dropped while the WAL's queue is full, counting this turn's records. Peers slow
 *    down and no data is lost.
 * 4. A store that is known to be set back takes no Raft message (repair/set-back.ts).
 * 5. Every input requests housekeeping, except those on the path of a request or of its connection.
 * 6. Frames of a release that does not know the lowest served feature level are dropped.
 */

import { unreachable } from '../base/assert.ts';
import { clearList } from '../base/lists.ts';
import { type ClusterId, type GroupId, NOBODY, type NodeId, type StoreId } from '../base/units.ts';
import { SERVED_LEVEL_MIN } from '../core/capabilities.ts';
import type { DiskCompletion } from '../core/disk.ts';
import { entryTerm } from '../core/entry.ts';
import { DISK_TYPE, decodeStatus } from '../core/formation/codec.ts';
import { FORWARD_TYPE } from '../core/forward/codec.ts';
import { allMembers } from '../core/members.ts';
import {
  CHANNEL,
  HAS_REVOCATIONS,
  HAS_USERS,
  nextMessage,
  type PeerFrameView,
  peerFrameCluster,
  peerFrameFlags,
  peerFrameFromStore,
  peerFrameLevel,
  peerFrameToStore,
  readPeerFrame,
  SYNC_IN_TURN,
} from '../core/protocol/peer-frame.ts';
import { MESSAGE_TYPE, readMessage } from '../core/raft/codec.ts';
import type { Append, Message } from '../core/raft/message.ts';
import { currentConfiguration } from '../core/raft/state.ts';
import { decodeIndex } from '../core/repair/codec.ts';
import { GROUPS_MAX } from '../core/settings.ts';
import type { Member } from '../core/types.ts';
import { queueFreeBytes } from '../core/wal/state.ts';
import { runAdminRequest } from './admin/requests.ts';
import { receiveReads } from './cache/shared-reads.ts';
import { findGroup, requestHousekeeping } from './common.ts';
import type { NodeEvent } from './contract.ts';
import { tellCommit, wantMandate } from './direct/mandate.ts';
import { noteConfirmedReads, noteWaitingReads } from './direct/tickets.ts';
import { receiveDirectory } from './directory/step.ts';
import { receiveFeed } from './feeds/step.ts';
import { receiveForward } from './forwarding/follower.ts';
import { joinCluster, stepFormation } from './membership/bootstrap.ts';
import { noteCaller, type Sign } from './membership/callers.ts';
import { stepGossip } from './membership/gossip.ts';
import { noteLink, receiveMembers } from './membership/messages.ts';
import { noteRefusedPeer, refusesPeer } from './membership/removed-peers.ts';
import { receivePlacement } from './placement/announce.ts';
import { replicaToFill } from './placement/drop.ts';
import { receivePubSub } from './pubsub/step.ts';
import { receiveHash } from './repair/hash-checks.ts';
import { receiveRepair } from './repair/messages.ts';
import { followerLostEntries } from './repair/set-back.ts';
import { noteServing } from './replication/few-writers.ts';
import { noteCommitted } from './replication/freshness.ts';
import { stepWaitingWal, stepWal } from './replication/persist.ts';
import { stepRaft } from './replication/step-raft.ts';
import { receiveEffects } from './script-effects/follower.ts';
import { receiveSnapshotMessage } from './snapshots/snapshots.ts';
import type { NodeState } from './state.ts';
import { hasDiskSpace, hasVoteSpace } from './storage/disk-space.ts';
import { stepIdentity } from './storage/identity.ts';
import { hasLogSpace, reservedBytes } from './storage/log-limits.ts';
import { receiveAboutPieces } from './streaming/step.ts';
import { paceLoad } from './values/step.ts';
import { isAboutValue, receiveAboutValue } from './values/supply.ts';
import { taskCompleted } from './values/tasks.ts';
import { receiveBackfill } from './watch/backfill.ts';

const NO_ID = '0'.repeat(32);

export function takeInputs(node: NodeState): void {
  for (const event of node.inputs) {
    if (node.phase === 'failed' || node.phase === 'stopped') break;
    takeInput(node, event);
    if (node.walEvents.length > 0) stepWaitingWal(node);
  }
  clearList(node.inputs);
}

/** The inputs that request no housekeeping (rule 5). The code that takes a disk's or a peer's may request it later. */
const ON_REQUEST_PATH: ReadonlySet<NodeEvent['kind']> = new Set([
  ...(['received', 'connected', 'half-closed', 'closed', 'drained', 'unacknowledged'] as const),
  ...(['reads-waiting', 'reads-returned', 'reads-confirmed', 'commit-wanted'] as const),
  ...(['disk', 'peer-frame'] as const),
]);

function takeInput(node: NodeState, event: NodeEvent): void {
  if (!ON_REQUEST_PATH.has(event.kind)) requestHousekeeping(node);
  switch (event.kind) {
    case 'disk':
      diskCompleted(node, event.completion);
      break;
    case 'connected':
      node.connections.open(event.connection, node.now, event.address, event.localAddress);
      break;
    case 'secured':
      node.connections.logins.secure(event.connection);
      break;
    case 'identified':
      node.connections.logins.identify(event.connection, event.user);
      break;
    case 'acts-for':
      node.connections.logins.actFor(event.connection, event);
      break;
    case 'passwords':
      if (node.etcd?.logins.takeAnswer(event.connection, event.answer) === true) break;
      node.connections.logins.answer(event.connection, event.answer);
      break;
    case 'etcd-file-part':
    case 'etcd-file-failed':
      node.etcd?.snapshots.take(event);
      break;
    case 'received':
      node.connections.receive(event.connection, event.bytes, node.now);
      break;
    case 'half-closed':
      // Only a serving node watches its slow readers. Any other has just short replies to send.
      if (node.phase === 'serving') node.connections.halfClosed(event.connection);
      else node.connections.close(event.connection);
      node.redelivery.resetting.noteFin(node.connections.find(event.connection));
      break;
    case 'closed':
      node.connections.find(event.connection)?.receipts?.reset();
      node.connections.closed(event.connection);
      break;
    case 'drained':
      node.connections.flow.drained(event.connection, node.now);
      break;
    case 'unacknowledged':
      node.connections.find(event.connection)?.receipts?.unacknowledged(event.bytes);
      break;
    case 'reads-waiting':
      noteWaitingReads(node, event);
      break;
    case 'commit-wanted':
      tellCommit(node, event.peer);
      break;
    case 'reads-returned':
      node.connections.loans.returned(event, node.now);
      break;
    case 'reads-confirmed':
      noteConfirmedReads(node, event);
      break;
    case 'peer-frame':
      receiveFrame(node, event.bytes);
      break;
    case 'peer-link':
      if (event.up) peerConnected(node, event.peer);
      noteLink(node, event.peer, event.up);
      node.pubsub.countSender.noteConnection(event.peer, event.up);
      node.usesPubSub = true;
      break;
    case 'peer-gone':
      peerGone(node, event.peer);
      break;
    case 'peer-called':
      noteCaller(node, event.peer, 'silent');
      break;
    case 'peer-has-other-secret':
      noteCaller(node, event.peer, 'secured');
      break;
    case 'peer-refused':
      noteRefusedPeer(node, event.peer);
      break;
    case 'gossip':
      stepGossip(node, { kind: 'datagram', bytes: event.bytes });
      break;
    case 'admin':
      runAdminRequest(node, event.request);
      break;
    default:
      unreachable(event);
  }
}

function diskCompleted(node: NodeState, raw: DiskCompletion): void {
  const { user, group, completion } = node.diskRouter.route(raw);
  if (user !== 'wal') requestHousekeeping(node);
  switch (user) {
    case 'identity':
      stepIdentity(node, { kind: 'disk', completion });
      break;
    case 'wal':
      stepWal(node, { kind: 'disk', completion });
      break;
    case 'snapshots':
      paceLoad(node, group, completion);
      break;
    case 'values':
      taskCompleted(node, completion);
      break;
  }
}

/** Messages in flight may have been lost when the link reconnected. */
function peerConnected(node: NodeState, peer: NodeId): void {
  for (const group of node.groups) {
    for (const member of allMembers(currentConfiguration(group.raft))) {
      if (member.id === peer) stepRaft(node, group, { kind: 'peer-connected', member });
    }
  }
}

function peerGone(node: NodeState, peer: NodeId): void {
  for (const group of node.groups) {
    if (group.raft.leader === peer) stepRaft(node, group, { kind: 'leader-gone' });
  }
}

function receiveFrame(node: NodeState, bytes: Uint8Array): void {
  if (node.phase !== 'serving' && node.phase !== 'repairing') return;
  const view = node.frame;
  // A joining node does not know the ids of its seeds.
  if (readPeerFrame(view, bytes) !== null || (view.to !== node.config.id && view.to !== NOBODY)) {
    node.counters.badFrames++;
    return;
  }
  if (queueFreeBytes(node.wal!) < bytes.length + reservedBytes(node)) return;
  const cluster = peerFrameCluster(view);
  const toStore = peerFrameToStore(view);
  const from: Member = { id: view.from as NodeId, store: peerFrameFromStore(view) as StoreId };
  if (node.roster.removedIds.length > 0 && refusesPeer(node, from.id)) {
    noteRefusedPeer(node, from.id);
    requestHousekeeping(node);
    return;
  }
  noteCluster(node, from.id, cluster as ClusterId);
  if (cluster !== node.cluster && !node.roster.ids.includes(from.id)) {
    noteCaller(node, from.id, signOf(node));
    requestHousekeeping(node);
  }
  node.levels.note(from, peerFrameLevel(view));
  if (peerFrameLevel(view) < SERVED_LEVEL_MIN) return;
  if (from.store === NO_ID) node.counters.badFrames++;
  else if (node.phase === 'repairing') {
    const isForUs = toStore === NO_ID || toStore === node.self!.store;
    if (isForUs && cluster === node.cluster) receiveRepairs(node, view, from);
  } else if (cluster === NO_ID || toStore === NO_ID) receiveFormation(node, view, from);
  else if (toStore !== node.self!.store) node.counters.foreignFrames++;
  else if (node.cluster === null) joinCluster(node, cluster as ClusterId);
  else if (cluster !== node.cluster) node.counters.foreignFrames++;
  else receiveMessages(node, view, from);
}

/** Records which peers belong to another cluster. One that was emptied since then belongs to none. */
function noteCluster(node: NodeState, from: NodeId, cluster: ClusterId): void {
  if (node.cluster === null || !node.roster.ids.includes(from)) return;
  if (cluster === node.cluster || cluster === NO_ID) node.foreign.delete(from);
  else node.foreign.set(from, cluster);
}

/** What a frame that is not of this node's cluster shows about its sender. */
function signOf(node: NodeState): Sign {
  const view = { ...node.frame };
  if (peerFrameCluster(view) === NO_ID) return 'empty';
  if ([NO_ID, node.self!.store].includes(peerFrameToStore(view))) return 'foreign';
  while (nextMessage(view)) {
    if (view.channel === CHANNEL.RAFT && view.type === MESSAGE_TYPE.append) return 'old-leader';
  }
  return 'old-peer';
}

/** A node with a damaged log handles only repair messages, and learns addresses. */
function receiveRepairs(node: NodeState, view: PeerFrameView, from: Member): void {
  while (nextMessage(view)) {
    if (view.channel === CHANNEL.REPAIR) receiveRepair(node, view, from);
    else if (view.channel === CHANNEL.MEMBERS) receiveMembers(node, view, from, node.cluster);
  }
}

/**
 * Handles a frame without a cluster id or target store. It may carry messages about formation and
 * members, or repair messages from a damaged member, which does not know our store id.
 */
function receiveFormation(node: NodeState, view: PeerFrameView, from: Member): void {
  const cluster = peerFrameCluster(view) as ClusterId;
  const isOurs = cluster === node.cluster;
  const named = cluster === NO_ID ? null : cluster;
  requestHousekeeping(node);
  while (nextMessage(view)) {
    if (view.channel === CHANNEL.FORMATION) receiveStatus(node, view, from);
    else if (view.channel === CHANNEL.MEMBERS) receiveMembers(node, view, from, named);
    else if (isOurs && view.channel === CHANNEL.REPAIR) receiveRepair(node, view, from);
    else node.counters.foreignFrames++;
  }
}

function receiveStatus(node: NodeState, view: PeerFrameView, from: Member): void {
  const body = view.bytes.subarray(view.bodyAt, view.bodyAt + view.bodyBytes);
  const freeBytes = view.type === DISK_TYPE ? decodeIndex(body) : null;
  const status = decodeStatus(body);
  if (freeBytes !== null) node.space.offeredBytes.set(from.id, freeBytes);
  else if (status === null) node.counters.badFrames++;
  else stepFormation(node, { kind: 'status', from, status });
}

function receiveMessages(node: NodeState, view: PeerFrameView, from: Member): void {
  const flags = peerFrameFlags(view);
  if ((flags & HAS_USERS) !== 0) node.userWatch.exist = true;
  if ((flags & HAS_REVOCATIONS) !== 0) node.userWatch.hasRevocations = true;
  node.fewWriters.isInvited = (flags & SYNC_IN_TURN) !== 0;
  while (nextMessage(view)) {
    if (view.group >= GROUPS_MAX) {
      node.counters.badFrames++;
      continue;
    }
    const group = findGroup(node, view.group as GroupId);
    const { channel } = view;
    if (channel !== CHANNEL.RAFT && channel !== CHANNEL.FORWARD && channel !== CHANNEL.EFFECTS)
      requestHousekeeping(node);
    switch (view.channel) {
      case CHANNEL.RAFT:
        receiveRaft(node, view, from);
        break;
      case CHANNEL.EFFECTS:
        if (group !== null) receiveEffects(node, group, view, from);
        break;
      case CHANNEL.CONFIRM:
        wantMandate(node);
        break;
      case CHANNEL.TOKEN_KEYS:
        node.tokenKeys.receive(node, view, from);
        break;
      case CHANNEL.SNAPSHOT:
        if (group !== null) receiveSnapshotMessage(node, group, view, from);
        break;
      case CHANNEL.FORWARD:
        if (group !== null && group.raft.leading !== null) noteServing(node, from.id);
        if (view.type === FORWARD_TYPE.PIECE_QUESTION || view.type === FORWARD_TYPE.PIECE)
          receiveAboutPieces(node, view, from);
        else receiveForward(node, view, from);
        break;
      case CHANNEL.FORMATION:
        receiveStatus(node, view, from);
        break;
      case CHANNEL.HASH:
        if (group !== null) receiveHash(node, group, view, from);
        break;
      case CHANNEL.USES:
        if (group !== null) receiveReads(node, group, view);
        break;
      case CHANNEL.PLACEMENT:
        receivePlacement(node, view, from);
        break;
      case CHANNEL.FEED:
        if (!receiveBackfill(node, view, from)) receiveFeed(node, view, from);
        break;
      case CHANNEL.PUBSUB:
        receivePubSub(node, view, from);
        break;
      case CHANNEL.DIRECTORY:
        receiveDirectory(node, view, from);
        break;
      case CHANNEL.REPAIR:
        if (isAboutValue(view)) receiveAboutValue(node, group, view, from);
        else receiveRepair(node, view, from);
        break;
      default:
        node.counters.badFrames++;
    }
  }
}

function receiveRaft(node: NodeState, view: PeerFrameView, from: Member): void {
  if (node.setBack.witness !== NOBODY) return;
  const source = { from, to: node.self!, group: view.group as GroupId };
  const range = { at: view.bodyAt, end: view.bodyAt + view.bodyBytes };
  const message = readMessage(view.type, source, view.bytes, range);
  if (message === null) node.counters.badFrames++;
  // A stopping node declines leadership. The leader then tries another transfer target.
  else if (message.type === 'timeout-now' && node.stopping !== null) return;
  else if (!exceedsCapacity(node, message)) {
    const group = replicaToFill(node, source.group, message);
    if (group === null) return;
    stepRaft(node, group, { kind: 'message', message, wall: node.wall });
    if (group.raftOut.setBack !== null) followerLostEntries(node, group, from);
    if (message.type !== 'append' || message.term < group.raft.currentTerm) return;
    const { commitIndex: index, term } = message;
    noteCommitted(node, group, { index, term, at: node.previousTurnAt });
  }
}

/**
 * Whether to drop an append because its entries do not fit. Heartbeats have no entries and pass, so
 * no election starts and they pace the leader's retries. A rejection would make the leader resend
 * at once.
 */
function exceedsCapacity(node: NodeState, message: Message): boolean {
  if (message.type !== 'append' || message.entries.length === 0) return false;
  let bytes = 0;
  for (const entry of message.entries) bytes += entry.length;
  if (!hasLogSpace(node, bytes)) return true;
  return !hasDiskSpace(node, bytes) && !(startsTerm(message) && hasVoteSpace(node, bytes));
}

/** Whether the last entry may be the leader's first of its term. Reads wait for its commit. */
const startsTerm = ({ term, previousTerm, entries }: Append): boolean =>
  previousTerm < term && entryTerm(entries.at(-1)!) === term;
