/**
 * Bootstraps a new cluster, or joins the cluster that addresses this store.
 *
 * The cluster id is written to the identity first, because a store only ever belongs to one
 * cluster. The log is flushed even before that, so a member that loses its log never mistakes
 * itself for a new one.
 */

import { putU32, toHex } from '../../base/bytes.ts';
import type { ClusterId, LogIndex } from '../../base/units.ts';
import { SERVED_LEVEL_MIN, SINCE } from '../../core/capabilities.ts';
import { quotaForDisk } from '../../core/default-quota.ts';
import { ENTRY_HEADER_BYTES } from '../../core/entry.ts';
import { DISK_TYPE, encodeStatus, IDS_MAX, STATUS_TYPE } from '../../core/formation/codec.ts';
import type { FormationEvent, Status } from '../../core/formation/state.ts';
import { formation } from '../../core/formation/step.ts';
import { allMembers } from '../../core/members.ts';
import { CHANNEL } from '../../core/protocol/peer-frame.ts';
import { lastIndex } from '../../core/raft/log.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import { encodeIndex } from '../../core/repair/codec.ts';
import { dataGroupCount } from '../../core/router/ring.ts';
import { encodeFormation, type Formation } from '../../core/settings.ts';
import { CATALOG_GROUP, type Configuration, type Member } from '../../core/types.ts';
import { hasFlush } from '../../core/wal/state.ts';
import { type CommonView, findGroup } from '../common.ts';
import type { Group } from '../group.ts';
import { ensureGroup } from '../replicas/create-group.ts';
import { levelKnownBy } from '../replication/feature-level.ts';
import { ANY_STORE } from '../replication/peers.ts';
import { stepRaft } from '../replication/step-raft.ts';
import type { RaftStepView } from '../replication/view.ts';
import { stepIdentity } from '../storage/identity.ts';
import { suspectedPeers } from './callers.ts';
import { startGossip } from './gossip.ts';
import { noteSeekers } from './messages.ts';
import { addReplacements } from './replacement.ts';
import { addJoiners } from './steer.ts';
import type { MembershipView } from './view.ts';

export function stepFormation(node: MembershipView, event: FormationEvent): void {
  const out = node.formationOut;
  out.clear();
  const state = node.formation!;
  if (state.isEmpty && !hasNoHistory(node)) {
    formation.step(state, { kind: 'filled' }, node.now, out);
  }
  if (state.isEmpty) {
    const isCalled = suspectedPeers(node).length > 0;
    formation.step(state, { kind: 'callers', isCalled }, node.now, out);
  }
  formation.step(state, event, node.now, out);
  for (const { to, status } of out.statuses) {
    const head = { channel: CHANNEL.FORMATION, type: STATUS_TYPE, group: 0 };
    if (status.isEmpty) {
      const freeBytes = encodeIndex(node.ports.disk.freeBytes() as LogIndex);
      node.peers!.send({ id: to, store: ANY_STORE }, { ...head, type: DISK_TYPE }, [freeBytes]);
    }
    node.peers!.send({ id: to, store: ANY_STORE }, head, [
      encodeStatus(withMemberIds(node, status)),
    ]);
  }
  if (out.seekers.length > 0) answerSeekers(node, out.seekers);
  const mayForm = node.roster.mayForm && node.initialMembers.length === 0;
  if (out.form.length > 0 && mayForm) bootstrap(node, out.form);
}

function answerSeekers(node: MembershipView, seekers: readonly Member[]): void {
  noteSeekers(node, seekers);
  const isWanted = (seeker: Member): boolean =>
    !['leaving', 'removed'].includes(node.roster.wishFor(seeker) ?? '');
  const able = seekers.filter((seeker) => (levelKnownBy(node, seeker) ?? 0) >= levelToJoin(node));
  addReplacements(node, able.filter(isWanted));
  addJoiners(node, able);
}

/** The feature level that an empty node must know before it gets the log: that of the cluster. */
export function levelToJoin(node: CommonView): number {
  return findGroup(node, CATALOG_GROUP)?.store.settings?.featureLevel ?? 0;
}

/**
 * A node with a configuration reports its member ids instead of its peer list. So an empty node
 * learns whether it can replace a lost store, or must be added first.
 */
function withMemberIds({ groups }: MembershipView, status: Status): Status {
  if (status.isEmpty || groups.length === 0) return status;
  const members = allMembers(currentConfiguration(groups[0]!.raft));
  const ids = [...new Set(members.map(({ id }) => id))].slice(0, IDS_MAX);
  return ids.length === 0 ? status : { ...status, ids };
}

/** Whether no group has an entry or a term. */
export function hasNoHistory(node: CommonView): boolean {
  return node.groups.every(({ raft }) => lastIndex(raft.log) === 0 && raft.currentTerm === 0);
}

/**
 * Creates a cluster id. Runs when all peers are empty and share our peer list, and our id is the
 * lowest. After a crash between storing the cluster id and writing entry 1, the node keeps that id.
 */
function bootstrap(node: MembershipView, members: readonly Member[]): void {
  node.initialMembers = members;
  if (node.cluster !== null) {
    writeFormation(node, node.cluster, members);
    return;
  }
  adopt(node, randomHex(node, 4) as ClusterId);
}

function adopt(node: MembershipView, cluster: ClusterId): void {
  node.adopting = cluster;
  continueAdopting(node);
}

function continueAdopting(node: MembershipView): void {
  if (node.adopting === null || !hasFlush(node.wal!)) return;
  stepIdentity(node, { kind: 'adopt', clusterId: node.adopting });
  node.adopting = null;
}

export function randomHex(node: MembershipView, words: number): string {
  const bytes = new Uint8Array(words * 4);
  for (let word = 0; word < words; word++) putU32(bytes, word * 4, node.ports.entropy.word());
  return toHex(bytes);
}

/** Joins the cluster of a frame that is addressed to this store, which has no cluster yet. */
export function joinCluster(node: MembershipView, cluster: ClusterId): void {
  if (node.initialMembers.length === 0) adopt(node, cluster);
}

/** Once the cluster id is durable, frames carry it and the bootstrapping node writes entry 1. */
export function continueBootstrap(node: MembershipView): void {
  if (node.phase !== 'serving') return;
  continueAdopting(node);
  const cluster = node.storedIdentity?.clusterId ?? null;
  if (cluster === null || cluster === node.cluster) return;
  node.cluster = cluster;
  node.peers!.joinCluster(cluster);
  startGossip(node, cluster);
  if (node.initialMembers.length > 0) writeFormation(node, cluster, node.initialMembers);
}

function writeFormation(
  node: MembershipView,
  clusterId: ClusterId,
  voters: readonly Member[],
): void {
  const configuration: Configuration = { voters, outgoing: [], learners: [] };
  const tableSeed = randomHex(node, 2);
  const levels = voters.map((member) => levelKnownBy(node, member) ?? SERVED_LEVEL_MIN);
  const asked = node.config.settings;
  const featureLevel = Math.min(asked.featureLevel, ...levels);
  const hasOwnSecrets = featureLevel >= SINCE.ownHashSecrets;
  const settings = { ...asked, clusterId, tableSeed, hasOwnSecrets, featureLevel };
  if (node.config.takesQuotaFromDisks) {
    const offers = voters.flatMap(({ id }) => node.space.offeredBytes.get(id) ?? []);
    const freeBytes = Math.min(node.ports.disk.freeBytes(), ...offers);
    const quotaBytes = quotaForDisk(freeBytes, dataGroupCount(asked.groupCount), voters.length);
    settings.quotaBytes = Math.max(asked.quotaBytes, quotaBytes);
  }
  formGroup(node, ensureGroup(node, CATALOG_GROUP), { settings, configuration });
}

/** Writes entry 1. placement/found.ts does it for the groups after the catalog's. */
export function formGroup(node: RaftStepView, group: Group, formation: Formation): void {
  const body = encodeFormation(formation);
  const bytes = new Uint8Array(ENTRY_HEADER_BYTES + body.length);
  bytes.set(body, ENTRY_HEADER_BYTES);
  stepRaft(node, group, { kind: 'form', configuration: formation.configuration, bytes });
}
