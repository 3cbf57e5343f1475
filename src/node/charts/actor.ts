/**
 * Runs a state chart under stricter rules than XState's.
 *
 * 1. An event without a transition in the current state is a bug and fails an assertion. XState
 *    would ignore it.
 * 2. `send` throws a transition's error at once. XState would stop the actor and throw later from a
 *    timer, without context.
 * 3. A chart must not use timers. The node keeps deadlines as numbers, in the simulator and in
 *    production, and sends events for them.
 * 4. A chart has one region. It is in one innermost state at a time, and `state` is its path.
 *
 * An event costs microseconds and allocations, so use charts only for rare events.
 */
import { type Actor, type AnyStateMachine, createActor } from 'xstate';
import { assert, InvariantViolation } from '../../base/assert.ts';

const NO_CLOCK = {
  setTimeout(): never {
    throw new InvariantViolation('internal', 'a chart asked for a timer');
  },
  clearTimeout(): void {},
};

export class ChartActor<State extends string, EventName extends string> {
  readonly #actor: Actor<AnyStateMachine>;
  #isSending = false;
  /** The path of the innermost state: `serving.closing`. */
  state: State;

  constructor(chart: AnyStateMachine) {
    this.#actor = createActor(chart, { clock: NO_CLOCK });
    // With an error listener, XState does not throw from a timer. `send` finds the error itself.
    this.#actor.subscribe({ error: () => {} });
    this.#actor.start();
    this.state = this.#settle();
  }

  send(event: EventName): State {
    assert(!this.#isSending, 'internal', 'a chart got an event from within a transition');
    const snapshot = this.#actor.getSnapshot();
    assert(snapshot.status === 'active', 'internal', 'an event for a chart that has ended');
    const isLegal = snapshot.can({ type: event });
    assert(isLegal, 'internal', `illegal in state ${this.state}: ${event}`);
    this.#isSending = true;
    this.#actor.send({ type: event });
    this.#isSending = false;
    this.state = this.#settle();
    return this.state;
  }

  /** Returns the state that the chart reached, or throws the error of the transition. */
  #settle(): State {
    const { status, error, value } = this.#actor.getSnapshot();
    if (status === 'error') throw error;
    return pathOf(value) as State;
  }
}

type StateValue = string | { readonly [parent: string]: StateValue | undefined };

function pathOf(value: StateValue): string {
  if (typeof value === 'string') return value;
  const regions = Object.entries(value);
  assert(regions.length === 1, 'internal', 'a chart of more than one region');
  const [parent, child] = regions[0]!;
  return `${parent}.${pathOf(child!)}`;
}
