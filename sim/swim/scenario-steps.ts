/** Steps that the SWIM scenarios share: advance time, pick a member, wait for agreement. */
import { InvariantViolation } from '../../src/base/assert.ts';
import type { Scheduler } from '../world/scheduler.ts';
import type { Stream } from '../world/streams.ts';
import { findDisagreement } from './agreement.ts';
import type { SwimMember } from './member.ts';
import type { SwimNetwork } from './network.ts';
import type { SwimOracle } from './oracle.ts';
import { loneDetectionPeriods, type PlanSize, type SwimPlan, spreadPeriods } from './plan.ts';

export interface ScenarioOptions {
  readonly plan: SwimPlan;
  /** Adds a line to the chronicle, if there is one. */
  readonly say: (what: string) => void;
  readonly scheduler: Scheduler;
  readonly stream: Stream;
  readonly network: SwimNetwork;
  readonly oracle: SwimOracle;
  readonly members: readonly SwimMember[];
  readonly restart: (member: SwimMember, elsewhere: boolean) => void;
  /** Adds a member with a new id, without starting it. */
  readonly addMember: () => SwimMember;
}

/** Runs until all members agree. A disagreement after `periods` is a violation. */
export function agree(options: ScenarioOptions, periods: number): void {
  runWhile(options, periods, () => findDisagreement(options.members) !== null);
  const left = findDisagreement(options.members);
  if (left !== null) {
    throw new InvariantViolation(left.checker, `after ${periods} periods: ${left.text}`);
  }
}

export function runWhile(options: ScenarioOptions, periods: number, isWanted: () => boolean): void {
  for (let period = 0; period < periods && isWanted(); period++) runPeriods(options, 1);
}

/** Runs for periods of virtual time. A member's own periods differ by its clock drift. */
export function runPeriods(options: ScenarioOptions, periods: number): void {
  const { plan, scheduler } = options;
  const slackUs = plan.knobs.probePeriodMs * (1_000 + Math.ceil(plan.driftPpmMax / 500));
  scheduler.runUntil(scheduler.nowUs() + periods * slackUs);
}

export const pickRunning = (options: ScenarioOptions): SwimMember =>
  options.stream.pick(options.members.filter((member) => member.isUp()));

/**
 * The periods that a restarted member needs to rejoin. A full table shows it the incarnation to
 * exceed, and its refutation must spread. It may also have to detect alone that a member on its
 * address list is down.
 */
export const returnPeriods = (plan: PlanSize): number =>
  loneDetectionPeriods(plan) + spreadPeriods(plan.members) + 2 * plan.knobs.syncEveryPeriods;
