/** The verbs of the procedures: ask, read, change and refuse. */
import { assert } from '../../base/assert.ts';
import type {
  Answers,
  Outcome,
  Procedure,
  Reason,
  Refusal,
  Request,
  Side,
  SwitchState,
} from './state.ts';
import type { GroupStatus, Statuses } from './status.ts';

/** Ends a procedure early. It never leaves the machine: step.ts makes it the outcome. */
export class Stop {
  readonly outcome: Outcome;

  constructor(outcome: Outcome) {
    this.outcome = outcome;
  }
}

export function refuse(refusal: Refusal): never {
  throw new Stop({ kind: 'refused', refusal });
}

export function demand(condition: boolean, reason: Reason): void {
  if (!condition) refuse({ reason });
}

/** Returns the Stop that would have ended the run. A failed assertion still ends the run. */
export function* caught<Value>(procedure: Procedure<Value>): Procedure<Value | Stop> {
  try {
    return yield* procedure;
  } catch (error) {
    if (error instanceof Stop) return error;
    throw error;
  }
}

export function* askAll<Asked extends Request>(
  requests: readonly Asked[],
): Procedure<Answers[Asked['kind']][]> {
  const results = requests.length === 0 ? [] : yield { requests };
  return results.map((result) => {
    if (result.kind === 'failure') throw new Stop({ kind: 'failed', cause: result.cause });
    return result.answer as Answers[Asked['kind']];
  });
}

export function* ask<Asked extends Request>(request: Asked): Procedure<Answers[Asked['kind']]> {
  return (yield* askAll([request]))[0]!;
}

export function* read({ config }: SwitchState, side: Side): Procedure<Statuses> {
  const length = config.groups[side];
  assert(length > 0, 'internal', 'the order needs a side that has no groups');
  const statuses = yield* askAll(
    Array.from({ length }, (_, group) => ({ kind: 'status' as const, side, group })),
  );
  const isInOrder = statuses.every(({ group }, at) => group === at);
  assert(isInOrder, 'internal', 'a status is of another group');
  return statuses;
}

type Verb =
  'BEGIN' | 'TAKEOVER' | 'MOVEIN' | 'END' | 'PROMOTE' | 'SEAL' | 'CLAIM' | 'UNSEAL' | 'REJOIN';

/** Sends `FOLLOW VERB GROUP …` to these groups at once. Returns whether all have accepted it. */
export function* change(
  side: Side,
  groups: Statuses,
  verb: Verb,
  wordsOf: (status: GroupStatus) => readonly (string | number)[],
): Procedure<boolean> {
  const answers = yield* askAll(
    groups.map((status) => ({
      kind: 'change' as const,
      side,
      words: ['FOLLOW', verb, status.group, ...wordsOf(status)].map(String),
      // SEAL and BEGIN have no condition, so a repeat could bring back a name that another run has read.
      isRepeatable: verb !== 'SEAL' && verb !== 'BEGIN',
    })),
  );
  return !answers.includes(false);
}

/** No two attempts get the same name. */
export function newAttempt(state: SwitchState, owner: string): string {
  assert(!owner.includes('_'), 'internal', "an owner's name has an underscore");
  return `${owner}_${state.config.nonce}${state.attempts++}`;
}
