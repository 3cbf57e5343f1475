/** The names under which routes and logs report a node's phase. */
import type { Phase } from '../../node/charts/lifecycle.ts';

export interface PhaseNames {
  /** Programs match this value, so it never changes. */
  readonly phase: string;
  /** The name that the docs use. It differs from `phase` only during a repair. */
  readonly phaseName: string;
}

export const REPAIR_NAMES: PhaseNames = { phase: 'mending', phaseName: 'repairing' };

export function phaseNames(phase: Phase): PhaseNames {
  return phase === 'repairing' ? REPAIR_NAMES : { phase, phaseName: phase };
}
