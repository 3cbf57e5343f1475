/**
 * Measures false positives and detection time of the failure detector, with a node's settings.
 *
 * 1. The only faults are a given loss rate and, optionally, one slow member. No member crashes in
 *    the measured periods, so every death is false. It counts once per observer.
 * 2. Crashes and restarts follow, one at a time. Each measures the periods until the first and the
 *    last observer declare the death.
 * 3. Lifeguard can be turned off: there is then no health score, and every suspicion has the
 *    minimum timeout. The buddy system stays on, because it applies to every datagram.
 */
import { NOBODY, type NodeId, nodeId } from '../../src/base/units.ts';
import { SWIM_DEFAULTS, type SwimOut } from '../../src/core/swim/state.ts';
import { FaultLedger } from '../world/faults.ts';
import { Scheduler } from '../world/scheduler.ts';
import { Streams } from '../world/streams.ts';
import { addressOf, NEW_CLUSTER } from './age.ts';
import { disagreeingMembers } from './agreement.ts';
import { SwimMember } from './member.ts';
import { idsUpTo } from './nemesis.ts';
import { SwimNetwork } from './network.ts';
import { calmPlan, type SwimKnobs, type SwimPlan } from './plan.ts';
import { startSlowReads } from './slowness.ts';
import { SWIM_CLUSTER } from './world.ts';

export interface MeasurementOptions {
  readonly seed: string;
  readonly members: number;
  readonly periods: number;
  readonly lossPermille: number;
  readonly hasLifeguard: boolean;
  /** Whether member 1 reads datagrams 0.1 to 30 s late. */
  readonly isOneSlow: boolean;
  /** How many crashes are measured. */
  readonly crashes: number;
}

export interface Measurement {
  suspicions: number;
  /** How often any observer declared a healthy member dead. */
  falseDeathsByAll: number;
  /** The same, counting only healthy observers. */
  falseDeathsByHealthy: number;
  /** For each crash: the periods until the first and the last observer detected it. */
  readonly detections: { readonly first: number; readonly last: number }[];
}

const SLOW = nodeId(1);
const WARM_UP_PERIODS = 10;
const DETECTION_PERIODS_MAX = 2_000;

const LIFEGUARD_OFF = { suspicionStretch: 1, confirmationsMax: 1, healthMax: 0 };

interface SweepWorld {
  readonly plan: SwimPlan;
  readonly scheduler: Scheduler;
  readonly streams: Streams;
  readonly members: readonly SwimMember[];
}

export function measureDetector(options: MeasurementOptions): Measurement {
  const measurement: Measurement = {
    suspicions: 0,
    falseDeathsByAll: 0,
    falseDeathsByHealthy: 0,
    detections: [],
  };
  let slow: NodeId = NOBODY;
  let isMeasured = false;
  const world = newSweepWorld(options, (observer, out) => {
    if (!isMeasured) return;
    for (const { id, state } of out.changes) {
      if (id === slow) continue;
      if (state === 'suspect') measurement.suspicions++;
      if (state !== 'dead') continue;
      measurement.falseDeathsByAll++;
      if (observer.id !== slow) measurement.falseDeathsByHealthy++;
    }
  });
  runPeriods(world, WARM_UP_PERIODS);
  isMeasured = true;
  if (options.isOneSlow) slow = SLOW;
  const end = options.isOneSlow ? makeSlow(world) : null;
  runPeriods(world, options.periods);
  end?.();
  isMeasured = false;
  for (let nth = 0; nth < options.crashes; nth++) measurement.detections.push(crashOne(world));
  return measurement;
}

function knobsOf({ members, hasLifeguard }: MeasurementOptions): SwimKnobs {
  const knobs = { ...SWIM_DEFAULTS, membersMax: members + 1 };
  return hasLifeguard ? knobs : { ...knobs, ...LIFEGUARD_OFF };
}

function newSweepWorld(
  options: MeasurementOptions,
  count: (observer: SwimMember, out: SwimOut) => void,
): SweepWorld {
  const streams = new Streams(options.seed);
  const plan = calmPlan(options.members, knobsOf(options));
  const scheduler = new Scheduler();
  const faults = new FaultLedger(() => scheduler.nowUs());
  const members: SwimMember[] = [];
  const stream = streams.stream('swim-network');
  const network = new SwimNetwork({ plan, scheduler, stream, faults, members });
  network.calm();
  network.lose(options.lossPermille);
  for (const id of idsUpTo(options.members)) {
    const member = new SwimMember({
      id,
      uptimeMs: 0,
      clusterId: SWIM_CLUSTER,
      knobs: plan.knobs,
      worldSize: plan.members,
      scheduler,
      stream: streams.stream(`swim-member-${id}`),
      observe: (observer, _event, out) => {
        count(observer, out);
        for (const datagram of out.datagrams) network.send(observer, datagram);
      },
    });
    member.address = addressOf(NEW_CLUSTER, id, 0);
    members.push(member);
  }
  const world = { plan, scheduler, streams, members };
  for (const member of members) start(world, member);
  return world;
}

function start({ members }: SweepWorld, member: SwimMember): void {
  member.start(members.map(({ id, address }) => ({ id, address })));
}

function makeSlow({ members, scheduler, streams }: SweepWorld): () => void {
  const member = members.find(({ id }) => id === SLOW)!;
  const lateUs = { min: 100_000, spread: 4_000_000, max: 30_000_000 };
  return startSlowReads({ member, scheduler, stream: streams.stream('swim-slow'), lateUs });
}

function runPeriods({ scheduler, plan }: SweepWorld, periods: number): void {
  scheduler.runUntil(scheduler.nowUs() + periods * plan.knobs.probePeriodMs * 1_000);
}

/** Crashes the last member, waits for detection, restarts it and waits until it is accepted. */
function crashOne(world: SweepWorld): Measurement['detections'][number] {
  const { members } = world;
  const victim = members.at(-1)!;
  victim.stop();
  let first = 0;
  let last = 0;
  for (let late = members.length; late > 0 && last < DETECTION_PERIODS_MAX;) {
    runPeriods(world, 1);
    last++;
    late = disagreeingMembers(members, victim, ['dead', 'forgotten']).length;
    if (first === 0 && late < members.length - 1) first = last;
  }
  start(world, victim);
  const accepted = (): boolean => disagreeingMembers(members, victim, ['alive']).length === 0;
  for (let period = 0; period < DETECTION_PERIODS_MAX && !accepted(); period++) {
    runPeriods(world, 1);
  }
  // Let the health scores recover before the next crash.
  runPeriods(world, 2 * WARM_UP_PERIODS);
  return { first, last };
}
