/**
 * The real nodes in the simulator's world, with disks and links that take no time.
 *
 * 1. Their clocks are frozen, and move only in `run` and `stepWall`. So `settle` ends once the nodes
 *    have done all that needs no timer, such as committing a write.
 * 2. Nothing here reads a real clock. The same seed and the same calls give the same run.
 */

import { createHash } from 'node:crypto';
import { calmWorldConfig, type WorldConfig } from '../../sim/world/config.ts';
import { simulatedEtcdFiles } from '../../sim/world/etcd-files.ts';
import type { Failure } from '../../sim/world/faults.ts';
import type { ClientConnection } from '../../sim/world/net-clients.ts';
import type { ClientSink } from '../../sim/world/net-connection.ts';
import { World } from '../../sim/world/world.ts';
import { type NodeId, nodeId } from '../base/units.ts';
import { SERVICE, VERSION } from '../cli/version.ts';
import { INITIAL_NAMED } from '../core/named-settings.ts';
import type { Behalf } from '../core/protocol/authors.ts';
import { lastIndex } from '../core/raft/log.ts';
import { groupCountFor } from '../core/router/ring.ts';
import { DEFAULT_SETTINGS } from '../core/settings.ts';
import type { Connection } from '../node/clients/connection.ts';
import { findGroup } from '../node/common.ts';
import { NODE_DEFAULTS, type NodeConfig } from '../node/config.ts';
import type { NodePorts } from '../node/contract.ts';
import { type Group, isLeading } from '../node/group.ts';
import { Node } from '../node/node.ts';
import type { NodeState } from '../node/state.ts';
import { isTokenSigned, signToken } from '../runtime/access/tokens.ts';
import { answerTo } from './passwords.ts';

const MIB = 1024 * 1024;
const DISK_BYTES = 64 * 1024 * MIB;
/** A node trusts its leader's commit index only once its monotonic clock shows a second. */
const UPTIME_US = 10_000_000;
/** After this many events at one moment, a millisecond passes. */
const EVENTS_MAX = 100_000;
/** The nodes start this much earlier, so that the cluster has formed at the wanted date. */
const BOOT_MS = 1000;
const RECOVERY_MS_MAX = 30_000;

export interface NodesOptions {
  readonly seed: string;
  readonly nodes: number;
  readonly groups: number;
  /** In their stored form. */
  readonly spreadPrefixes: string;
  /** The one address by which clients know all nodes. */
  readonly address: string;
  readonly startMs: number;
  /** Called whenever time has passed. */
  readonly onTick: () => void;
  /** A node has stopped on an assertion. */
  readonly onFailure: (failure: Failure) => void;
}

export interface NodeEnd {
  readonly wire: ClientConnection;
  /** The node's own record of the connection. */
  readonly atNode: () => Connection | null;
}

export class Nodes {
  readonly world: World;
  readonly ids: readonly NodeId[];
  readonly groupCount: number;
  readonly isolated = new Set<NodeId>();
  readonly #options: NodesOptions;

  /** `boot` starts them. */
  constructor(options: NodesOptions) {
    this.#options = options;
    this.ids = Array.from({ length: options.nodes }, (_, at) => nodeId(at + 1));
    this.groupCount = groupCountFor(options.groups);
    this.world = new World({
      seed: options.seed,
      // To a node, the time 0 means "unknown".
      config: instantWorld(Math.max(1, options.startMs - BOOT_MS)),
      nodes: this.ids,
      newDriver: (id, ports) => new Node(this.#configOf(id), this.#portsOf(id, ports)),
      onFailure: options.onFailure,
      mayDamage: () => false,
    });
    for (const id of this.ids) {
      this.world.clock(id).freeze('both');
      this.world.clock(id).reboot(UPTIME_US);
    }
  }

  boot(): void {
    this.world.startAll();
    this.recover();
    const { startMs } = this.#options;
    // The leader learns the followers' clocks from their answers to a heartbeat.
    this.stepWall(Math.max(0, startMs - this.nowMs - NODE_DEFAULTS.heartbeatMs));
    this.run(startMs - this.nowMs);
  }

  /** The time on all wall clocks. */
  get nowMs(): number {
    return this.world.clock(this.ids[0]!).wallMs();
  }

  /** Null while the node is stopped. */
  state(id: NodeId): NodeState | null {
    return (this.world.process(id).current() as Node | null)?.state ?? null;
  }

  running(): NodeState[] {
    return this.ids.flatMap((id) => this.state(id) ?? []);
  }

  /** Those that run and are not isolated. */
  connected(): NodeState[] {
    return this.running().filter(({ config }) => !this.isolated.has(config.id));
  }

  leader(group = 0): NodeId | null {
    return this.connected().find((state) => leads(state, group))?.config.id ?? null;
  }

  /** The node that a new connection reaches: the group's leader, or else any that runs. */
  servingNode(group: number): NodeId | null {
    return this.leader(group) ?? (this.connected()[0] ?? this.running()[0])?.config.id ?? null;
  }

  areLinked(...pair: [NodeId, NodeId]): boolean {
    return pair.every((id) => this.state(id) !== null && !this.isolated.has(id));
  }

  /** Connects a client, which is `user` without a login. The node must run. */
  connect(node: NodeId, sink: ClientSink, { address, user }: Behalf): NodeEnd {
    const { net } = this.world;
    this.settle();
    const known = net.clients.connections(node).at(-1);
    const wire = net.connect(node, address, sink);
    this.settle(() => net.clients.connections(node).at(-1) !== known);
    const connection = net.clients.connections(node).at(-1)!.id;
    if (user !== null) this.world.process(node).accept({ kind: 'identified', connection, user });
    this.settle();
    return { wire, atNode: () => this.state(node)?.connections.find(connection) ?? null };
  }

  /** The replicas that lead their groups. */
  leading(): Group[] {
    return this.connected().flatMap(({ groups }) => groups.filter(isLeading));
  }

  /** Rule 1. It stops early once `isDone`. */
  settle(isDone: () => boolean = () => false): void {
    const { scheduler } = this.world;
    for (;;) {
      scheduler.runWhile(() => !isDone(), EVENTS_MAX);
      if (scheduler.waiting() === 0 || isDone()) return;
      this.#skip(1);
    }
  }

  /** Runs every timer of the next `ms`, or until `isDone`. */
  run(ms: number, isDone: () => boolean = () => false): void {
    const endMs = this.nowMs + ms;
    this.settle();
    while (this.nowMs < endMs && !isDone()) {
      this.#skip(Math.min(endMs - this.nowMs, this.idleMs()));
      this.settle();
      this.#options.onTick();
    }
  }

  /** The same, but it stops at the very event after which `isDone`. */
  runUpTo(ms: number, isDone: () => boolean): void {
    const endMs = this.nowMs + ms;
    this.settle(isDone);
    while (this.nowMs < endMs && !isDone()) {
      this.#skip(Math.min(endMs - this.nowMs, this.idleMs()));
      this.settle(isDone);
    }
  }

  /** The time until a node's next timer. */
  idleMs(): number {
    let idleMs = Number.POSITIVE_INFINITY;
    for (const id of this.ids) {
      const process = this.world.process(id);
      if (process.current() === null) continue;
      idleMs = Math.min(idleMs, process.dueAt - this.world.clock(id).monotonicMs());
    }
    return Math.max(1, idleMs);
  }

  /** Sets the wall clocks ahead. The nodes' timers do not notice that. */
  stepWall(ms: number): void {
    for (const id of this.ids) this.world.clock(id).step(ms);
  }

  /** Runs until every group has a leader and all have caught up, or nobody leads without a quorum. */
  recover(): void {
    this.run(RECOVERY_MS_MAX, () => this.#hasRecovered());
    // Leases run again only from a later stamp than that of a new leader's first entry.
    this.run(1);
  }

  /** Its disk keeps all that it has written. */
  crash(id: NodeId): void {
    this.world.process(id).crash('process');
  }

  start(id: NodeId): void {
    this.world.process(id).start();
  }

  isolate(id: NodeId): void {
    this.isolated.add(id);
    this.world.net.isolate(id);
  }

  reconnect(): void {
    this.isolated.clear();
    this.world.net.heal();
  }

  /** Other programs take all but half of each disk's reserve, or give it back. */
  setDisksFull(areFull: boolean): void {
    for (const id of this.ids) {
      const disk = this.world.disk(id);
      disk.occupy(0);
      if (areFull) disk.occupy(disk.freeBytes() - NODE_DEFAULTS.diskReserveBytes / 2);
    }
    const hasNoticed = ({ space, now }: NodeState): boolean =>
      areFull
        ? space.level !== 'ample'
        : space.level === 'ample' && [...space.shortUntil.values()].every((at) => at <= now);
    this.run(RECOVERY_MS_MAX, () => this.running().every(hasNoticed));
  }

  #skip(ms: number): void {
    for (const id of this.ids) this.world.clock(id).skip(ms);
  }

  #hasRecovered(): boolean {
    const connected = this.connected();
    const hasQuorum = 2 * connected.length > this.ids.length;
    const outside = this.running().filter((state) => !hasQuorum || !connected.includes(state));
    const isQuiet = ({ phase, groups }: NodeState): boolean =>
      phase === 'serving' && !groups.some(isLeading);
    if (!outside.every(isQuiet)) return false;
    if (!hasQuorum) return true;
    const leading = this.leading();
    const isCurrent = (state: NodeState): boolean =>
      state.phase === 'serving' &&
      state.connections.logins.users.isKnown &&
      leading.every(({ id, raft }) => {
        const replica = findGroup(state, id);
        const isFollowing = replica?.raft.leader === raft.leader;
        return isFollowing && replica.store.appliedIndex === lastIndex(raft.log);
      });
    return leading.length === this.groupCount && connected.every(isCurrent);
  }

  #configOf(id: NodeId): NodeConfig {
    const { ids, groupCount } = this;
    const named = { ...INITIAL_NAMED, spreadPrefixes: this.#options.spreadPrefixes };
    return {
      ...NODE_DEFAULTS,
      // Its controls are open to any client that reaches it, and it warns of that.
      isProtected: false,
      id,
      ids,
      addresses: new Map(ids.map((each) => [each, this.#options.address])),
      server: `${SERVICE}/${VERSION}`,
      settings: { ...DEFAULT_SETTINGS, groupCount, named },
      saysLoadingAtStart: true,
      replicas: ids.length,
      // Leaders change only when a test asks for it.
      balanceMs: 0,
      // The disks are in memory, so their logs are short.
      segmentBytes: 4 * MIB,
      logDiskBytesMax: 32 * MIB,
      snapshotLogBytes: 8 * MIB,
      // Large regions would cost each reset a full garbage collection.
      regionBytes: MIB / 4,
    };
  }

  #portsOf(id: NodeId, ports: NodePorts): NodePorts {
    const checkPasswords: NodePorts['access']['checkPasswords'] = (job) => {
      const { connection } = job;
      this.world.process(id).accept({ kind: 'passwords', connection, answer: answerTo(job) });
    };
    return {
      ...ports,
      access: { ...ports.access, checkPasswords, signToken, isTokenSigned },
      etcdFiles: simulatedEtcdFiles(
        (event) => this.world.process(id).accept(event),
        () => createHash('sha256'),
      ),
      memory: { ...ports.memory, keyLookup: null },
    };
  }
}

const leads = ({ groups }: NodeState, id: number): boolean =>
  groups.some((group) => group.id === id && isLeading(group));

/** Without the simulator's checks of buffers, and without its twin of the native reader. */
function instantWorld(wallStartMs: number): WorldConfig {
  const { net, disk, process, clock } = calmWorldConfig();
  const unlimited = Number.MAX_SAFE_INTEGER;
  Object.assign(net.clients, { segmentBytesMax: unlimited, windowBytes: [unlimited] });
  return {
    net,
    disk: { ...disk, capacityBytes: DISK_BYTES, freeRefreshUs: 0, frozenCheckEach: unlimited },
    process: { ...process, readerPermille: 0 },
    clock: { ...clock, wallStartMs },
  };
}
