/**
 * Checks a history key by key. This is sufficient because linearizability is local.
 *
 * 1. Every key gets a small budget first. Undecided keys then get the full budget. A hard key must
 *    not hide a key that is clearly wrong.
 * 2. `unknown` means that the budget ran out. It says nothing about the history.
 * 3. The checker reads no clock. The caller's `expired` can read one, or count calls.
 */
import { explain, explainOrphan } from './explain.ts';
import type { Model, Operation } from './model.ts';
import { planKey } from './plan.ts';
import { type Limits, Search } from './search.ts';
import { Supply } from './supply.ts';

export type { Limits } from './search.ts';

export interface Verdict {
  readonly verdict: 'linearizable' | 'not-linearizable' | 'unknown';
  /** The key that decided it; null if all keys are linearizable. */
  readonly key: string | null;
  /** Explains how far a linearization gets and which operation fails. Empty on success. */
  readonly detail: string;
  /** Configurations visited, over all keys. */
  readonly steps: number;
  /** On failure, when the operation that cannot be placed has returned. */
  readonly stuckAt?: number;
}

export const DEFAULT_LIMITS: Limits = {
  stepsMax: 5_000_000,
  configurationsMax: 2_000_000,
  expired: () => false,
};

const QUICK_STEPS = 20_000;

export function checkLinearizable<Call>(
  history: readonly Operation<Call>[],
  model: Model<Call>,
  limits: Limits,
): Verdict {
  const byKey = splitByKey(history);
  const quick: Limits = { ...limits, stepsMax: Math.min(QUICK_STEPS, limits.stepsMax) };
  let keys = [...byKey.keys()];
  let steps = 0;
  let detail = '';
  for (const budget of quick.stepsMax < limits.stepsMax ? [quick, limits] : [limits]) {
    const undecided: string[] = [];
    for (const key of keys) {
      const checked = checkKey(byKey.get(key)!, model, budget);
      steps += checked.steps;
      if (checked.verdict === 'not-linearizable') return { ...checked, key, steps };
      if (checked.verdict === 'linearizable') continue;
      if (undecided.length === 0) detail = checked.detail;
      undecided.push(key);
    }
    keys = undecided;
  }
  const key = keys[0];
  if (key === undefined) return { verdict: 'linearizable', key: null, detail: '', steps };
  return { verdict: 'unknown', key, detail, steps };
}

export function splitByKey<Call>(
  history: readonly Operation<Call>[],
): Map<string, Operation<Call>[]> {
  const byKey = new Map<string, Operation<Call>[]>();
  for (const operation of history) {
    const operations = byKey.get(operation.key);
    if (operations === undefined) byKey.set(operation.key, [operation]);
    else operations.push(operation);
  }
  return byKey;
}

/**
 * Checks the operations of one key.
 *
 * To explain a failure, the search runs again up to the farthest front it reached. It is
 * deterministic, so it finds the same path, and no run has to store paths.
 */
export function checkKey<Call>(
  history: readonly Operation<Call>[],
  model: Model<Call>,
  limits: Limits,
): Omit<Verdict, 'key'> {
  const plan = planKey(history, model);
  const supply = new Supply(plan);
  const orphan = supply.orphan();
  if (orphan >= 0) {
    const [detail, stuckAt] = [
      explainOrphan(plan, orphan, model),
      plan.table.operations[orphan]!.returnAt,
    ];
    return { verdict: 'not-linearizable', detail, steps: 0, stuckAt };
  }
  const search = new Search(plan, supply);
  const { frontCount } = plan.table;
  const ending = search.run(frontCount, limits);
  const { steps, farthest } = search;
  if (ending === 'reached') return { verdict: 'linearizable', detail: '', steps };
  if (ending === 'gave-up') {
    const detail = `undecided after ${steps} configurations; ${farthest} of ${frontCount} placed`;
    return { verdict: 'unknown', detail, steps };
  }
  const path = new Search(plan, supply);
  path.run(farthest, { ...limits, expired: () => false });
  const detail = explain({ plan, farthest, moves: path.moves, model });
  return {
    verdict: 'not-linearizable',
    detail,
    steps,
    stuckAt: plan.table.operations[farthest]!.returnAt,
  };
}
