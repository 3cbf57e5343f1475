/**
 * /api/v1/doctor: each member's facts about itself, and how it reaches the others.
 *
 * A request names no address. A node connects only to the ports of its members, and concurrent
 * requests share one round of such probes.
 */
import { addressText } from '../../client/address.ts';
import { FEATURE_LEVEL_MAX } from '../../core/capabilities.ts';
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
import type { ClusterExamination, Examination, ExaminedMember, Reach } from './types.ts';

export const DOCTOR_PATH = '/api/v1/doctor';
const OWN_PATH = '/api/v1/peer/doctor';
const EXAMINE_WITHIN_MS = 8000;
/** One or two lost datagrams are normal. */
const SILENT_AFTER_PINGS = 3;

type DoctorSources = StatusSources & Sources<StatusFacts, 'tls' | 'directory' | 'links'>;

type Probed = Pick<Examination, 'machine' | 'reach'>;

export class DoctorRoutes {
  readonly #sources: DoctorSources;
  readonly #members: Members;
  readonly #syncs: RecentSyncs;
  #probing: Promise<Probed> | null = null;

  constructor(sources: DoctorSources, members: Members, syncs: RecentSyncs) {
    this.#syncs = syncs;
    this.#sources = sources;
    this.#members = members;
  }

  routes(): Route[] {
    const reading = { methods: ['GET'], needs: 'user', isShared: true } as const;
    return [
      { ...reading, path: DOCTOR_PATH, answer: async () => json(200, await this.#all()) },
      { ...reading, path: OWN_PATH, answer: async () => json(200, await this.#own()) },
    ];
  }

  async #all(): Promise<ClusterExamination> {
    const { config, roster } = this.#sources.node;
    const members = await Promise.all(this.#members.all.map((member) => this.#examine(member)));
    const groups = groupsView(this.#sources.node);
    return { self: config.id, isMember: roster.standing === 'member', members, groups };
  }

  async #examine(member: Member): Promise<ExaminedMember> {
    const { node, address } = member;
    const nothing = { node, address, examination: null, clock: null, olderVersion: null };
    if (node === this.#sources.node.config.id) {
      return { ...nothing, examination: await this.#own(), clock: { aheadMs: 0, errorMs: 0 } };
    }
    const askedAt = Date.now();
    const ask = (path: string) =>
      this.#members.get(member, path, EXAMINE_WITHIN_MS) as Promise<Partial<Examination> | null>;
    const [own, health] = await Promise.all([
      ask(OWN_PATH).then((answer) => ({ answer, at: Date.now() })),
      ask('/health'),
    ]);
    const [ours, theirs] = [this.#sources.node.cluster, health?.cluster];
    if (ours !== null && typeof theirs === 'string' && theirs !== ours) {
      return { ...nothing, foreignCluster: theirs };
    }
    if (own.answer?.node === node && Array.isArray(own.answer.times)) {
      const examination = own.answer as Examination;
      return { ...nothing, examination, clock: clockOffset([askedAt, own.at], examination.times) };
    }
    return nothing;
  }

  async #own(): Promise<Examination> {
    const cameAt = Date.now();
    this.#probing ??= this.#probe().finally(() => {
      this.#probing = null;
    });
    const probed = await this.#probing;
    const { node, tls } = this.#sources;
    const { version, cluster, bytes, problems } = statusOf(this.#sources);
    const settings = settingsOf(node);
    const address = node.config.advertised ?? node.roster.addresses.get(node.config.id);
    const isNamed = address !== undefined && this.#members.peers.length > 0;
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
      fills: fillsOf(node),
      emptyScope: emptyScopeText(node),
      standby: standbyOf(node),
      ...probed,
      tls: tls && tlsFacts(tls, isNamed ? partsOf(address).host : null),
      problems: problems.filter(({ severity }) => severity === 'error'),
      warnings: problems.filter(({ severity }) => severity === 'warning'),
      times: [cameAt, Date.now()],
    };
  }

  async #probe(): Promise<Probed> {
    const [machine, reach] = await Promise.all([
      machineFacts(this.#sources.directory, this.#syncs),
      Promise.all(this.#members.peers.map((peer) => this.#reach(peer))),
    ]);
    return { machine, reach };
  }

  async #reach(peer: Member): Promise<Reach> {
    const { node, links } = this.#sources;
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
}

function partsOf(address: string): { host: string; port: number } {
  const [, host = '', port] = /^\[?(.*?)\]?:(\d+)$/.exec(address) ?? [];
  return { host, port: Number(port) };
}
