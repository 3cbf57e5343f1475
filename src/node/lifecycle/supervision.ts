/**
 * The restart policy for helpers. Their states are in charts/supervision.ts.
 *
 * 1. Only failures within the last window count. Each doubles the backoff, up to a limit. After one
 *    more than the policy allows, the helper stays down. So a brief success resets nothing, and an
 *    old failure costs nothing.
 * 2. A backoff is random, between half of its span and all of it, so that nodes do not retry in
 *    step.
 * 3. There is no clock here. The caller passes `now`, and `dueAt` gives the next attempt.
 */
import { assert } from '../../base/assert.ts';
import { type Millis, millis, NEVER } from '../../base/units.ts';
import {
  type HelperLifecycle,
  type HelperState,
  hasHelperEnded,
  newHelperLifecycle,
} from '../charts/supervision.ts';

export interface RestartPolicy {
  /** How many failures within a window lead to a restart. 0: the first failure is final. */
  readonly failuresMax: number;
  readonly windowMs: number;
  readonly pauseMsMin: number;
  readonly pauseMsMax: number;
}

/** For helpers that can be reopened. They go down after four minutes of constant failure. */
export const RESTARTS: RestartPolicy = {
  failuresMax: 30,
  windowMs: 300_000,
  pauseMsMin: 100,
  pauseMsMax: 10_000,
};

/** For the disk: after a failed sync, nothing is retried. */
export const NO_RESTART: RestartPolicy = { ...RESTARTS, failuresMax: 0 };

export interface Supervised {
  readonly lifecycle: HelperLifecycle;
  readonly policy: RestartPolicy;
  /** Failure times within the window before the last failure, oldest first. */
  failures: Millis[];
  /** When the next attempt is due; NEVER unless it backs off. */
  dueAt: Millis;
  /** The number of successful restarts. */
  restarts: number;
}

export function newSupervised(policy: RestartPolicy): Supervised {
  return { lifecycle: newHelperLifecycle(), policy, failures: [], dueAt: NEVER, restarts: 0 };
}

export function helperOpened(helper: Supervised): void {
  if (helper.lifecycle.state === 'restarting') helper.restarts++;
  helper.lifecycle.send('opened');
}

/** `random`: any whole number. Returns the new state, 'backing-off' or 'down'. */
export function helperFailed(helper: Supervised, now: Millis, random: number): HelperState {
  const { lifecycle, policy } = helper;
  const since = now - policy.windowMs;
  helper.failures = [...helper.failures.filter((at) => at > since), now];
  const count = helper.failures.length;
  if (count > policy.failuresMax || lifecycle.state === 'starting')
    return lifecycle.send('give-up');
  helper.dueAt = millis(now + pauseMs(policy, count, random));
  return lifecycle.send('failed');
}

/** Returns true if a restart is due. The caller must then attempt it. */
export function beginRestart(helper: Supervised, now: Millis): boolean {
  if (helper.lifecycle.state !== 'backing-off' || now < helper.dueAt) return false;
  helper.dueAt = NEVER;
  helper.lifecycle.send('due');
  return true;
}

export function stopHelper(helper: Supervised): void {
  if (hasHelperEnded(helper.lifecycle.state)) return;
  helper.dueAt = NEVER;
  helper.lifecycle.send('stop');
}

function pauseMs({ pauseMsMin, pauseMsMax }: RestartPolicy, failures: number, random: number) {
  assert(failures > 0, 'internal', 'a pause without a failure');
  let span = pauseMsMin;
  for (let n = 1; n < failures && span < pauseMsMax; n++) span *= 2;
  const half = Math.floor(Math.min(span, pauseMsMax) / 2);
  return half + (random % (half + 1));
}
