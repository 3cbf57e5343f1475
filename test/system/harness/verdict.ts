/** Assertions for scenarios. */

/** The cluster failed a check or timed out. Other errors are bugs in this script. */
export class CheckFailed extends Error {}

/** The scenario cannot run here. The message says why. */
export class Skipped extends Error {}

export function demand(holds: boolean, promise: string): asserts holds {
  if (!holds) throw new CheckFailed(promise);
}
