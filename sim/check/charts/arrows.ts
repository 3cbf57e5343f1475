/** Lists the states and transitions (arrows) of a chart, for its checkers. */
import type { AnyStateMachine, AnyStateNode } from 'xstate';

export interface Arrow {
  /** State paths. The source may be a compound state. */
  readonly source: string;
  readonly event: string;
  readonly target: string;
}

/** Every state of the chart, parents before their children, as written. */
export function statesOf(chart: AnyStateMachine): readonly AnyStateNode[] {
  const below = (state: AnyStateNode): AnyStateNode[] =>
    Object.values(state.states).flatMap((child) => [child, ...below(child)]);
  return below(chart.root);
}

export const pathOfState = (state: AnyStateNode): string => state.path.join('.');

/** Every arrow of the chart, in the order of their states. */
export function arrowsOf(chart: AnyStateMachine): readonly Arrow[] {
  return statesOf(chart).flatMap((state) =>
    [...state.transitions.values()].flat().flatMap(({ eventType, target }) =>
      (target ?? []).map((reached) => ({
        source: pathOfState(state),
        event: eventType,
        target: pathOfState(reached),
      })),
    ),
  );
}
