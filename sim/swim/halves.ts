/**
 * Partitions the cluster until neither half sees a member of the other as alive. The halves must
 * then merge again. Members do not probe dead members, but contact one occasionally.
 *
 * 1. If tombstones expire quickly, only the initial address lists can reconnect the halves.
 * 2. Otherwise one member crashes first. Both halves see it as dead, and contacting it is useless.
 */
import { convergencePeriods, loneDetectionPeriods, spreadPeriods } from './plan.ts';
import {
  agree,
  pickRunning,
  returnPeriods,
  runPeriods,
  type ScenarioOptions,
} from './scenario-steps.ts';

/** The scenario waits for tombstones to expire only if it takes at most this long. */
const FORGET_PERIODS_MAX = 200;
/** Larger worlds are too slow for this scenario. */
const MEMBERS_MAX = 12;

export function cutInHalves(options: ScenarioOptions): void {
  const { plan } = options;
  if (plan.members > MEMBERS_MAX) return;
  const forgetPeriods = Math.ceil(plan.knobs.forgetAfterMs / plan.knobs.probePeriodMs);
  if (forgetPeriods > FORGET_PERIODS_MAX) declareHalfDead(options);
  else forgetHalf(options, forgetPeriods);
}

/** Rule 1. */
function forgetHalf(options: ScenarioOptions, forgetPeriods: number): void {
  options.say('two halves are partitioned until they forget each other');
  separate(options, forgetPeriods);
  agree(options, convergencePeriods(options.plan));
}

/** Rule 2. */
function declareHalfDead(options: ScenarioOptions): void {
  const { plan, restart } = options;
  const victim = pickRunning(options);
  options.say(
    `${victim.id} crashes, and two halves are partitioned until each marks the other dead`,
  );
  victim.stop();
  separate(options, 0);
  agree(options, convergencePeriods(plan));
  restart(victim, false);
  agree(options, returnPeriods(plan));
}

/** Partitions until each half sees the other as dead, plus `periods`. */
function separate(options: ScenarioOptions, periods: number): void {
  const { members, network, stream, plan } = options;
  const ids = stream.shuffle(members.map(({ id }) => id));
  const near = ids.slice(0, stream.between(1, ids.length - 1));
  const paths = near.flatMap((from) => ids.slice(near.length).map((to) => [from, to] as const));
  for (const [from, to] of paths) {
    network.cut('cut', from, to);
    network.cut('cut', to, from);
  }
  runPeriods(options, loneDetectionPeriods(plan) + spreadPeriods(plan.members) + periods);
  for (const [from, to] of paths) {
    network.heal('cut', from, to);
    network.heal('cut', to, from);
  }
}
