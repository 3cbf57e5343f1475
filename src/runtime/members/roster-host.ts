/** Follows the node's roster after each turn with housekeeping: dials its links, saves it, and logs its changes. */

import type { NodeId } from '../../base/units.ts';
import type { Address } from '../../client/address.ts';
import { readAddress } from '../../core/roster/record.ts';
import type { Roster, Standing } from '../../node/cluster/roster.ts';
import type { NodeConfig } from '../../node/config.ts';
import { isCallingSeeds } from '../../node/membership/messages.ts';
import type { CallersView } from '../../node/membership/view.ts';
import type { DaemonLog } from '../log/log.ts';
import type { DaemonNet } from '../net/contract.ts';
import { gossipPortOf } from '../net/listeners.ts';
import type { NodeFacts } from '../node-facts.ts';
import type { PeerEndpoint } from '../peers/endpoints.ts';
import { saveJson } from './saved-file.ts';
import { ROSTER_FILE } from './saved-roster.ts';
import { standingText } from './standing.ts';

type Facts = CallersView & NodeFacts<'cluster'>;

const RETRY_MS = 5000;

export interface RosterSources {
  readonly config: NodeConfig;
  readonly directory: string;
  /** Those of the flags. */
  readonly peers: readonly PeerEndpoint[];
  /** Where a joining node finds members. */
  readonly seeds?: readonly Address[];
  readonly log: DaemonLog;
}

export function endpointsIn(
  roster: Roster,
  { config, peers }: Pick<RosterSources, 'config' | 'peers'>,
): readonly PeerEndpoint[] {
  if (roster.record === null) return peers;
  const flags = new Map([...config.addresses, ...config.listed]);
  const endpointOf = (id: NodeId, address: string): PeerEndpoint => {
    const flagged = flags.get(id) === address ? peers.find((peer) => peer.id === id) : undefined;
    if (flagged !== undefined) return flagged;
    const { host, port, peerPort } = readAddress(address)!;
    return { id, host, port: peerPort, gossipPort: gossipPortOf(port) };
  };
  return [...roster.links].map(([id, address]) => endpointOf(id, address));
}

export class RosterHost {
  readonly #node: Facts;
  readonly #net: DaemonNet;
  readonly #sources: RosterSources;
  #version: number;
  #revision: number;
  #standing: Standing = 'member';
  #savedRevision: number;
  #saving: Promise<void> | null = null;
  #saveAt = 0;

  constructor(node: Facts, net: DaemonNet, sources: RosterSources) {
    this.#node = node;
    this.#net = net;
    this.#sources = sources;
    this.#version = node.roster.version;
    this.#revision = node.roster.revision;
    this.#savedRevision = node.roster.revision;
  }

  look(now: number): void {
    const { roster, cluster } = this.#node;
    if (roster.version !== this.#version || roster.standing !== this.#standing) this.#changed();
    const isUnsaved = roster.revision !== this.#savedRevision && cluster !== null;
    if (isUnsaved && now >= this.#saveAt) this.#saving ??= this.#save(now);
  }

  async close(): Promise<void> {
    await this.#saving;
    this.#saveAt = 0;
    this.look(0);
    await this.#saving;
  }

  #changed(): void {
    const node = this.#node;
    const { roster } = node;
    const { log, seeds = [] } = this.#sources;
    this.#version = roster.version;
    const all = endpointsIn(roster, this.#sources);
    this.#net.peers.setPeers({
      members: all.filter(({ id }) => roster.ids.includes(id)),
      parting: all.filter(({ id }) => !roster.ids.includes(id)),
      seeds: isCallingSeeds(node) ? seeds : [],
    });
    if (roster.revision !== this.#revision && roster.record !== null) {
      const lines = roster.record.members.map(
        ({ id, role, address }) => `${id} ${role} ${address}`,
      );
      const line = { component: 'node', event: 'member.list', revision: roster.revision } as const;
      log.info(line, `the members are: ${lines.join(', ')}`);
    }
    this.#revision = roster.revision;
    if (roster.standing === this.#standing) return;
    const standing = roster.standing;
    this.#standing = standing;
    const line = { component: 'node', event: 'member.standing', standing } as const;
    log[standing === 'removed' || standing === 'claimed' ? 'warn' : 'info'](
      line,
      standingText(node) ?? 'this node is a member',
    );
  }

  async #save(now: number): Promise<void> {
    const { directory, log } = this.#sources;
    const { roster } = this.#node;
    const { revision } = roster;
    try {
      await saveJson(directory, ROSTER_FILE, roster.saved()!);
      this.#savedRevision = revision;
    } catch (error) {
      this.#saveAt = now + RETRY_MS;
      log.warnOfFile(error, `cannot write ${ROSTER_FILE}; a restart now may need --peers`);
    }
    this.#saving = null;
  }
}
