/**
 * What a host does for its node's roster: its flags, its address, its saved copy and its links.
 *
 * A frame arrives only if its sender has a link to the address at which the target runs. So a node
 * that has not learned of a new or moved member cannot reach it.
 */
import { NOBODY, type NodeId } from '../../src/base/units.ts';
import { type Revised, readRevised } from '../../src/core/roster/codec.ts';
import { lineOf } from '../../src/core/roster/record.ts';
import type { NodeConfig, SavedRoster } from '../../src/node/config.ts';
import type { NodeState } from '../../src/node/state.ts';
import type { NetPort } from '../../src/ports/net.ts';
import { eventKind } from '../world/trace.ts';
import type { Cluster } from './cluster.ts';
import { addressOf, nodeIds } from './config.ts';

const SAVE_EVENT = eventKind('save-roster');
const SAVE_US = 20_000;

interface Site {
  /** Where it runs, and where it will after its next start. */
  address: string;
  nextAddress: string;
  isJoining: boolean;
  saved: SavedRoster | null;
  savedRecord: Revised | null;
  /** The running node's links and revision after its last turn. */
  links: ReadonlyMap<NodeId, string> | null;
  revision: number;
}

export type SavedMembers = Pick<Site, 'saved' | 'savedRecord'>;

export class Sites {
  readonly #cluster: Cluster;
  readonly #founders: readonly NodeId[];
  readonly #sites = new Map<NodeId, Site>();
  #seedTurn = 0;

  constructor(cluster: Cluster, nodes: readonly NodeId[]) {
    this.#cluster = cluster;
    this.#founders = nodeIds(cluster.config.founders ?? nodes.length);
    for (const id of nodes) {
      const address = addressOf(id);
      const isJoining = !this.#founders.includes(id);
      const unknown = { saved: null, savedRecord: null, links: null, revision: -1 };
      this.#sites.set(id, { address, nextAddress: address, isJoining, ...unknown });
    }
  }

  addressOf(id: NodeId): string {
    return this.#sites.get(id)!.address;
  }

  /** It takes effect when the node starts again. */
  relocate(id: NodeId, address: string): void {
    this.#sites.get(id)!.nextAddress = address;
  }

  /** The node starts. Its `--peers` are those of the first day. */
  start(id: NodeId): Pick<NodeConfig, 'ids' | 'addresses' | 'savedRoster'> & Partial<NodeConfig> {
    const site = this.#sites.get(id)!;
    site.address = site.nextAddress;
    site.links = null;
    site.revision = site.savedRecord?.revision ?? -1;
    const ids = site.isJoining ? [id] : this.#founders;
    const addresses = new Map(ids.map((it) => [it, it === id ? site.address : addressOf(it)]));
    return {
      ids,
      addresses,
      savedRoster: site.saved,
      ...(site.isJoining ? { joinAs: 'voter' } : {}),
      ...(site.address === addressOf(id) ? {} : { advertised: site.address }),
    };
  }

  /**
   * An empty node needs `--join` if it was removed or has no `--peers`, or it might form a cluster.
   * Of the others, half get it.
   */
  wiped(id: NodeId): void {
    const site = this.#sites.get(id)!;
    const record = this.newest()?.record ?? null;
    const isLone = this.#founders.length === 1;
    site.isJoining ||= record !== null && (isLone || id % 2 === 1 || lineOf(record, id) === null);
    site.saved = null;
    site.savedRecord = null;
  }

  /** The operator starts an empty founder with its first command line, which has no `--join`. */
  forgetJoin(id: NodeId): void {
    this.#sites.get(id)!.isJoining = false;
  }

  /** The saved roster is a file in the node's directory, so a copy of the disk includes it. */
  copy(id: NodeId): SavedMembers {
    const { saved, savedRecord } = this.#sites.get(id)!;
    return { saved, savedRecord };
  }

  putBack(id: NodeId, copy: SavedMembers): void {
    Object.assign(this.#sites.get(id)!, copy);
  }

  /** The newest record of members that a node has, except for the lost nodes. */
  newest(): Revised | null {
    let newest: Revised | null = null;
    for (const [id, { savedRecord }] of this.#sites) {
      const roster = this.#cluster.node(id)?.state.roster;
      const { record = null, revision = 0 } = roster ?? savedRecord ?? {};
      if (this.#cluster.lost.has(id) || record === null) continue;
      if (revision > (newest?.revision ?? 0)) newest = { record, revision };
    }
    return newest;
  }

  around(id: NodeId, net: NetPort, stateOf: () => NodeState): NetPort {
    const reaches = (target: NodeId): boolean =>
      stateOf().roster.links.get(target) === this.#sites.get(target)!.address;
    return {
      ...net,
      sendPeer: (target, frame) => {
        if (target === NOBODY) net.sendPeer(this.#seedFor(id), frame);
        else if (reaches(target)) net.sendPeer(target, frame);
      },
      sendGossip: (target, datagram) => {
        if (reaches(target)) net.sendGossip(target, datagram);
      },
    };
  }

  afterTurn(state: NodeState): void {
    const { roster, cluster, config } = state;
    const { world } = this.#cluster;
    const site = this.#sites.get(config.id)!;
    if (site.links !== roster.links) {
      const before = site.links ?? roster.links;
      site.links = roster.links;
      for (const [peer, address] of roster.links) {
        if (before.get(peer) !== address) world.net.flap(config.id, peer);
      }
    }
    if (site.revision === roster.revision || cluster === null) return;
    site.revision = roster.revision;
    const saved = roster.saved()!;
    world.scheduler.after(SAVE_US, SAVE_EVENT, config.id, () => {
      if (this.#cluster.node(config.id)?.state !== state) return;
      site.saved = saved;
      site.savedRecord = readRevised(saved.record);
    });
  }

  /** As a name that leads to each of the other machines in turn. */
  #seedFor(id: NodeId): NodeId {
    const others = this.#cluster.world.nodes.filter((other) => other !== id);
    return others[this.#seedTurn++ % others.length]!;
  }
}
