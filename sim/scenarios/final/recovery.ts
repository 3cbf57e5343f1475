/** How long a healed cluster may take to recover from one fault. */

import type { NodeId } from '../../../src/base/units.ts';
import type { Limit, Scenario } from '../scenario.ts';

/** A node that distrusts its clock waits for ten. Some election rounds may follow. */
const ELECTION_TIMEOUTS_MAX = 30;
/** When log time resumes after a minute's pause, hundreds of keys may expire one by one. */
export const EXPIRY_MS_MAX = 20_000;
/** Enough to send each node a snapshot in the smallest chunks, one node after another. */
export const SNAPSHOTS_SENT = { ms: 120_000, stepUs: 20_000 };
/** A hash check and a snapshot, on top of the elections. */
export const REPAIR_MS_MAX = 10_000;
export const ACTION_INTERVAL_MS = 200;

export function electionLimit(scenario: Scenario, extraMs = 0): Required<Limit> {
  return { ms: scenario.timeouts(ELECTION_TIMEOUTS_MAX) + extraMs, stepUs: 20_000 };
}

export function awaitRecovery(scenario: Scenario): void {
  if (scenario.wait(() => scenario.hasConverged(), electionLimit(scenario, EXPIRY_MS_MAX))) return;
  const message = 'a healed cluster does not converge';
  const transfers = scenario.replicas().flatMap(({ files }) => files.transfers);
  scenario.check(
    transfers.some(({ file }) => file !== null),
    message,
  );
  scenario.converge(electionLimit(scenario, SNAPSHOTS_SENT.ms), message);
}

/** Waits for a repair that happens only under load, and repeats `act` meanwhile. */
export function awaitRepair(
  scenario: Scenario,
  isDone: () => boolean,
  act: () => void,
  message: string,
): void {
  const { ms, stepUs } = electionLimit(scenario, REPAIR_MS_MAX);
  for (let passedMs = 0; !isDone(); passedMs += ACTION_INTERVAL_MS) {
    scenario.check(passedMs < ms, message);
    act();
    scenario.wait(isDone, { ms: ACTION_INTERVAL_MS, stepUs });
  }
}

/** Waits until a node that was asked to shut down has restarted. */
export function awaitRestart(scenario: Scenario, node: NodeId, limit: Limit): void {
  const isBack = (): boolean => scenario.cluster.node(node)?.state.stopping === null;
  scenario.until(isBack, limit, `node ${node} does not stop when asked to`);
}
