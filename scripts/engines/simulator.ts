/**
 * The simulator as one engine-independent module. It is the bundle's entry point, which `npm run
 * sim:engines` calls. Its runs are the same as the command line's.
 */

import type { WorldName } from '../../sim/cli/report.ts';
import { NO_OBSERVERS, runOne } from '../../sim/cli/run-one.ts';
import { WHOLE_SCHEDULE } from '../../sim/run/schedule.ts';

export interface EngineOrder {
  readonly seed: string;
  readonly world: WorldName;
}

/** All fields except `wallMs` must be equal on every engine. */
export interface EngineAnswer extends EngineOrder {
  readonly verdict: string;
  readonly checker: string | null;
  readonly digest: string;
  readonly simulatedMs: number;
  readonly events: number;
  readonly operations: number;
  readonly wallMs: number;
}

export function answerOrder({ seed, world }: EngineOrder): EngineAnswer {
  const spec = { world, nodes: null, groups: null, faults: null, schedule: WHOLE_SCHEDULE };
  const { verdict, checker, digest, simulatedMs, events, operations, wallMs } = runOne(
    seed,
    spec,
    NO_OBSERVERS,
  );
  return { seed, world, verdict, checker, digest, simulatedMs, events, operations, wallMs };
}
