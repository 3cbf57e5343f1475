/**
 * /api/v1/doctor: each member's facts about itself, and how it reaches the others.
 *
 * A request names no address. A node connects only to the ports of its members, and concurrent
 * requests share one round of such probes.
 */

import { addressText } from '../../client/address.ts';
import { FEATURE_LEVEL_MAX } from '../../core/capabilities.ts';
import { waitingRebuild } from '../../core/features/search/public.ts';
import { fillingGroups, settingsOf } from '../../runtime/catalog.ts';
import type { StatusFacts } from '../facts.ts';
import { groupsView } from '../groups/view.ts';
import { emptyScopeText, fillsOf } from '../health/fill.ts';
import type { Sources } from '../host.ts';
import { json } from '../http/answer.ts';
import type { Member, Members } from '../http/members.ts';
import type { Route } from '../http/route.ts';
import { standbyOf } from '../standby/own-view.ts';
import { type StatusSources, statusOf } from '../status/status.ts';
import { machineFacts, type RecentSyncs } from './machine.ts';
import { clockOffset, closedPorts, tlsFacts } from './probes.ts';
import type {
  ClusterExamination,
  Examination,
  ExaminedMember,
  MachineFacts,
  Reach,
} from './types.ts';

export const DOCTOR_PATH = '/api/v1/doctor';
const OWN_PATH = '/api/v1/peer/doctor';
const EXAMINE_WITHIN_MS = 8000;
/** One or two lost datagrams are normal. */
const SILENT_AFTER_PINGS = 3;

type DoctorSources = StatusSources & Sources<StatusFacts, 'tls' | 'directory' | 'links'>;

export function doctorRoutes(
  sources: DoctorSources,
  members: Members,
  syncs: RecentSyncs,
): Route[] {
  let probing: Promise<[MachineFacts, Reach[]]> | null = null;
  const own = async (): Promise<Examination> => {
    const cameAt = Date.now();
    probing ??= Promise.all([
      machineFacts(sources.directory, syncs, sources.node.config.memoryLimitBytes),
      Promise.all(members.peers.map((peer) => reachOf(sources, peer))),
    ]).finally(() => {
      probing = null;
    });
    const [machine, reach] = await probing;
    return { ...ownFacts(sources, members), machine, reach, times: [cameAt, Date.now()] };
  };
  const all = async (): Promise<ClusterExamination> => {
    const { node } = sources;
    const examined = await Promise.all(members.all.map((it) => examine(sources, members, it, own)));
    const isMember = node.roster.standing === 'member';
    return { self: node.config.id, isMember, members: examined, groups: groupsView(node) };
  };
  const reading = { methods: ['GET'], needs: 'user', isShared: true } as const;
  return [
    { ...reading, path: DOCTOR_PATH, answer: async () => json(200, await all()) },
    { ...reading, path: OWN_PATH, answer: async () => json(200, await own()) },
  ];
}

async function examine(
  sources: DoctorSources,
  members: Members,
  member: Member,
  examineSelf: () => Promise<Examination>,
): Promise<ExaminedMember> {
  const { node, address } = member;
  const nothing = { node, address, examination: null, clock: null };
  if (node === sources.node.config.id) {
    return { ...nothing, examination: await examineSelf(), clock: { aheadMs: 0, errorMs: 0 } };
  }
  const askedAt = Date.now();
  const ask = (path: string) =>
    members.get(member, path, EXAMINE_WITHIN_MS) as Promise<Partial<Examination> | null>;
  const [own, health] = await Promise.all([
    ask(OWN_PATH).then((answer) => ({ answer, at: Date.now() })),
    ask('/health'),
  ]);
  const [ours, theirs] = [sources.node.cluster, health?.cluster];
  if (ours !== null && typeof theirs === 'string' && theirs !== ours) {
    return { ...nothing, foreignCluster: theirs };
  }
  if (own.answer?.node === node && Array.isArray(own.answer.times)) {
    const examination = own.answer as Examination;
    return { ...nothing, examination, clock: clockOffset([askedAt, own.at], examination.times) };
  }
  return nothing;
}

function ownFacts(sources: DoctorSources, members: Members) {
  const { node, tls } = sources;
  const { version, cluster, bytes, problems, capacity = null } = statusOf(sources);
  const settings = settingsOf(node);
  const address = node.config.advertised ?? node.roster.addresses.get(node.config.id);
  const isNamed = address !== undefined && members.peers.length > 0;
  return {
    node: node.config.id,
    cluster,
    version,
    levelMax: FEATURE_LEVEL_MAX,
    settings: settings && {
      featureLevel: settings.featureLevel,
      quotaBytes: settings.quotaBytes,
    },
    couldSayLoading:
      settings?.named.outageReply === 'clusterdown' && settings.named.clusterMode === 'off',
    groups: Math.max(1, fillingGroups(node)),
    storedBytes: bytes,
    capacity,
    fills: fillsOf(node),
    emptyScope: emptyScopeText(node),
    waitingRebuilds: node.groups.flatMap(({ store }) => waitingRebuild(store) ?? []),
    standby: standbyOf(node),
    tls: tls && tlsFacts(tls, isNamed ? partsOf(address).host : null),
    problems: problems.filter(({ severity }) => severity === 'error'),
    warnings: problems.filter(({ severity }) => severity === 'warning'),
  };
}

async function reachOf({ node, links }: DoctorSources, peer: Member): Promise<Reach> {
  const clients = partsOf(peer.address);
  const link = links().find(({ endpoint }) => endpoint.id === peer.node);
  const closed = await closedPorts([
    clients,
    ...(link === undefined ? [] : [link.endpoint]),
    { host: clients.host, port: peer.port },
  ]);
  if (link === undefined) return { node: peer.node, closed, refusal: null, silentGossip: null };
  const { id, host, gossipPort } = link.endpoint;
  // Gossip stops pinging a member that it has declared dead.
  const isSilent =
    (node.timings.missedPings.get(id) ?? 0) >= SILENT_AFTER_PINGS ||
    node.swim?.members.get(id)?.state === 'dead';
  return {
    node: id,
    closed,
    refusal: link.refusal && `${link.refusal.code}: ${link.refusal.detail}`,
    silentGossip: isSilent ? addressText({ host, port: gossipPort }) : null,
  };
}

function partsOf(address: string): { host: string; port: number } {
  const [, host = '', port] = /^\[?(.*?)\]?:(\d+)$/.exec(address) ?? [];
  return { host, port: Number(port) };
}
