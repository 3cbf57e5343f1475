/**
 * The PLACEMENT channel. Every node tells all others about itself, and about each group that it
 * leads: twice in an election timeout, and at once after an election or a change of the
 * configuration. Messages may be lost, repeated and late. The highest term and commit index count.
 */

import { type GroupId, millis } from '../../base/units.ts';
import { clientKeys, databaseCounts, logicalBytes } from '../../core/engine/totals.ts';
import { includesMember, sameMember } from '../../core/members.ts';
import {
  type Announcement,
  decodeAnnouncement,
  decodePresence,
  encodeAnnouncement,
  encodePresence,
  PLACEMENT_TYPE,
  type Presence,
} from '../../core/placement/codec.ts';
import { CHANNEL, type PeerFrameView } from '../../core/protocol/peer-frame.ts';
import { isChangePending } from '../../core/raft/membership.ts';
import { configurationIndex, currentConfiguration } from '../../core/raft/state.ts';
import { keyRing } from '../../core/router/ring.ts';
import { CATALOG_GROUP, type Member } from '../../core/types.ts';
import { catalogMembers, findGroup } from '../common.ts';
import { type Group, isLeading } from '../group.ts';
import { isCutOff, presenceOf } from '../membership/hosts.ts';
import { memberReport } from '../membership/report.ts';
import { hasCaughtUp } from '../membership/steer.ts';
import type { Route } from '../route.ts';
import { MAXMEMORY_SLACK_SHARE, summedMaxmemory } from '../storage/room.ts';
import type { PlacementView } from './view.ts';

/** With the delay until the next update, an announcement comes twice in an election timeout. */
const TELLING_SHARE = 0.3;

export function tellAll(node: PlacementView): void {
  const { placement, now, config } = node;
  if (now < placement.nextTelling) return;
  const presence = ownPresence(node);
  notePresence(node, node.self!, presence);
  send(node, PLACEMENT_TYPE.PRESENCE, CATALOG_GROUP, encodePresence(presence));

  placement.nextTelling = millis(now + Math.ceil(TELLING_SHARE * config.electionTimeoutMs));
  for (const group of node.groups) if (isLeading(group)) announce(node, group);
}

/** In every turn. A new leader tells at once, so that requests find it. So does one whose size other leaders must know (storage/room.ts). */
export function announceNews(node: PlacementView): void {
  const stepBytes = (summedMaxmemory(node) * MAXMEMORY_SLACK_SHARE) / node.routes.length;
  for (const group of node.awake) {
    const { raft, route } = group;
    if (raft.leading === null) continue;
    const { heard } = route;
    const isTold =
      heard !== null &&
      (heard.term > raft.currentTerm ||
        (heard.term === raft.currentTerm &&
          heard.configuration === currentConfiguration(raft) &&
          (heard.isSettled || isChangePending(raft))));
    const isOutgrown =
      stepBytes > 0 &&
      heard?.term === raft.currentTerm &&
      Math.abs(logicalBytes(group.store) - heard.bytes) > stepBytes;
    if (!isTold || isOutgrown) announce(node, group);
  }
}

function announce(node: PlacementView, group: Group): void {
  const { raft, store, counters } = group;
  const configuration = currentConfiguration(raft);
  const copies = group.id === CATALOG_GROUP ? [] : configuration.learners;
  const [copy] = copies.map((learner) => memberReport(node, group, learner));
  const announcement: Announcement = {
    term: raft.currentTerm,
    commitIndex: raft.commitIndex,
    isSettled: !isChangePending(raft),
    groupCount: node.ring!.groups,
    tagPatterns: node.ring!.tagPatterns,
    spreadPrefixes: node.ring!.spreadPrefixes,
    keys: clientKeys(store),
    bytes: logicalBytes(store),
    databases: databaseCounts(store),
    reads: counters.reads,
    writes: counters.writes,
    bytesSent: copy?.bytesSent ?? 0,
    bytesTotal: copy?.bytesTotal ?? 0,
    configuration,
    able: configuration.voters.filter((it) => isReady(node, group, it)).map(({ id }) => id),
  };
  hear(node, group.route, node.self!, announcement);
  send(node, PLACEMENT_TYPE.ANNOUNCEMENT, group.id, encodeAnnouncement(announcement));
}

/**
 * Whether the member has caught up, with its log and with its state. A replica that has returned
 * acknowledges entries long before it has a state (drop.ts). Call it on a leader.
 */
export function isReady(node: PlacementView, group: Group, member: Member): boolean {
  if (sameMember(member, node.self!)) return true;
  const presence = presenceOf(node, member.id);
  if (presence === null || !sameMember(presence.member, member)) return false;
  const appliedIndex = presence.applied[group.id] ?? 0;
  return appliedIndex >= configurationIndex(group.raft) && hasCaughtUp(node, group, member);
}

function ownPresence(node: PlacementView): Presence {
  const { config, stopping, space, diskProgress, roster } = node;
  const isConnected = !isCutOff(node);
  const isWell = space.level === 'ample' && !diskProgress.isStalled;
  return {
    zone: config.zone,
    capacityBytes: config.capacityBytes,
    isConnected,
    mayLead: isConnected && isWell && stopping === null && roster.standing === 'member',
    replicas: config.replicas,
    healAfterMs: config.healAfterMs,
    applied: node.routes.map(({ replica }) =>
      replica === null || replica.rebuild !== null ? 0 : replica.store.appliedIndex,
    ),
  };
}

/** The catalog's group has every node. A node that has just joined may be missing from our copy. */
function send(node: PlacementView, type: number, group: GroupId, body: Uint8Array): void {
  const members = catalogMembers(node);
  for (const id of node.roster.links.keys()) {
    const present = presenceOf(node, id)?.member;
    const targets = members.filter((member) => member.id === id);
    if (present !== undefined && !includesMember(targets, present)) targets.push(present);
    for (const to of targets) {
      node.peers!.send(to, { channel: CHANNEL.PLACEMENT, type, group }, [body]);
      if (type !== PLACEMENT_TYPE.ANNOUNCEMENT) continue;
      node.peers!.sendAddress(to, group, findGroup(node, group)!.raft.currentTerm);
    }
  }
}

export function receivePlacement(node: PlacementView, view: PeerFrameView, from: Member): void {
  const body = view.bytes.subarray(view.bodyAt, view.bodyAt + view.bodyBytes);
  const presence = view.type === PLACEMENT_TYPE.PRESENCE ? decodePresence(body) : null;
  const announcement = view.type === PLACEMENT_TYPE.ANNOUNCEMENT ? decodeAnnouncement(body) : null;
  if (presence !== null) {
    if (node.roster.ids.includes(from.id)) notePresence(node, from, presence);
    return;
  }
  const route = node.routes[view.group];
  if (announcement !== null && node.ring === null) {
    node.placement.ring ??= keyRing(announcement.groupCount, announcement);
  } else if (announcement === null || route === undefined) node.counters.badFrames++;
  else hear(node, route, from, announcement);
}

function notePresence(node: PlacementView, member: Member, presence: Presence): void {
  const { placement, now } = node;
  const before = presenceOf(node, member.id);
  const isSteady = before?.mayLead === true && sameMember(before.member, member);
  const steadySince = isSteady ? before.steadySince : now;
  placement.nodes.set(member.id, { ...presence, member, at: now, steadySince });
}

function hear(
  { now }: PlacementView,
  route: Route,
  leader: Member,
  announcement: Announcement,
): void {
  const { heard } = route;
  const { term, commitIndex } = announcement;
  if (heard !== null && (term - heard.term || commitIndex - heard.commitIndex) < 0) return;
  route.heard = { ...announcement, leader, at: now };
}
