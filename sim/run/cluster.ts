/** A simulated cluster: real nodes in the world's processes, checked after every turn. */

import { InvariantViolation } from '../../src/base/assert.ts';
import type { ClusterId, GroupId, NodeId, StoreId } from '../../src/base/units.ts';
import { peerFrameCount } from '../../src/core/protocol/peer-frame.ts';
import { currentConfiguration, type RaftState } from '../../src/core/raft/state.ts';
import { raft } from '../../src/core/raft/step.ts';
import { CATALOG_GROUP, type Member } from '../../src/core/types.ts';
import { guaranteedDurability } from '../../src/core/wal/queue.ts';
import type { WalState } from '../../src/core/wal/state.ts';
import { wal } from '../../src/core/wal/step.ts';
import { findGroup } from '../../src/node/common.ts';
import type { AdminRequest, StepObserver } from '../../src/node/contract.ts';
import { type Group, isReturning } from '../../src/node/group.ts';
import { Node } from '../../src/node/node.ts';
import type { TraceEvent } from '../../src/node/raft-trace/event.ts';
import { RaftTracer } from '../../src/node/raft-trace/tracer.ts';
import { resumeJob } from '../../src/node/requests/store-jobs.ts';
import type { NodeState } from '../../src/node/state.ts';
import { DirectReadCheck } from '../check/invariants/direct-reads.ts';
import { checkNoFalseDivergence } from '../check/invariants/divergence-detection.ts';
import { SessionCheck } from '../check/invariants/exactly-once.ts';
import { checkTruncatedTail } from '../check/invariants/log-matching.ts';
import { LogTimeCheck } from '../check/invariants/log-time.ts';
import { PromotionCheck } from '../check/invariants/member-changes.ts';
import { ZoneCheck } from '../check/invariants/placement.ts';
import { checkQueueBounds, noteResults, StormCheck } from '../check/invariants/queue-bounds.ts';
import { LeaseCheck } from '../check/invariants/read-lease.ts';
import {
  checkAnswered,
  checkForwards,
  checkRequestsTracked,
  checkRequestTimeouts,
} from '../check/invariants/request-completion.ts';
import { checkSnapshots } from '../check/invariants/snapshot-durability.ts';
import { checkWhole } from '../check/invariants/state-hash.ts';
import { StoreSizeCheck } from '../check/invariants/store-size.ts';
import type { TransactionResults } from '../check/invariants/transaction-results.ts';
import { ColdReadCheck } from '../check/invariants/value-files.ts';
import { WaiterOrder } from '../check/invariants/waiter-order.ts';
import { checkWaitersServed } from '../check/invariants/waiters.ts';
import { OnlineCheck } from '../check/online/check.ts';
import {
  checkGroups,
  checkMachines,
  checkProtocols,
  NodeChecks,
  ServingChecks,
} from '../check/online/node-checks.ts';
import { RecoverySchedule, recoverFrom } from '../check/online/recovery.ts';
import { beginWholeLog, followLog } from '../check/online/whole-log.ts';
import { ClusterProbes } from '../check/probes/cluster.ts';
import type { Journal } from '../check/reference/journal.ts';
import type { ReferenceStore } from '../check/reference/store.ts';
import { StepSpec } from '../check/steps/spec.ts';
import { TimeoutDraws } from '../check/steps/timers.ts';
import { Atlas } from '../faults/fault-atlas.ts';
import { type NodeCopy, SetBacks } from '../faults/set-backs.ts';
import { checkNoValueLost } from '../faults/value-damage.ts';
import type { CopyKind } from '../world/disk-file.ts';
import type { Failure } from '../world/faults.ts';
import type { Stream } from '../world/streams.ts';
import { eventKind } from '../world/trace.ts';
import { World } from '../world/world.ts';
import type { Chronicle } from './chronicle.ts';
import { type NodeKnobs, nodeIds, type RunConfig, zoneOf } from './config.ts';
import { bothOf } from './observers.ts';
import { Sites } from './sites.ts';

/** Receives every Raft event of group 0, in order. */
export type RaftTraceSink = (timeUs: number, event: TraceEvent) => void;

const ANSWERS_CHECK_TURNS = 16;
/** Checking a log on disk costs time per byte. This many bytes delay the next check by a turn. */
const DISK_BYTES_PER_TURN = 200;
const DISK_CHECK_TURNS = 100;
const LOG_PREFIX = 'wal-';
const CHECKED_SEGMENT_BYTES_MAX = 1024 * 1024;
/** A store takes 64 KiB for each size of record that it has. */
const MEMORY_BUDGETS = [1, 1, 500_000, 1_000_000, 2_000_000, Number.MAX_SAFE_INTEGER];
/** A dense seed is too short to fill the larger ones. */
const DENSE_MEMORY_BUDGETS = [1, 1, 1, 1, 500_000];
const RESTART_EVENT = eventKind('restart');

export class Cluster {
  readonly world: World;
  readonly config: RunConfig;
  readonly atlas = new Atlas(this);
  readonly setBacks = new SetBacks(this);
  readonly sites: Sites;
  /** Whether an operator's command may still change the wanted members. */
  isChangeAsked: () => boolean = () => false;
  /** Nodes whose state a scenario has corrupted. Their results are not checked. */
  readonly corrupted = new Set<NodeId>();
  /** The knobs in which a node differs from the others, from its next start on. */
  readonly ownKnobs = new Map<NodeId, Partial<NodeKnobs>>();
  /** Whether the atlas knows of all disk damage. Directed tests bypass it. */
  isAtlasComplete = false;
  /** Whether a scenario has injected damaged frames. */
  hasDamagedFrames = false;
  #allowsDataLoss = false;
  readonly probes: ClusterProbes;
  readonly #online: OnlineCheck;
  readonly #zones = new ZoneCheck((id) => zoneOf(this.config, id));
  readonly #promotions = new PromotionCheck();
  readonly #leases = new LeaseCheck();
  readonly #waiterOrder = new WaiterOrder();
  readonly #directReads: DirectReadCheck;
  readonly #storms = new StormCheck();
  readonly #logTime = new LogTimeCheck();
  readonly #stateOf = (id: NodeId): NodeState | null => this.node(id)?.state ?? null;
  readonly #service = new ServingChecks();
  #formed: ClusterId | null = null;
  readonly #draws = new TimeoutDraws();
  readonly #sessions = new SessionCheck();
  readonly #sizes = new StoreSizeCheck();
  readonly #guards = new Map<NodeId, NodeChecks>();
  readonly #stepCheckers = new Map<NodeId, StepSpec>();
  readonly #nodes = new Map<NodeId, Node>();
  /** Each node's replicas after its last turn. */
  readonly #held = new Map<NodeId, readonly Group[]>();
  /** Nodes that are never restarted. */
  readonly lost = new Set<NodeId>();
  /** Each node's last store, whether it is up or down. A wiped node has no entry. */
  readonly stores = new Map<NodeId, StoreId>();
  /** Called when a node sends a vote or an acknowledgement, in the middle of its turn. */
  onPromise: ((node: NodeId) => void) | null = null;
  #chronicle: Chronicle | null = null;
  #raftTrace: RaftTraceSink | null = null;
  /** Nodes whose disk has been checked since they started. */
  readonly #recovered = new WeakSet<Node>();
  readonly #recoveries = new RecoverySchedule();
  /** Snapshots that were found on the disk of a running node. */
  readonly #proved = new WeakMap<Node, Set<string>>();
  readonly #coldReads = new ColdReadCheck();
  #budgets: Stream | null = null;
  #turns = 0;
  #nextDiskCheck = DISK_CHECK_TURNS;

  constructor(seed: string, config: RunConfig, onFailure: (failure: Failure) => void) {
    this.config = config;
    this.#online = new OnlineCheck(config.node.expiredPerEntryMax, () =>
      this.world.scheduler.nowUs(),
    );
    const nodes = nodeIds(config.nodes);
    this.sites = new Sites(this, nodes);
    this.world = new World({
      seed,
      config: config.world,
      nodes,
      newDriver: (id, ports) => {
        const knobs = { ...config.node, ...this.#drawBudget(), ...this.ownKnobs.get(id) };
        const node: Node = new Node(
          { ...knobs, ...this.sites.start(id), id, server: 'sim', zone: zoneOf(config, id) },
          { ...ports, net: this.sites.around(id, ports.net, () => node.state) },
          null,
          this.#newObserver(id),
        );
        this.#nodes.set(id, node);
        this.#held.set(id, []);
        this.#guards.get(id)!.restarted();
        this.#online.discards.restarted(id);
        return node;
      },
      onFailure,
      mayDamage: (site) => this.atlas.mayDamage(site),
    });
    const { peers } = this.world.net;
    this.probes = new ClusterProbes(
      {
        states: () => this.running().map(({ state }) => state),
        isCut: (left, right) => peers.isCut(left as NodeId, right as NodeId),
      },
      config.node.settings.groupCount,
    );
    this.#directReads = new DirectReadCheck(this.probes.directReads);
    for (const id of nodes) {
      const process = this.world.process(id);
      const guard = new NodeChecks(process, this.world.disk(id));
      this.#guards.set(id, guard);
      this.#directReads.watch(process, () => this.#nodes.get(id)!.state);
      process.onInput = (event) => {
        guard.heard(event);
        if (event.kind === 'peer-frame')
          this.setBacks.heard(this.#nodes.get(id)!.state, event.bytes);
      };
      process.onTurn = (_nowMs, wallMs) => {
        this.#logTime.recordClock(id, wallMs, Math.floor(this.world.scheduler.nowUs() / 1_000));
      };
      process.afterTurn = () => this.#afterTurn(id);
      process.onCrash = () => {
        this.probes.crashed(this.#nodes.get(id)!.state);
        this.probes.sometimes('crash-in-turn', this.world.disk(id).isBlocking);
      };
    }
    peers.observe = (fate, { channel, source, bytes }) => {
      if (fate === 'sent' && channel === 'frame') this.#sent(source, bytes);
    };
  }

  /** A configured budget of 0 stands for one that differs between nodes, and between their starts. */
  #drawBudget(): Partial<NodeKnobs> {
    if (this.config.node.storeMemoryBytesMax !== 0) return {};
    this.#budgets ??= this.world.streams.stream('memory-budgets');
    const budgets = this.config.dense === null ? MEMORY_BUDGETS : DENSE_MEMORY_BUDGETS;
    return { storeMemoryBytesMax: this.#budgets.pick(budgets) };
  }

  /** The running node, or null while its process is down. */
  node(id: NodeId): Node | null {
    return this.world.process(id).current() === null ? null : (this.#nodes.get(id) ?? null);
  }

  running(): Node[] {
    const up: Node[] = [];
    for (const id of this.world.nodes) {
      const node = this.node(id);
      if (node !== null) up.push(node);
    }
    return up;
  }

  /** Each node's state when it was last up. */
  known(): NodeState[] {
    return this.world.nodes.flatMap((id) => this.#nodes.get(id)?.state ?? []);
  }

  /** Records the timeline from now on. */
  recordTo(chronicle: Chronicle): void {
    this.#chronicle = chronicle;
    this.world.faults.observe = (record) => chronicle.fault(record);
    chronicle.onStart?.(this);
  }

  /**
   * Allows the loss of acknowledged data, as in an `unsafe` cluster. From now on only the nodes'
   * own checks apply.
   */
  allowDataLoss(): void {
    this.#allowsDataLoss = true;
    this.#online.discards.isOff = true;
    this.#directReads.isOff = true;
    for (const stepChecker of this.#stepCheckers.values()) stepChecker.isOff = true;
  }

  /** Traces the nodes that start from now on. */
  traceRaft(sink: RaftTraceSink): void {
    this.#raftTrace = sink;
  }

  /** The checkers of steps and of sessions, plus the tracer if there is one. */
  #newObserver(id: NodeId): StepObserver {
    const stepChecker = new StepSpec(
      this.#draws,
      () => this.#nodes.get(id)!.state.now,
      (raft, home) => {
        const { groups, placement } = this.#nodes.get(id)!.state;
        const group = groups.find((it) => it.raft === raft)!.id;
        return group !== CATALOG_GROUP && placement.record?.homes[group]?.includes(home) === false;
      },
    );
    stepChecker.isOff = this.#allowsDataLoss;
    this.#stepCheckers.set(id, stepChecker);
    const sink = this.#raftTrace;
    const checkers: StepObserver = {
      began: (raft) => {
        beginWholeLog(raft, this.#nodes.get(id)!.state.wal!, this.world.disk(id));
        stepChecker.began(raft);
      },
      stepped: (raft, event, out) => {
        followLog(raft, out);
        stepChecker.stepped(raft, event, out);
        this.#directReads.stepped(id, out);
        if (event.kind === 'propose') this.#online.stepped(this.#nodes.get(id)!.state, raft, event);
      },
      skippedRound: (rows, index) => this.#directReads.skippedRound(id, rows, index),
      applied: (group, entry, lane, first) => {
        noteResults(lane, first);
        if (this.#allowsDataLoss || this.corrupted.has(id)) return;
        this.#sessions.applied(group, entry, lane, first);
        const { state } = this.#nodes.get(id)!;
        this.#sizes.applied(state, findGroup(state, group)!, entry);
      },
    };
    if (sink === null) return checkers;
    const tracer = new RaftTracer((event) => sink(this.world.scheduler.nowUs(), event));
    return bothOf(tracer, checkers);
  }

  transactionResults(group: GroupId): TransactionResults {
    return this.#online.transactionResults(group);
  }

  journal(group: GroupId): Journal {
    return this.#online.journal(group);
  }

  /** The state after all that the group has committed. Null until it has formed. */
  reference(group: GroupId): ReferenceStore | null {
    return this.#online.reference(group);
  }

  /** Checks the full state of every replica. Call it after the cluster has converged. */
  checkFullStates(): void {
    for (const { state } of this.running())
      for (const group of state.groups) this.#online.checkFullState(group);
  }

  /** Returns a function that restores the disk. Call that while the power is off. */
  wipe(id: NodeId): () => void {
    this.sites.wiped(id);
    const putBack = this.world.process(id).wipe();
    this.stores.delete(id);
    return () => {
      putBack();
      this.stores.delete(id);
    };
  }

  /** Copies the directory of a node that has had a turn. */
  copy(id: NodeId, kind: CopyKind): NodeCopy {
    const member = this.#nodes.get(id)!.state.self!;
    return { member, disk: this.world.disk(id).copy(kind), members: this.sites.copy(id) };
  }

  /** Cuts the node's power, and replaces its directory with the copy. */
  putBack({ member, disk, members }: NodeCopy): void {
    this.setBacks.note(member);
    this.world.process(member.id).putBack(disk);
    this.sites.putBack(member.id, members);
    this.stores.set(member.id, member.store);
    this.#online.putBack(member, ({ id, store }) => this.stores.get(id) === store);
  }

  admin(id: NodeId, request: AdminRequest): void {
    const node = this.node(id);
    if (node === null) return;
    node.input({ kind: 'admin', request });
    if (request.kind === 'stop') this.#guards.get(id)!.askedToStop();
    this.#service.onAdminRequest(id, request);
  }

  #afterTurn(id: NodeId): void {
    const node = this.#nodes.get(id)!;
    this.#chronicle?.afterTurn(this.world.scheduler.nowUs(), id, node.state.groups);
    // Its turn has ended in the middle of a command.
    if (node.failure?.code === 'VALUE_DAMAGED') {
      this.#stopped(id, node);
      return;
    }
    try {
      if (this.isAtlasComplete) checkNoValueLost(node.state);
      if (!this.#allowsDataLoss) this.#check(node);
      else for (const group of node.state.groups) raft.check(group.raft);
    } catch (error) {
      this.world.process(id).fail(error);
      return;
    }
    this.probes.afterTurn(node.state);
    this.sites.afterTurn(node.state);
    if (node.failure !== null) this.#stopped(id, node);
    else if (node.state.stopping !== null) this.#stopping(id, node.state);
  }

  #check(node: Node): void {
    const { state } = node;
    const guard = this.#guards.get(state.config.id)!;
    this.#coldReads.afterTurn(state, this.world.process(state.config.id), this.probes);
    guard.afterTurn(node);
    const { blocksUntilUs } = this.world.disk(state.config.id);
    const hasSyncedInTurn = blocksUntilUs > this.world.scheduler.nowUs();
    this.probes.sometimes('sync-in-turn', hasSyncedInTurn);
    const isFollower = state.groups[0]?.raft.role === 'follower';
    this.probes.sometimes('follower-sync-in-turn', hasSyncedInTurn && isFollower);
    this.probes.sometimes('spare-follower', Number.isFinite(state.peers?.deadline));
    if (state.phase === 'repairing' && !this.setBacks.includes(state)) {
      this.#checkDamaged(state.config.id);
    }
    if (state.self !== null) this.#noteStore(state.self);
    this.#checkOne(state);
    checkMachines(state, ++this.#turns);
    if (state.wal !== null && state.phase === 'serving') {
      this.#checkMark(state.config.id, state.wal, state.now);
    }
    // Check against other nodes first: such a violation says more than an internal one.
    guard.check(state);
    this.#logTime.afterTurn(state, Math.floor(this.world.scheduler.nowUs() / 1_000));
    const isStateChecked = !this.corrupted.has(state.config.id);
    if (isStateChecked) checkNoFalseDivergence(state, this.corrupted.size > 0);
    // Most turns touch one group or none. A machine that took no step has not changed.
    const { steppedMachines } = this.#stepCheckers.get(state.config.id)!;
    for (const group of state.groups) {
      const hasStepped = steppedMachines.has(group.raft);
      this.#online.afterTurn(group, state.now, { hasStepped, isStateChecked });
      if (hasStepped && this.config.zones > 1 && group.raft.leading !== null) {
        this.#zones.check(group.id, currentConfiguration(group.raft), state.roster.wanted);
      }
    }
    this.#leases.afterTurn(state);
    this.#directReads.afterTurn(state);
    this.#waiterOrder.afterTurn(state, this.probes);
    this.#checkDrops(state, steppedMachines);

    for (const group of state.groups) if (steppedMachines.has(group.raft)) raft.check(group.raft);
    steppedMachines.clear();
    checkGroups(state, this.#turns);
    checkProtocols(state, this.#turns);
    if (this.#turns % ANSWERS_CHECK_TURNS === 0) {
      const process = this.world.process(state.config.id);
      checkAnswered(state, (spanMs) => process.pausedUs(spanMs * 1_000) / 1_000);
      checkRequestTimeouts(state);
      checkRequestsTracked(state);
      checkWaitersServed(state);
      checkQueueBounds(state);
      checkForwards(state, this.#stateOf);
    }
    if (state.phase !== 'serving') return;
    this.#service.afterTurn(state, this.hasDamagedFrames, hasSyncedInTurn);
    this.#sizes.afterTurn(state);
    this.#promotions.afterTurn(state, this.#stateOf);
    const isNews = !this.#recovered.has(node) || this.#recoveries.afterTurn(state);
    if (isNews || this.#turns >= this.#nextDiskCheck) this.#checkDisk(node);
    this.#recovered.add(node);
  }

  #checkDrops(state: NodeState, stepped: ReadonlySet<RaftState>): void {
    const { config, groups, placement, now } = state;
    const before = this.#held.get(config.id)!;
    if (before.length === groups.length && before.every((it, at) => it === groups[at])) return;
    this.#held.set(config.id, [...groups]);
    for (const group of before.filter((it) => !groups.includes(it))) {
      const flags = { hasStepped: stepped.has(group.raft), isStateChecked: false };
      this.#online.afterTurn(group, now, flags);
      this.#online.dropped(group, placement.vacancies.get(group.id)!.tombstone!);
      this.probes.sometimes('replica-dropped', true);
    }
    const hasReturned = (it: Group): boolean => !before.includes(it) && isReturning(it);
    this.probes.sometimes('replica-returned', groups.some(hasReturned));
    this.probes.sometimes('group-healed', placement.record?.move?.reason === 'heal');
  }

  /** If the store changes without a wipe, the node has discarded it. */
  #noteStore({ id, store }: Member): void {
    const { discards } = this.#online;
    const before = this.stores.get(id);
    if (before === store) discards.kept(id);
    else if (before !== undefined) discards.discarded(id, this.config.node.settings.groupCount);
    this.stores.set(id, store);
  }

  /** The nodes form exactly one cluster, even if some lose their disks later. */
  #checkOne({ cluster, config }: NodeState): void {
    this.#formed ??= cluster;
    if (cluster === null || cluster === this.#formed) return;
    throw new InvariantViolation('election-safety', `node ${config.id} forms another cluster`);
  }

  /** A node repairs its log only after real damage. A torn tail is not damage. */
  #checkDamaged(id: NodeId): void {
    const { misdirectedReadPpm } = this.world.disk(id).options.knobs;
    const isMisread = misdirectedReadPpm > 0;
    if (!this.isAtlasComplete || isMisread || this.atlas.mayHoldDamage(id)) return;
    throw new InvariantViolation('availability', `node ${id} treats an intact log as damaged`);
  }

  #checkMark(id: NodeId, log: WalState, now: number): void {
    if (this.atlas.isBusy || log.config.segmentBytes > CHECKED_SEGMENT_BYTES_MAX) return;
    const { marks } = this.#guards.get(id)!;
    marks.afterTurn(log, now, () => this.world.disk(id).durableFiles(LOG_PREFIX));
  }

  /** Everything that the node reports as durable is on its disk, unless a fault damaged it. */
  #checkDisk(node: Node): void {
    const { config, self, wal: log, groups } = node.state;
    if (log === null || self === null || this.atlas.isBusy) return;
    if (guaranteedDurability(log) === 'unsafe') return;
    if (log.config.segmentBytes > CHECKED_SEGMENT_BYTES_MAX) return;
    const files = this.world.disk(config.id).durableFiles(LOG_PREFIX);
    let bytes = 0;
    for (const file of files) bytes += file.bytes.length;
    const pause = DISK_CHECK_TURNS + Math.floor(bytes / DISK_BYTES_PER_TURN);
    this.#nextDiskCheck = this.#turns + pause;
    checkTruncatedTail(files, log);
    const recovery = recoverFrom(files, log.config);
    if (recovery.verdict === 'damaged') {
      throw new InvariantViolation('durable-quorum', 'the log on the disk is damaged');
    }
    this.#online.onDisk(self, recovery.groups);
    // A directed test may have damaged snapshots without the atlas.
    if (!this.isAtlasComplete) return;
    const proved = this.#proved.getOrInsertComputed(node, () => new Set());
    const disk = this.world.disk(config.id);
    const filesCalled = (name: string) => disk.durableFiles(name);
    checkSnapshots(recovery.groups, groups, { filesCalled, proved });
  }

  /** At the end of a run, checks every record, session and slot of the running nodes. */
  checkWhole(): void {
    this.#sessions.check();
    for (const { state } of this.running()) {
      if (this.corrupted.has(state.config.id)) continue;
      for (const group of state.groups) {
        const { pausedJob } = state;
        if (pausedJob?.group === group) state.storeBudget.exempt(() => resumeJob(state, pausedJob));
        if (group.install.incoming !== null || group.rebuild !== null) continue;
        state.storeBudget.exempt(() => checkWhole(group.store, this.config.isOld));
      }
      if (state.wal !== null) wal.check(state.wal);
    }
  }

  /** Node `id` sends a frame in the middle of its turn. Its promises must already hold. */
  #sent(id: NodeId, frame: Uint8Array): void {
    this.#storms.sent(id, peerFrameCount(frame), this.world.scheduler.nowUs());
    this.#directReads.sent(id, frame);
    const { self, groups } = this.#nodes.get(id)!.state;
    const held = this.#held.get(id)!;
    // A replica may have been dropped in this turn.
    const senders = held.length > 1 ? [...groups, ...held] : groups;
    if (self !== null && this.#online.sent(frame, self, senders)) this.onPromise?.(id);
  }

  /** A node that was asked to stop must do so in time. It restarts after a while. */
  #stopping(id: NodeId, { phase, now, stopping }: NodeState): void {
    const process = this.world.process(id);
    if (phase !== 'stopped') {
      if (now < (stopping!.closeUntil ?? stopping!.transferUntil)) return;
      const message = `node ${id} does not stop when asked to`;
      process.fail(new InvariantViolation('liveness', message));
      return;
    }
    this.world.faults.count('stopped-as-asked', id);
    process.crash('process');
    this.#startLater(id);
  }

  /** Handles a node's fatal error. Its operator restarts it after a while. */
  #stopped(id: NodeId, node: Node): void {
    const { code, detail } = node.failure!;
    const { faults } = this.world;
    faults.count(`stopped-${code}`, id, () => detail ?? '');
    const process = this.world.process(id);
    const isDamage = code === 'WAL_DAMAGED' || code === 'SNAPSHOT_DAMAGED';
    // A misdirected read is transient: the next read finds the data.
    const isMisread = isDamage && this.world.disk(id).options.knobs.misdirectedReadPpm > 0;
    // The peers that could help may be lost permanently. The node retries, or stall.ts proves that
    // none can.
    const isUnrepairable =
      code === 'WAL_DAMAGED' && this.lost.size > 0 && this.atlas.mayHoldDamage(id);
    const isSetBack = code === 'STORE_SET_BACK' && this.setBacks.includes(node.state);
    const { readErrorPpm, misdirectedReadPpm } = this.world.disk(id).options.knobs;
    const mayMisread = readErrorPpm + misdirectedReadPpm > 0 || !this.isAtlasComplete;
    const isLostValue =
      code === 'VALUE_DAMAGED' && (mayMisread || 'value-damage' in faults.summary());
    const isExplained = isLostValue || isMisread || isUnrepairable || isSetBack;
    if (code !== 'DISK_FAILED' && code !== 'DISK_FULL' && !isExplained) {
      const checker = isDamage || code === 'VALUE_DAMAGED' ? 'durable-quorum' : 'availability';
      process.fail(new InvariantViolation(checker, `node ${id}: ${code} ${detail}`));
      return;
    }
    // The machine needs a reboot only if its disk is broken.
    const kind = process.drawCrashKind();
    process.crash(this.world.disk(id).isBroken() ? 'power' : kind);
    this.#startLater(id);
  }

  #startLater(id: NodeId): void {
    this.world.scheduler.after(200_000, RESTART_EVENT, id, () => {
      if (!this.lost.has(id)) this.world.process(id).start();
    });
  }
}
