/**
 * A world of SWIM machines only: 3 to 100 members, a network, a nemesis and an oracle.
 *
 * A run starts with a chaos phase, in which the oracle checks its invariants. In the calm phase
 * that follows, all members must agree within a time bound and pass a few scenarios. The same seed
 * gives the same digest.
 *
 * An invariant violation ends the run and becomes its result. Any other exception is a simulator
 * bug and propagates.
 */
import { type CheckerName, InvariantViolation } from '../../src/base/assert.ts';
import { type ClusterId, type NodeId, nodeId } from '../../src/base/units.ts';
import { ProbeLedger } from '../check/probes/ledger.ts';
import { FaultLedger } from '../world/faults.ts';
import { withPurityGuards } from '../world/purity.ts';
import { Scheduler } from '../world/scheduler.ts';
import { type Stream, Streams } from '../world/streams.ts';
import type { TraceRecorder } from '../world/trace.ts';
import { type Age, addressOf, drawAge } from './age.ts';
import type { SwimChronicle } from './chronicle.ts';
import { startForeignMember } from './foreign-member.ts';
import { SwimMember } from './member.ts';
import { idsUpTo, SwimNemesis } from './nemesis.ts';
import { SwimNetwork } from './network.ts';
import { type OracleCounts, SwimOracle } from './oracle.ts';
import { drawPlan, type PlanOptions, type SwimPlan } from './plan.ts';
import { runScenarios } from './scenarios.ts';

export const SWIM_CLUSTER = '5e1f0c0de5e1f0c0de5e1f0c0de5e1f0' as ClusterId;

export interface SwimWorldOptions extends PlanOptions {
  /** Records every event, if set. */
  readonly recorder: TraceRecorder | null;
  /** Collects a readable log, if set. */
  readonly chronicle: SwimChronicle | null;
  /** Limits the length of the chaos phase. Null lets the seed decide. */
  readonly chaosMsMax: number | null;
}

export interface SwimWorldResult {
  readonly seed: string;
  readonly verdict: 'pass' | 'violation';
  readonly checker: CheckerName | 'internal' | null;
  readonly message: string;
  /** The stack of the failed assertion. Used to recognize trivial mutant kills. */
  readonly stack: string;
  readonly digest: string;
  readonly simulatedMs: number;
  readonly events: number;
  readonly faults: Record<string, number>;
  /** Hits of probes, by name. */
  readonly probes: Record<string, number>;
  readonly counts: OracleCounts;
  /** The same, up to the end of the chaos. */
  readonly countsInChaos: OracleCounts;
  readonly plan: SwimPlan;
  /** When the chaos phase ended, or when the run ended if that was earlier. */
  readonly chaosMs: number;
}

export const DEFAULT_SWIM_OPTIONS: SwimWorldOptions = {
  members: null,
  faults: null,
  off: [],
  recorder: null,
  chronicle: null,
  chaosMsMax: null,
};

export function runSwimWorld(seed: string, options: SwimWorldOptions): SwimWorldResult {
  const world = buildWorld(seed, options);
  const { scheduler } = world;
  const nowMs = (): number => Math.floor(scheduler.nowUs() / 1_000);
  const violation = withPurityGuards(nowMs, () => runPhases(world));
  return {
    seed: world.streams.seed,
    verdict: violation === null ? 'pass' : 'violation',
    checker: violation?.checker ?? null,
    message: violation?.message ?? '',
    stack: violation?.stack ?? '',
    digest: world.scheduler.digestHex(),
    simulatedMs: Math.floor(world.scheduler.nowUs() / 1_000),
    events: world.scheduler.events(),
    faults: world.faults.summary(),
    probes: probesOf(world.oracle.counts),
    counts: world.oracle.counts,
    countsInChaos: world.oracle.countsInChaos,
    plan: world.plan,
    chaosMs: Math.min(world.chaosMs, nowMs()),
  };
}

/** Derives probe hits from the oracle's counters. */
function probesOf({ refutations, deaths, returns, forgotten }: OracleCounts) {
  const probes = new ProbeLedger();
  probes.sometimes('suspicion-refuted', refutations > 0);
  probes.sometimes('death-declared', deaths > 0);
  probes.sometimes('accused-returned', returns > 0);
  probes.sometimes('tombstone-forgotten', forgotten > 0);
  return probes.summary();
}

/** The values drawn from the seed, and the simulation's infrastructure. */
interface Setup {
  readonly plan: SwimPlan;
  readonly age: Age;
  readonly chaosMs: number;
  readonly streams: Streams;
  readonly scheduler: Scheduler;
  readonly faults: FaultLedger;
  readonly say: (what: string) => void;
}

interface Population {
  readonly members: readonly SwimMember[];
  readonly network: SwimNetwork;
  readonly oracle: SwimOracle;
  readonly addMember: () => SwimMember;
}

interface World extends Setup, Population {
  readonly nemesis: SwimNemesis;
  readonly restart: (member: SwimMember, elsewhere: boolean) => void;
}

function buildWorld(seed: string, options: SwimWorldOptions): World {
  const setup = newSetup(seed, options);
  const population = populate(setup, options.chronicle);
  const { plan, age, streams } = setup;
  const restart = starter(population.members, plan, age, streams.stream('swim-start'));
  const stream = streams.stream('swim-nemesis');
  const nemesis = new SwimNemesis({ ...setup, ...population, stream, restart });
  return { ...setup, ...population, nemesis, restart };
}

function newSetup(seed: string, options: SwimWorldOptions): Setup {
  const { recorder, chronicle, chaosMsMax } = options;
  const streams = new Streams(seed);
  const plan = drawPlan(streams.stream('swim-plan'), options);
  const age = drawAge(streams.stream('swim-age'), plan.members);
  const drawnMs = plan.chaosPeriods * plan.knobs.probePeriodMs;
  const chaosMs = Math.min(drawnMs, chaosMsMax ?? drawnMs);
  const scheduler = new Scheduler();
  scheduler.recorder = recorder;
  const faults = new FaultLedger(() => scheduler.nowUs());
  if (chronicle !== null) faults.observe = (record) => chronicle.fault(record);
  const say = (what: string): void => chronicle?.say(scheduler.nowUs(), 0, what);
  return { plan, age, chaosMs, streams, scheduler, faults, say };
}

function populate(setup: Setup, chronicle: SwimChronicle | null): Population {
  const { plan, age, streams, scheduler, faults } = setup;
  const members: SwimMember[] = [];
  const byId = new Map<NodeId, SwimMember>();
  const oracle = new SwimOracle(plan.knobs, plan.members, byId);
  const stream = streams.stream('swim-network');
  const network = new SwimNetwork({ plan, scheduler, faults, members, stream });
  const add = (id: NodeId): SwimMember => {
    const member = new SwimMember({
      id,
      clusterId: SWIM_CLUSTER,
      knobs: plan.knobs,
      worldSize: plan.members,
      uptimeMs: age.uptimeMs,
      scheduler,
      stream: streams.stream(`swim-member-${id}`),
      observe: (observed, event, out) => {
        chronicle?.afterStep(scheduler.nowUs(), observed, event, out);
        oracle.afterStep(observed, event, out);
        for (const datagram of out.datagrams) network.send(observed, datagram);
      },
    });
    members.push(member);
    byId.set(id, member);
    return member;
  };
  for (const id of idsUpTo(plan.members)) add(id);
  const addMember = (): SwimMember => {
    const member = add(nodeId(members.length + 1));
    member.address = addressOf(age, member.id, 0);
    oracle.addMember();
    return member;
  };
  return { members, network, oracle, addMember };
}

/**
 * Returns a function that starts a process with a full or partial list of current addresses.
 *
 * Member 1 never moves, is in every list, knows all members and runs in the calm phase. Without it
 * a member might know only stale addresses or dead members, and no protocol could reconnect it.
 */
function starter(
  members: readonly SwimMember[],
  plan: SwimPlan,
  age: Age,
  stream: Stream,
): (member: SwimMember, elsewhere: boolean) => void {
  let moves = 0;
  return (member, elsewhere) => {
    const isFirst = member === members[0];
    if (elsewhere && !isFirst) member.address = addressOf(age, member.id, ++moves);
    const others = stream.shuffle(members.slice(1));
    const length = isFirst ? others.length : plan.seedPeers;
    const list = [members[0]!, ...others.slice(0, length)];
    member.start(list.map(({ id, address }) => ({ id, address })));
  };
}

/** Runs both phases. Returns the violation that ended them, or null. */
function runPhases(world: World): InvariantViolation | null {
  try {
    makeChaos(world);
    makeCalm(world);
    const stream = world.streams.stream('swim-scenes');
    runScenarios({ ...world, stream });
    return null;
  } catch (error) {
    if (error instanceof InvariantViolation) return error;
    throw error;
  }
}

const FOREIGN_PERMILLE = 300;

function makeChaos(world: World): void {
  const { chaosMs, scheduler, members, nemesis, age, restart, plan, streams } = world;
  for (const member of members) member.address = addressOf(age, member.id, 0);
  for (const [at, member] of members.entries()) {
    restart(member, false);
    member.setCounters(age.firstIncarnations[at]!, age.firstSequences[at]!);
  }
  const stream = streams.stream('swim-stranger');
  const hasForeignMember = stream.permille(FOREIGN_PERMILLE);
  const stopForeignMember = hasForeignMember
    ? startForeignMember({ ...world, knobs: plan.knobs, stream })
    : null;
  nemesis.begin();
  scheduler.runUntil(chaosMs * 1_000);
  stopForeignMember?.();
}

/** Ends the chaos phase. Some stopped members return, and the others stay down. */
function makeCalm(world: World): void {
  const { members, network, nemesis, oracle, restart } = world;
  const stream = world.streams.stream('swim-calm');
  world.say('the chaos is over');
  nemesis.end();
  network.calm();
  oracle.endChaos();
  for (const member of members) {
    if (member.status === 'paused') member.resume();
    if (member.isUp()) continue;
    const drawn = stream.permille(500);
    const returns = drawn || member === members[0] || countUp(members) < 3;
    if (!returns) member.stop();
    else if (member.status === 'stopped') restart(member, false);
    else member.take({ kind: 'join', peers: [] });
  }
}

const countUp = (members: readonly SwimMember[]): number =>
  members.filter((member) => member.isUp()).length;
