/**
 * One run of a cluster drawn from a seed.
 *
 * 1. Safety: the nemesis injects faults, clients work, and every turn is checked. The phase has a
 *    budget of time and of events, so that all seeds cost about the same.
 * 2. Liveness: faults end for all nodes, or for a core of them (core.ts). They must converge and
 *    serve a read of every key and some writes in time, unless stall.ts proves that they cannot.
 * 3. In some runs, the final scenarios (sim/scenarios/final/all.ts) inject one fault at a time.
 * 4. The cluster evicts without a scope, and may flush all keys (closing.ts).
 * 5. The history must be linearizable.
 */

import { type CheckerName, InvariantViolation } from '../../src/base/assert.ts';
import type { GroupId, NodeId } from '../../src/base/units.ts';
import { allMembers } from '../../src/core/members.ts';
import { currentConfiguration } from '../../src/core/raft/state.ts';
import type { Member } from '../../src/core/types.ts';
import { checkLinearizable, type Limits } from '../check/linearizable/check.ts';
import { storeModel } from '../check/linearizable/store.ts';
import { DiskDamage } from '../faults/damage-faults.ts';
import { snapshotMidChange, stopMidChange } from '../faults/joint-consensus.ts';
import { startLevelRaises } from '../faults/level-raises.ts';
import { Nemesis } from '../faults/nemesis.ts';
import { Operator } from '../faults/operator.ts';
import { Removals } from '../faults/removals.ts';
import { changePolicy } from '../faults/ring.ts';
import { SetBackFaults } from '../faults/set-back-faults.ts';
import { SmallMemory } from '../faults/small-memory.ts';
import { ValueDamage } from '../faults/value-damage.ts';
import { runFinalScenarios } from '../scenarios/final/all.ts';
import { Scenario } from '../scenarios/scenario.ts';
import type { SimulatedClient } from '../workloads/native/client.ts';
import { IsolatedReader } from '../workloads/native/isolated-reader.ts';
import { type Failure, LateViolation } from '../world/faults.ts';
import { withPurityGuards } from '../world/purity.ts';
import type { Stream } from '../world/streams.ts';
import type { TraceRecorder } from '../world/trace.ts';
import type { Chronicle } from './chronicle.ts';
import type { Cluster, RaftTraceSink } from './cluster.ts';
import type { RunConfig, RunOverrides } from './config.ts';
import { abandon, drawCore, healNode } from './core.ts';
import { hasConverged } from './liveness.ts';
import { hasAllStores, isRing, mayWipe, newestLeader } from './membership.ts';
import { isWholeSchedule, type NemesisFault, WHOLE_SCHEDULE } from './schedule.ts';
import { configOfSeed } from './seed-config.ts';
import { restartMisread, type Stall, whyStalled } from './stall.ts';
import { Workloads } from './workloads.ts';

export interface RunResult {
  readonly seed: string;
  /** undecided: too little happened to call it a pass. */
  readonly verdict: 'pass' | 'violation' | 'undecided';
  readonly checker: CheckerName | 'internal' | null;
  readonly message: string;
  readonly stack: string;
  readonly digest: string;
  readonly simulatedMs: number;
  /** When the difference began that a checker has found. Otherwise the end of the run. */
  readonly sinceMs: number;
  /** When faults ended, or when the run ended if that was earlier. */
  readonly safetyMs: number;
  readonly events: number;
  /** Requests of clients that the store answered. */
  readonly operations: number;
  readonly faults: Record<string, number>;
  /** Hits of probes, by name. */
  readonly probes: Record<string, number>;
  /** The proof that the core could not make progress. Null: it did. */
  readonly stall: Stall | null;
  /** Where the search for a linearization ran out of its budget. Null: it did not. */
  readonly gaveUp: string | null;
  readonly strikes: readonly NemesisFault[];
  readonly config: RunConfig;
}

export interface RunOptions {
  readonly overrides: RunOverrides;
  readonly recorder: TraceRecorder | null;
  readonly chronicle: Chronicle | null;
  readonly raftTrace: RaftTraceSink | null;
}

export const NO_OVERRIDES: RunOverrides = {
  nodes: null,
  groups: null,
  faults: null,
  schedule: WHOLE_SCHEDULE,
};

export function runSeed(seed: string, options: RunOptions, isDense = false): RunResult {
  return new Run(seed, configOfSeed(seed, isDense, options.overrides), options).run();
}

/** If a key needs more, the run passes with `gaveUp`. The online checks and the oracle still cover it. */
const LIMITS: Limits = { stepsMax: 1_000_000, configurationsMax: 500_000, expired: () => false };

const SLICE_US = 100_000;
/** Three voters can lose one, regardless of learners. */
const WIPE_VOTERS = 3;

/** Until then elections, replacements and repairs may be under way. */
const PROOF_AFTER_MS = 15_000;

/** Extra keys that every run reads and writes at the end. */
const PROBES_MIN = 10;
/** A run with fewer requests proves nothing. */
const COMPLETED_MIN = 2 * PROBES_MIN;

type Verdict = Pick<Failure, 'checker' | 'message' | 'stack' | 'timeUs'>;

class Run {
  readonly #seed: string;
  readonly #config: RunConfig;
  readonly #cluster: Cluster;
  readonly #scenario: Scenario;
  readonly #valueDamage: ValueDamage;
  readonly #nemesis: Nemesis;
  readonly #smallMemory: SmallMemory;
  readonly #removals: Removals;
  readonly #operator: Operator;
  readonly #workloads: Workloads;
  #verdict: Verdict | null = null;
  #safetyMs: number | null = null;
  /** Whether the user chose the fault classes. */
  readonly #isChosen: boolean;
  /** Whether this is a shrunk run, in which little may happen. */
  readonly #isShrunk: boolean;
  /** The nodes that must make progress after faults end. */
  #core: readonly NodeId[];
  #stall: Stall | null = null;
  #gaveUp: string | null = null;

  constructor(seed: string, config: RunConfig, options: RunOptions) {
    this.#seed = seed;
    this.#config = config;
    const { faults, schedule } = options.overrides;
    this.#isChosen = faults !== null;
    this.#isShrunk = !isWholeSchedule(schedule);
    this.#scenario = new Scenario(seed, config);
    this.#cluster = this.#scenario.cluster;
    this.#core = this.#cluster.world.nodes;
    this.#cluster.isAtlasComplete = true;
    const { world } = this.#cluster;
    this.#removals = new Removals(this.#cluster);
    this.#operator = new Operator(this.#scenario);
    this.#workloads = new Workloads(this.#scenario);
    world.scheduler.recorder = options.recorder;
    const decay = new DiskDamage(this.#cluster, () => this.#nemesis.isOver);
    this.#valueDamage = new ValueDamage(this.#cluster, () => this.#nemesis.isOver);
    const setBacks = new SetBackFaults(this.#cluster, () => this.#nemesis.isOver);
    this.#smallMemory = new SmallMemory(this.#cluster);
    this.#nemesis = new Nemesis({
      world,
      config: config.nemesis,
      groups: config.node.settings.groupCount,
      admin: (node, request) => this.#cluster.admin(node, request),
      wipe: (node) => this.#wipe(node),
      reconfigure: (group, stream, mayOverlap) => this.#reconfigure(group, stream, mayOverlap),
      changeMembers: (stream) => this.#operator.change(stream),
      schedule: options.overrides.schedule,
      limitMemory: (node, stream) => this.#smallMemory.inject(node, stream),
      decay: (stream) => decay.inject(stream),
      setBack: (node, stream) => setBacks.inject(node, stream),
      watch: (node, spanMs, stream) => this.#watch(node, spanMs, stream),
      leaderOf: (group) => this.#scenario.leader(group),
    });
    if (options.chronicle !== null) this.#cluster.recordTo(options.chronicle);
    if (options.raftTrace !== null) this.#cluster.traceRaft(options.raftTrace);
    this.#workloads.pieces.crash = (node, stream) => this.#nemesis.crashBetweenPieces(node, stream);
    this.#cluster.onPromise = (node) => this.#nemesis.promised(node);
  }

  #wipe(node: NodeId): boolean {
    if (this.#cluster.atlas.isBusy || !mayWipe(this.#cluster, WIPE_VOTERS)) return false;
    this.#cluster.wipe(node);
    this.#operator.forget(node);
    return true;
  }

  /**
   * Splits the members into voters and learners at random. `mayOverlap` allows that during another
   * change. No voter may be lost while the request can still take effect.
   */
  #reconfigure(group: GroupId, stream: Stream, mayOverlap: boolean): boolean {
    if (isRing(this.#cluster)) {
      changePolicy(this.#cluster, stream);
      return this.#scenario.leader(group) !== null;
    }
    if (this.#cluster.atlas.isBusy || !hasAllStores(this.#cluster, mayOverlap)) return false;
    const leader = newestLeader(this.#cluster, group)!;
    const members = stream.shuffle(allMembers(currentConfiguration(leader)));
    const count = stream.permille(300) ? members.length : stream.between(1, members.length);
    const voters = members.slice(0, count);
    const learners = members.slice(count);
    // A real leader hands over before it gives up its vote, so the voters always have one that can lead.
    const replicaAt = ({ id }: Member) => this.#scenario.replica(id, group);
    if (voters.every((voter) => replicaAt(voter)?.raft.isQuarantined === true)) return false;
    this.#cluster.world.faults.count('reconfigure', leader.config.self.id);
    this.#cluster.admin(leader.config.self.id, { kind: 'reconfigure', group, voters, learners });
    if (stream.permille(400)) snapshotMidChange(this.#cluster, group);
    if (stream.permille(300)) stopMidChange(this.#cluster, group);
    return true;
  }

  #watch(node: NodeId, spanMs: number, stream: Stream): void {
    const { keys } = this.#config.workload;
    const order = this.#scenario.nextOrder();
    const name = `w${order}`;
    const history = this.#scenario.history;
    const { world } = this.#cluster;
    new IsolatedReader({ world, history, stream, name, keys, order }).watch(node, spanMs);
  }

  run(): RunResult {
    const { scheduler } = this.#cluster.world;
    withPurityGuards(
      () => Math.floor(scheduler.nowUs() / 1_000),
      () => {
        try {
          this.#phases();
        } catch (error) {
          const { message, stack } = error as Error;
          const checker = error instanceof InvariantViolation ? error.checker : 'internal';
          const timeUs = error instanceof LateViolation ? error.sinceUs : scheduler.nowUs();
          this.#verdict ??= { checker, message, stack: stack ?? '', timeUs };
        }
      },
    );
    return this.#result();
  }

  #phases(): void {
    const { world } = this.#cluster;
    world.startAll();
    this.#workloads.start();
    if (!isRing(this.#cluster)) this.#removals.start(this.#config.nemesis.reconfigureMs);
    this.#operator.start();
    startLevelRaises(this.#cluster, () => this.#nemesis.isOver);
    this.#nemesis.start();
    if (this.#config.nemesis.decayMs > 0 || this.#config.dense?.damagesValues === true)
      this.#valueDamage.start(() => this.#nemesis.happens('decay'));
    this.#runSafety();
    this.#safetyMs = world.elapsedMs();
    this.#heal();
    this.#awaitLiveness();
    if (this.#stall === null) this.#valueDamage.awaitRepairs(this.#scenario);
    this.#operator.end();
    this.#workloads.finish(this.#stall === null);
    if (this.#stall === null) this.#scenario.checkTransactions();
    // They need every node to hold every key.
    const isWhole = this.#cluster.lost.size === 0 && !isRing(this.#cluster);
    const { dense } = this.#config;
    if (isWhole && dense?.hasFinalScenarios !== false)
      runFinalScenarios(this.#scenario, dense !== null);
    this.#cluster.checkFullStates();
    if (this.#stall === null && this.#workloads.close()) this.#cluster.checkFullStates();
    this.#checkHistory();
  }

  #runSafety(): void {
    const { scheduler } = this.#cluster.world;
    const { safetyEventsMax, dense } = this.#config;
    const endUs = this.#config.safetyMs * 1_000;
    while (scheduler.nowUs() < endUs) {
      if (safetyEventsMax !== null && scheduler.events() >= safetyEventsMax) return;
      if (dense !== null && scheduler.events() >= dense.busyEvents) this.#workloads.quieten();
      this.#scenario.pass(Math.min(endUs - scheduler.nowUs(), SLICE_US) / 1_000);
    }
  }

  #heal(): void {
    const { world } = this.#cluster;
    const stream = world.streams.stream('core');
    const isDrawn = stream.permille(this.#config.nemesis.abandonPermille);
    // A run with few requests so far needs all nodes to prove anything.
    const isCoreOnly = isDrawn && this.#scenario.history.completed >= COMPLETED_MIN;
    const core = isCoreOnly ? drawCore(this.#cluster, stream) : world.nodes;
    // Each loss counts as a fault, so that shrinking can remove it.
    const lost = world.nodes.filter(
      (node) => !core.includes(node) && this.#nemesis.happens('abandon'),
    );
    this.#nemesis.isOver = true;
    this.#removals.isOver = true;
    this.#smallMemory.lift();
    this.#operator.restore();
    this.#workloads.end();
    world.calm();
    world.net.heal();
    for (const node of lost) this.#cluster.lost.add(node);
    for (const node of lost) abandon(world, node, world.streams.stream(`abandon:${node}`));
    this.#core = world.nodes.filter((node) => !lost.includes(node));
    for (const node of this.#core) healNode(world, node);
    this.#scenario.reachable.splice(0, this.#scenario.reachable.length, ...this.#core);
    for (const client of this.#scenario.workload) client.isStopped = true;
  }

  /** Waits until the core converges, clients finish and every key is read, or a stall is proved. */
  #awaitLiveness(): void {
    const { world } = this.#cluster;
    const start = world.elapsedMs();
    const probe = this.#scenario.randomClient('probe');
    let isProbing = false;
    let hasRestarted = false;
    for (;;) {
      this.#scenario.pass(SLICE_US / 1_000);
      const isIdle = this.#scenario.workload.every((client) => client.isIdle);
      const isReady = (): boolean =>
        this.#operator.isRestored && hasConverged(this.#cluster, this.#core);
      if (!isProbing && isIdle && isReady()) {
        isProbing = true;
        this.#probeAll(probe);
      }
      if (isProbing && probe.isDone() && isReady()) break;
      const spanMs = world.elapsedMs() - start;
      if (spanMs >= PROOF_AFTER_MS) this.#stall = this.#proof();
      if (this.#stall !== null) return;
      if (spanMs >= PROOF_AFTER_MS && !hasRestarted) {
        hasRestarted = restartMisread(this.#cluster, this.#core);
      }
      const message = isProbing ? 'reads and writes are not served' : 'the nodes do not converge';
      this.#scenario.check(spanMs < this.#config.livenessMsMax, message);
    }
    this.#cluster.probes.sometimes('core-served', this.#cluster.lost.size > 0);
  }

  /** Only a permanent loss justifies a stall. */
  #proof(): Stall | null {
    return this.#cluster.lost.size === 0 ? null : whyStalled(this.#cluster, this.#core);
  }

  #probeAll(probe: SimulatedClient): void {
    const keys = new Set(this.#scenario.history.operations.map(({ key }) => key));
    for (let n = 0; n < PROBES_MIN; n++) keys.add(`probe${n}`);
    probe.startProbing([...keys].sort());
  }

  #checkHistory(): void {
    this.#cluster.checkWhole();
    const checked = checkLinearizable(this.#scenario.history.toCheck(), storeModel, LIMITS);
    if (checked.verdict === 'linearizable') return;
    const message = `key ${checked.key}: ${checked.detail}`;
    const timeUs =
      this.#scenario.history.answeredUs.get(checked.stuckAt ?? 0) ?? this.#scenario.nowUs();
    if (checked.verdict === 'unknown') this.#gaveUp = message;
    else this.#verdict = { checker: 'linearizable', message, stack: '', timeUs };
  }

  get #failure(): Verdict | null {
    return this.#scenario.failures[0] ?? this.#verdict;
  }

  #outcome(): Pick<RunResult, 'verdict' | 'checker' | 'message' | 'stack'> {
    const failure = this.#failure;
    if (failure !== null) {
      const { checker, message, stack } = failure;
      return { verdict: 'violation', checker, message, stack };
    }
    const outcome = { checker: null, stack: '' };
    if (this.#isSane()) return { verdict: 'pass', message: '', ...outcome };
    return { verdict: 'undecided', message: 'too little has happened', ...outcome };
  }

  #isSane(): boolean {
    if (this.#isShrunk) return true;
    const faults = Object.keys(this.#cluster.world.faults.summary());
    return (
      this.#scenario.history.completed >= COMPLETED_MIN &&
      (this.#isChosen || this.#config.dense !== null || faults.length > 0)
    );
  }

  #result(): RunResult {
    const { world, history } = this.#scenario;
    return {
      seed: this.#seed,
      ...this.#outcome(),
      digest: world.scheduler.digestHex(),
      simulatedMs: world.elapsedMs(),
      sinceMs: Math.floor((this.#failure?.timeUs ?? world.scheduler.nowUs()) / 1_000),
      safetyMs: this.#safetyMs ?? world.elapsedMs() + 1,
      events: world.scheduler.events(),
      operations: this.#workloads.served + history.completed + history.staleReads,
      faults: world.faults.summary(),
      probes: this.#cluster.probes.summary(world.faults.summary()),
      stall: this.#stall,
      gaveUp: this.#gaveUp,
      strikes: this.#nemesis.strikes,
      config: this.#config,
    };
  }
}
