/**
 * Random histories for testing the checker. They are linearizable until `corrupt` changes them.
 *
 * Each operation takes effect on the model at one point inside its interval and returns the model's
 * result. Some outcomes are unknown, and some of those operations never take effect.
 */
import { type Model, type Operation, UNKNOWN } from './model.ts';

/** Returns an integer in [0, bound). */
export type Draw = (bound: number) => number;

/** A small random generator, only for tests and generated histories. */
export function newDraw(seed: number): Draw {
  let state = seed | 0;
  return (bound) => {
    state = (state + 0x9e37_79b9) | 0;
    let mixed = Math.imul(state ^ (state >>> 16), 0x21f0_aaad);
    mixed = Math.imul(mixed ^ (mixed >>> 15), 0x735a_2d97);
    return ((mixed ^ (mixed >>> 15)) >>> 0) % bound;
  };
}

export interface Shape<Call> {
  readonly operations: number;
  /** The approximate number of concurrent operations. */
  readonly width: number;
  /** One in this many outcomes is unknown. 0 means none. */
  readonly unknownOneIn: number;
  readonly call: (draw: Draw) => Call;
}

export function makeHistory<Call>(
  model: Model<Call>,
  shape: Shape<Call>,
  draw: Draw,
): Operation<Call>[] {
  const { operations, width, unknownOneIn } = shape;
  const history: Operation<Call>[] = [];
  let state = model.initial;
  for (let index = 0; index < operations; index++) {
    const point = index * 10;
    const call = shape.call(draw);
    const unknown = unknownOneIn > 0 && draw(unknownOneIn) === 0;
    const outcome = model.apply(state, call);
    if (!unknown || draw(2) === 0) state = outcome.next;
    history.push({
      process: index % (width * 2),
      key: 'k',
      callAt: point - draw(width * 10),
      returnAt: unknown ? UNKNOWN : point + draw(width * 10),
      call,
      result: unknown ? null : outcome.result,
    });
  }
  return history;
}

/** Replaces one operation's result with its result after a few random calls of the history. */
export function corrupt<Call>(
  history: readonly Operation<Call>[],
  model: Model<Call>,
  draw: Draw,
): Operation<Call>[] {
  const answered = history.filter((operation) => operation.returnAt !== UNKNOWN);
  const corrupted = answered[draw(Math.max(1, answered.length))];
  if (corrupted === undefined) return [...history];
  let state = model.initial;
  for (let steps = draw(4); steps > 0; steps--) {
    state = model.apply(state, history[draw(history.length)]!.call).next;
  }
  const { result } = model.apply(state, corrupted.call);
  return history.map((operation) =>
    operation === corrupted ? { ...corrupted, result } : operation,
  );
}
