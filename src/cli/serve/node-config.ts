/** Builds the configuration of a node, its listeners and its links from the flags. */

import { availableParallelism, hostname } from 'node:os';
import type { Failure } from '../../base/errors.ts';
import type { NodeId } from '../../base/units.ts';
import { addressText, isLoopback, isWildcard } from '../../client/address.ts';
import { INITIAL_NAMED } from '../../core/named-settings.ts';
import { writeAddress } from '../../core/roster/record.ts';
import { initialSettings } from '../../core/setting-stores.ts';
import { DEFAULT_SETTINGS } from '../../core/settings.ts';
import { NODE_DEFAULTS, type NodeConfig } from '../../node/config.ts';
import type { Asked } from '../../operator/changes/ignored-flags.ts';
import { memoryLimitBytes } from '../../runtime/memory/limit.ts';
import { historyBytesOf } from '../../runtime/memory/rule.ts';
import {
  type Choice,
  chooseImplementation,
  chooseNet,
  type NetChoice,
} from '../../runtime/native/choice.ts';
import { loadAddon, loadAddonWithTls } from '../../runtime/native/load.ts';
import {
  CLIENTS_MAX,
  gossipPortOf,
  httpPortOf,
  type ListenerPorts,
} from '../../runtime/net/listeners.ts';
import type { PeerEndpoint } from '../../runtime/peers/endpoints.ts';
import { dialledWithinMs } from '../../runtime/peers/link.ts';
import type { ServeFlags } from './flags.ts';
import { asciiHost } from './peer-list.ts';
import { leastQuotaOf } from './settings.ts';

export function nodeConfigOf(flags: ServeFlags, version: string): NodeConfig {
  const { limits } = NODE_DEFAULTS;
  const { quota, replicas, healAfterMs, healing } = flags.settings;
  const limitBytes = memoryLimitOf(flags);
  const ids = new Set<NodeId>([flags.id, ...flags.peers.map(({ id }) => id)]);
  return {
    ...NODE_DEFAULTS,
    id: flags.id,
    ids: [...ids].sort((left, right) => left - right),
    addresses: addressesOf(flags),
    listed: listedOf(flags),
    listsItself: flags.peers.some(({ id }) => id === flags.id),
    joinAs: flags.join.length === 0 ? null : flags.learner ? 'learner' : 'voter',
    formationWaitMs: dialledWithinMs(flags.listen),
    advertised:
      flags.advertise === null ? null : addressText({ host: flags.advertise, port: flags.port }),
    server: `apex-kv/${version}`,
    settings: initialSettings(
      {
        ...DEFAULT_SETTINGS,
        named: INITIAL_NAMED,
        quotaBytes: leastQuotaOf(flags.settings),
        awaitsRestore: flags.awaitRestore,
      },
      flags.settings,
    ),
    isProtected: isProtected(flags),
    raisesLevel: flags.raiseLevel,
    zone: flags.zone ?? NODE_DEFAULTS.zone,
    replicas: replicas ?? NODE_DEFAULTS.replicas,
    healAfterMs: healAfterMs ?? NODE_DEFAULTS.healAfterMs,
    isHealingPaused: healing === 'paused',
    takesQuotaFromDisks: quota === undefined,
    memoryLimitBytes: limitBytes,
    uncompiledWrites: 1024,
    storeMemoryBytesMax: flags.storeMemory ?? NODE_DEFAULTS.storeMemoryBytesMax,
    coldValueBytesMin: flags.coldValueMin ?? NODE_DEFAULTS.coldValueBytesMin,
    historyBytesMax:
      flags.watchHistory ?? historyBytesOf(limitBytes, NODE_DEFAULTS.historyBytesMax),
    limits: { ...limits, connectionsMax: CLIENTS_MAX },
  };
}

/** A node that requires certificates has checked every client. */
const isProtected = ({ protectedMode, tls }: ServeFlags): boolean =>
  protectedMode === 'on' && tls?.requiresClientCertificates !== true;

/** Peers on a loopback address share this machine. */
export const memoryLimitOf = ({ memoryLimit, peers, id }: ServeFlags): number =>
  memoryLimit ??
  memoryLimitBytes(1 + peers.filter((it) => it.id !== id && isLoopback(it.host)).length);

/** What the flags ask of the cluster. */
export function askedOf({ settings, zone, awaitRestore }: ServeFlags): Asked {
  return { ...settings, ...(zone ? { zone } : {}), awaitsRestore: awaitRestore };
}

export function listenerPortsOf({ port, peerPort }: ServeFlags): ListenerPorts {
  return { port, peerPort, gossipPort: gossipPortOf(port), httpPort: httpPortOf(port) };
}

export function endpointsOf({ peers }: ServeFlags): PeerEndpoint[] {
  return peers.map(({ id, host, port, peerPort }) => ({
    id,
    host,
    port: peerPort,
    gossipPort: gossipPortOf(port),
  }));
}

/** Client addresses by id, our own included. */
function addressesOf(flags: ServeFlags): ReadonlyMap<NodeId, string> {
  const addresses = new Map<NodeId, string>();
  for (const peer of flags.peers) addresses.set(peer.id, addressText(peer));
  const host = flags.advertise ?? reachableHost(flags.listen);
  return addresses.set(flags.id, addressText({ host, port: flags.port }));
}

/** Addresses as peers use them. A node that lists itself knows its own best. */
function listedOf({ id, peers, advertise, listen, port, peerPort }: ServeFlags) {
  const own = { id, host: advertise ?? reachableHost(listen), port, peerPort: peerPort ?? port };
  const all = peers.some((peer) => peer.id === id) ? peers : [...peers, own];
  return all.map((peer) => [peer.id, writeAddress(peer)] as const);
}

/** Clients cannot connect to a wildcard address, so the host name is the best guess. */
function reachableHost(listen: string): string {
  return (isWildcard(listen) ? asciiHost(hostname()) : null) ?? listen;
}

/** Warnings about flags that are valid but risky. */
export const warningsOf = ({ settings: { durability } }: ServeFlags): string[] =>
  durability === 'unsafe'
    ? ['durability is unsafe: acknowledged writes may be lost when machines fail']
    : [];

/** The warning for a cluster that is open. Null: only this machine reaches the node. */
export function exposureOf(flags: ServeFlags): string | null {
  if (isLoopback(flags.listen)) return null;
  const how = isProtected(flags) ? ' from a private address, or as a peer,' : '';
  return `anyone who reaches ${flags.listen}${how} can read and write: there is no authentication`;
}

/** Chooses between the native helper and plain Node, for a node's disk and for its sockets. */
export function chooseImplementations(
  flags: ServeFlags,
): { disk: Choice; net: NetChoice } | Failure {
  const disk = chooseImplementation('--disk', flags.disk);
  if ('code' in disk) return disk;
  const load = flags.tls === null ? loadAddon : loadAddonWithTls;
  const net = chooseNet(flags.net, flags.netThread, availableParallelism(), load);
  return 'code' in net ? net : { disk, net };
}
