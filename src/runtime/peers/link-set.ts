/**
 * The links of a node, which change with its members.
 *
 * 1. A peer that gets another address keeps its former link until it answers at the new one. So it
 *    can be restarted there at any time after the change.
 * 2. A seed's link has the id NOBODY. It never counts as answered, so it reconnects every few
 *    seconds, and a name of several nodes leads to each in turn.
 */

import { NOBODY, type NodeId } from '../../base/units.ts';
import type { Address } from '../../client/address.ts';
import type { PeerEndpoint } from './endpoints.ts';
import type { PeerLink } from './link.ts';

export interface PeerSet {
  readonly members: readonly PeerEndpoint[];
  /** Removed nodes that still get frames. They appear in no report. */
  readonly parting: readonly PeerEndpoint[];
  readonly seeds: readonly Address[];
}

interface Peer {
  link: PeerLink;
  former: PeerLink | null;
}

const inUse = ({ link, former }: Peer): PeerLink =>
  former?.reachesPeer === true && !hasAnswered(link) ? former : link;

const hasAnswered = ({ answer, endpoint }: PeerLink): boolean => answer?.from.node === endpoint.id;

const isSame = (left: PeerEndpoint, right: PeerEndpoint): boolean =>
  left.host === right.host && left.port === right.port && left.gossipPort === right.gossipPort;

export class LinkSet {
  seeds: readonly PeerLink[] = [];
  readonly #newLink: (endpoint: PeerEndpoint) => PeerLink;
  readonly #peers = new Map<NodeId, Peer>();
  #members: readonly NodeId[] = [];

  constructor(newLink: (endpoint: PeerEndpoint) => PeerLink) {
    this.#newLink = newLink;
  }

  /** The members' links, sorted by id. */
  get members(): PeerLink[] {
    return this.#members.map((id) => this.find(id)!);
  }

  get moving(): NodeId[] {
    return this.#members.filter((id) => this.#peers.get(id)!.former !== null);
  }

  get every(): PeerLink[] {
    const peers = [...this.#peers.values()];
    return [
      ...peers.flatMap(({ link, former }) => (former ? [link, former] : link)),
      ...this.seeds,
    ];
  }

  find(id: NodeId): PeerLink | undefined {
    const peer = this.#peers.get(id);
    return peer && inUse(peer);
  }

  /** Whether changes of the link's state are those of its peer. */
  isReported(link: PeerLink): boolean {
    const peer = this.#peers.get(link.endpoint.id);
    if (peer === undefined) return false;
    return link === peer.former ? !peer.link.isUp : link === peer.link && !peer.former?.isUp;
  }

  /** Returns the new links, which are not dialled yet. */
  set({ members, parting, seeds }: PeerSet): PeerLink[] {
    const before = this.every;
    const wanted = [...members, ...parting];
    for (const id of this.#peers.keys()) {
      if (wanted.every((endpoint) => endpoint.id !== id)) this.#peers.delete(id);
    }
    for (const endpoint of wanted) this.#setPeer(endpoint);
    this.#members = members.map(({ id }) => id).sort((left, right) => left - right);
    if (seeds.length !== this.seeds.length) {
      this.seeds = seeds.map((seed) => this.#newLink({ ...seed, id: NOBODY, gossipPort: 0 }));
    }
    const after = this.every;
    for (const link of before) if (!after.includes(link)) link.close(false);
    return after.filter((link) => !before.includes(link));
  }

  endMoves(): void {
    for (const peer of this.#peers.values()) {
      const { link, former } = peer;
      if (former === null || !hasAnswered(link)) continue;
      peer.former = null;
      former.close(false);
    }
  }

  #setPeer(endpoint: PeerEndpoint): void {
    const peer = this.#peers.get(endpoint.id);
    const isMember = this.#members.includes(endpoint.id);
    if (peer !== undefined && isSame(peer.link.endpoint, endpoint)) return;
    const former = peer !== undefined && isMember ? inUse(peer) : null;
    const isBack = former !== null && isSame(former.endpoint, endpoint);
    const link = isBack ? former : this.#newLink(endpoint);
    this.#peers.set(endpoint.id, { link, former: isBack ? null : former });
  }
}
