/**
 * The context of every scenario: a simulated cluster, and the verbs that act on it. Seeded runs
 * (sim/run/run.ts, final/) and directed tests (directed.ts, *.test.ts) both use it.
 *
 * A scenario fails by throwing. `pass`, and so every verb that waits, throws as soon as a checker
 * finds a violation. `until` throws at its time limit. `check` throws if its condition is false.
 *
 * A verb with an optional group acts on group 0 by default.
 */
import { assert, type CheckerName } from '../../src/base/assert.ts';
import { toHex } from '../../src/base/bytes.ts';
import { asciiBytes } from '../../src/base/text.ts';
import type { GroupId, NodeId } from '../../src/base/units.ts';
import { encodeCommand } from '../../src/core/command.ts';
import { ENTRY_HEADER_BYTES } from '../../src/core/entry.ts';
import { lastIndex } from '../../src/core/raft/log.ts';
import { currentConfiguration, type RaftState } from '../../src/core/raft/state.ts';
import { type Ring, ringOf } from '../../src/core/router/ring.ts';
import { type Member, OPERATION, STATUS } from '../../src/core/types.ts';
import type { Group } from '../../src/node/group.ts';
import type { NodeState } from '../../src/node/state.ts';
import { checkLinearizable, DEFAULT_LIMITS } from '../check/linearizable/check.ts';
import { storeModel } from '../check/linearizable/store.ts';
import { isQuorum } from '../check/online/quorum.ts';
import { Cluster } from '../run/cluster.ts';
import { GROUP_ZERO, type NodeKnobs, type RunConfig, type WorkloadConfig } from '../run/config.ts';
import { hasConverged } from '../run/liveness.ts';
import { newestLeader } from '../run/membership.ts';
import { SimulatedClient } from '../workloads/native/client.ts';
import { History } from '../workloads/replies/history.ts';
import type { SimulatedFile } from '../world/disk-file.ts';
import type { Failure } from '../world/faults.ts';
import type { Rule } from '../world/net-peers.ts';
import type { World } from '../world/world.ts';
import { Client, type Reply } from './client.ts';

/** How long to wait (20 s by default), and how often to test the condition (every 500 µs). */
export interface Limit {
  readonly ms?: number;
  readonly stepUs?: number;
}

const REQUEST_ATTEMPTS = 50;
const RETRY_MS = 50;

export class Scenario {
  readonly cluster: Cluster;
  readonly world: World;
  readonly knobs: NodeKnobs;
  readonly groups: readonly GroupId[];
  readonly history = new History(() => this.nowUs());
  /** The nodes that random clients may connect to. */
  readonly reachable: NodeId[];
  /** The random clients of the configured workload. */
  readonly workload: SimulatedClient[] = [];
  /** What the checkers found, and the fatal errors of nodes. */
  readonly failures: Failure[] = [];
  /** Set by a test that expects a node to fail. Time then goes on, and the test reads `failures`. */
  expectsFailures = false;
  readonly #ring: Ring;
  #orders = 0;

  constructor(seed: string, config: RunConfig) {
    this.cluster = new Cluster(seed, config, (failure) => {
      this.failures.push(failure);
      if (!this.expectsFailures) this.world.scheduler.stop();
    });
    const { groupCount } = config.node.settings;
    this.world = this.cluster.world;
    this.knobs = config.node;
    this.groups = Array.from({ length: groupCount }, (_, id) => id as GroupId);
    this.reachable = [...this.world.nodes];
    this.#ring = ringOf(config.node.settings);
  }

  // Time and failure

  nowUs(): number {
    return this.world.scheduler.nowUs();
  }

  /** `count` election timeouts in milliseconds. A node waits at most two before it campaigns. */
  timeouts(count: number): number {
    return count * this.knobs.electionTimeoutMs;
  }

  pass(ms: number): void {
    this.world.scheduler.runUntil(this.nowUs() + Math.round(ms * 1_000));
    if (!this.expectsFailures) this.#throwFailure();
  }

  /** Waits for something that may happen. Returns whether it did. */
  wait(isTrue: () => boolean, { ms = 20_000, stepUs = 500 }: Limit = {}): boolean {
    const endUs = this.nowUs() + ms * 1_000;
    while (!isTrue()) {
      if (this.nowUs() >= endUs) return false;
      this.pass(stepUs / 1_000);
    }
    return true;
  }

  /** Waits for something that must happen. */
  until(isTrue: () => boolean, limit: Limit = {}, message = `timed out: ${isTrue}`): void {
    this.check(this.wait(isTrue, limit), message);
  }

  check(isTrue: boolean, message: string, checker: CheckerName = 'liveness'): void {
    assert(isTrue, checker, message);
  }

  #throwFailure(): void {
    const [failure] = this.failures;
    if (failure === undefined) return;
    throw Object.assign(new Error(failure.message), { stack: failure.stack });
  }

  converge(limit: Limit = {}, message = 'the nodes do not converge'): void {
    this.until(() => this.hasConverged(), limit, message);
  }

  /**
   * The same for the reachable nodes, with the run's bound on liveness. The default limit is too short
   * for them: placement rests only when SWIM has declared a lost node dead, after 12 probe periods or more.
   */
  convergeReachable(stepUs: number, message: string): void {
    const limit = { ms: this.cluster.config.livenessMsMax, stepUs };
    this.until(() => hasConverged(this.cluster, this.reachable), limit, message);
  }

  /** Stops the workload, and waits until it is idle and the nodes have converged. */
  settle(): void {
    for (const client of this.workload) client.isStopped = true;
    this.until(() => this.workload.every(({ isIdle }) => isIdle) && this.hasConverged());
  }

  checkHistory(): void {
    const { verdict } = checkLinearizable(this.history.toCheck(), storeModel, DEFAULT_LIMITS);
    this.check(verdict === 'linearizable', `the history is ${verdict}`, 'linearizable');
  }

  /** Call it after the nodes have converged. */
  checkTransactions(): void {
    for (const group of this.groups) this.cluster.transactionResults(group).checkAllMatched();
  }

  /** Ends a directed test: heals the network, starts all nodes, settles, checks the history. */
  finish(): void {
    this.loseFrames(0);
    this.heal();
    for (const id of this.world.nodes) {
      this.resume(id);
      this.start(id);
    }
    this.settle();
    this.#throwFailure();
    this.checkHistory();
  }

  // Processes and disks

  start(id: number): void {
    this.world.process(id as NodeId).start();
  }

  /** Asks the node to shut down gracefully. The cluster restarts it soon after. */
  shutDown(id: number): void {
    this.cluster.admin(id as NodeId, { kind: 'stop' });
  }

  /** Kills the process, and its host stays silent. The kernel keeps what was written, synced or not. */
  kill(id: number): void {
    this.world.process(id as NodeId).crash('process');
  }

  /** The same, but its host refuses connections, so the peers know at once. */
  exit(id: number): void {
    this.kill(id);
    this.world.net.exited(id as NodeId);
  }

  powerOff(id: number): void {
    this.world.process(id as NodeId).crash('power');
  }

  /** Cuts the power of all `ids` at once, then starts them. */
  powerCycle(ids: readonly number[]): void {
    for (const id of ids) this.powerOff(id);
    for (const id of ids) this.start(id);
  }

  pause(id: number): void {
    this.world.process(id as NodeId).pause(null);
  }

  /** Pauses the whole machine, including its clock. */
  suspend(id: number): void {
    this.world.process(id as NodeId).suspend(null);
  }

  /** Pauses only the core. The reader goes on. */
  stall(id: number): void {
    this.world.process(id as NodeId).stall(null);
  }

  resume(id: number): void {
    this.world.process(id as NodeId).resume();
  }

  stallDisk(id: number, ms: number): void {
    this.world.disk(id as NodeId).stall(this.nowUs() + ms * 1_000);
  }

  /** From now on, every sync of every disk takes `ms`. */
  slowSyncs(ms: number): void {
    const latency = { min: ms * 1_000, spread: 0, max: ms * 1_000 };
    for (const id of this.world.nodes) this.world.disk(id).options.knobs.syncLatency = latency;
  }

  /** Another program takes all free space of the node's disk but `bytes`. */
  leaveFree(id: number, bytes: number): void {
    const disk = this.world.disk(id as NodeId);
    disk.occupy(disk.freeBytes() - bytes);
  }

  /** Restarts the node with an empty disk. */
  replaceDisk(id: number): void {
    this.cluster.wipe(id as NodeId);
    this.start(id);
  }

  // Network

  /** Cuts the link in both directions. */
  cut(one: number, other: number): void {
    this.world.net.cut(one as NodeId, other as NodeId, false);
  }

  isolate(id: number): void {
    this.world.net.isolate(id as NodeId);
  }

  heal(): void {
    this.world.net.heal();
  }

  /** Holds back the messages from `source` to `target` until `release`. */
  hold(source: number, target: number): Rule {
    return this.world.net.hold((it) => it.source === source && it.target === target);
  }

  release(rule: Rule): void {
    this.world.net.release(rule);
  }

  /** Sets the loss rate of frames between nodes. */
  loseFrames(permille: number): void {
    this.world.config.net.peers.frames.lossPermille = permille;
  }

  // Operator requests. None of them waits for the result.

  snapshot(id: number, group = GROUP_ZERO): void {
    this.cluster.admin(id as NodeId, { kind: 'snapshot', group });
  }

  propose(id: number, command: Uint8Array, group = GROUP_ZERO): void {
    this.cluster.admin(id as NodeId, { kind: 'propose', group, commands: [command] });
  }

  /** Does nothing if the group has no leader. */
  proposeAtLeader(commands: readonly Uint8Array[], group = GROUP_ZERO): void {
    const leader = this.leader(group);
    if (leader !== null) this.cluster.admin(leader, { kind: 'propose', group, commands });
  }

  /** Grows the log by an entry that changes nothing. */
  appendEntry(unusedKey: string, group = GROUP_ZERO): void {
    const key = asciiBytes(unusedKey);
    this.proposeAtLeader([encodeCommand({ operation: OPERATION.DELETE, key })], group);
  }

  reconfigure(
    id: number,
    voters: readonly Member[],
    learners: readonly Member[],
    group = GROUP_ZERO,
  ): void {
    this.cluster.admin(id as NodeId, { kind: 'reconfigure', group, voters, learners });
  }

  transfer(id: number, target: number, group = GROUP_ZERO): void {
    this.cluster.admin(id as NodeId, { kind: 'transfer', group, target: target as NodeId });
  }

  // Clients

  /** Starts to connect a client. It sends its requests once it is connected. */
  connect(id: number, name: string): Client {
    return new Client(this, id as NodeId, name);
  }

  /** Connects a client, and waits until the node accepts or refuses the connection. */
  client(id: number): Client {
    const client = this.connect(id, `direct ${id}`);
    this.wait(() => client.isConnected || client.isClosed);
    return client;
  }

  /** Sends a request to the current leader, and retries until a leader serves it. */
  request(send: (client: Client) => void): Reply {
    for (let attempt = 1; ; attempt++) {
      const client = this.client(this.awaitLeader());
      send(client);
      const reply = client.answer();
      if (reply?.code === null) return reply;
      this.check(attempt < REQUEST_ATTEMPTS, 'no leader serves the request');
      this.pass(RETRY_MS);
    }
  }

  /** A linearizable read. Null: the key does not exist. */
  read(key: string): string | null {
    const { status, value } = this.request((client) => client.get(key));
    return status === STATUS.VALUE ? value : null;
  }

  /** A client that sends random requests to any reachable node and records them in `history`. */
  randomClient(name: string, changes: Partial<WorkloadConfig> = {}): SimulatedClient {
    const { world, config, probes } = this.cluster;
    return new SimulatedClient({
      name,
      net: world.net,
      scheduler: world.scheduler,
      stream: world.streams.stream(`client:${name}`),
      readPauses: world.streams.stream(`dawdling:${name}`),
      workload: { ...config.workload, ...changes },
      isOld: config.isOld,
      nodes: this.reachable,
      history: this.history,
      probes: probes.clients,
      nextOrder: () => this.nextOrder(),
    });
  }

  /** Numbers a connection's sequence of requests in `history`. */
  nextOrder(): number {
    return ++this.#orders;
  }

  // Leaders

  /** The Raft state of the leader with the highest term. */
  leaderState(group = GROUP_ZERO): RaftState | null {
    return newestLeader(this.cluster, group);
  }

  leader(group = GROUP_ZERO): NodeId | null {
    return this.leaderState(group)?.config.self.id ?? null;
  }

  /** All nodes that believe they lead group 0. */
  leaders(): number[] {
    return this.world.nodes.filter((id) => this.replica(id)?.raft.role === 'leader');
  }

  /** A running node that does not lead group 0. */
  follower(): number {
    const leaders = this.leaders();
    return this.world.nodes.find((id) => this.cluster.node(id) !== null && !leaders.includes(id))!;
  }

  others(id: number | null): NodeId[] {
    return this.world.nodes.filter((node) => node !== id);
  }

  awaitLeader(): number {
    this.until(() => this.leader() !== null);
    return this.leader()!;
  }

  /** Waits for a leader other than `old`, which may still believe that it leads. */
  awaitNewLeader(old: number): number {
    const find = (): number | undefined => this.leaders().find((id) => id !== old);
    this.until(() => find() !== undefined, {}, `no node replaces leader ${old}`);
    return find()!;
  }

  /** Waits for a leader other than `old`, and sets the key `k` to `new` there. Returns that leader. */
  writeAtNewLeader(old: number): number {
    const leader = this.awaitNewLeader(old);
    const writer = this.client(leader);
    writer.retry(() => writer.put('k', 'new'), 'the new leader takes no write');
    return leader;
  }

  /** Returns right after the leader has sent heartbeats. */
  awaitHeartbeat(leader: number): void {
    const { raft } = this.replica(leader)!;
    const before = raft.heartbeatDeadline;
    this.until(() => raft.heartbeatDeadline > before, { stepUs: 5 });
  }

  /** Whether the group has a leader, and a quorum without `ids`. A lost store may still be a voter. */
  hasQuorumWithout(ids: readonly number[], group = GROUP_ZERO): boolean {
    const leader = this.leaderState(group);
    const isLeft = ({ id, store }: Member): boolean =>
      !ids.includes(id) && this.cluster.stores.get(id) === store;
    return leader !== null && isQuorum(currentConfiguration(leader), isLeft);
  }

  // State of nodes

  state(id: number): NodeState {
    const node = this.cluster.node(id as NodeId);
    if (node === null) throw new RangeError(`node ${id} is down; ${JSON.stringify(this.failures)}`);
    return node.state;
  }

  store(id: number): string {
    return this.state(id).self!.store;
  }

  /** The reads that the running node has answered without a turn. */
  directReads(id: number): number {
    return this.world.process(id as NodeId).reader?.reads ?? 0;
  }

  /** Null while the node is down or has not loaded the group. */
  replica(id: number, group = GROUP_ZERO): Group | null {
    return this.cluster.node(id as NodeId)?.state.groups.find((it) => it.id === group) ?? null;
  }

  /** The replicas of all groups on all running nodes. */
  replicas(): Group[] {
    return this.cluster.running().flatMap(({ state }) => state.groups);
  }

  groupOf(key: string): GroupId {
    return this.#ring.ownerOf(asciiBytes(key), 0, key.length);
  }

  hasConverged(): boolean {
    return hasConverged(this.cluster, this.world.nodes);
  }

  /** Whether group 0 has a leader, and every running node has applied `index`. */
  hasApplied(index: number): boolean {
    const applied = this.cluster
      .running()
      .map(({ state }) => state.groups[0]?.store.appliedIndex ?? 0);
    return this.leader() !== null && Math.min(...applied) >= index;
  }

  /** The node's log of group 0 holds the entries above `baseIndex`, through `lastIndex`. */
  log(id: number): { readonly baseIndex: number; readonly lastIndex: number } {
    const { log } = this.replica(id)!.raft;
    return { baseIndex: log.baseIndex, lastIndex: lastIndex(log) };
  }

  /** 0 while the node has no snapshot. */
  snapshotIndex(id: number, group = GROUP_ZERO): number {
    return this.replica(id, group)?.raft.snapshotIndex ?? 0;
  }

  /** Asks a node that has no snapshot for one, and waits until it has it. */
  takeFirstSnapshot(id: number, group = GROUP_ZERO): void {
    this.snapshot(id, group);
    this.until(() => this.snapshotIndex(id, group) > 0);
  }

  /** The node's files whose names contain `part`. */
  files(id: number, part: string): { readonly name: string; readonly file: SimulatedFile }[] {
    const disk = this.world.disk(id as NodeId);
    const named = disk.files().filter(({ name }) => name.includes(part));
    return named.map(({ name }) => ({ name, file: disk.find(name)! }));
  }

  /** Finds an entry's bytes on the node's disk. */
  locate(id: number, entry: Uint8Array): { readonly file: SimulatedFile; readonly at: number } {
    const head = toHex(entry.subarray(0, ENTRY_HEADER_BYTES));
    for (const { file } of this.files(id, '.segment')) {
      const digits = toHex(file.durableBytes()).indexOf(head);
      if (digits >= 0) return { file, at: digits / 2 };
    }
    throw new RangeError(`the entry is not on the disk of node ${id}`);
  }
}
