/**
 * Types of the linearizability checker: histories and sequential models.
 *
 * 1. A history is a list of operations. `callAt` and `returnAt` are positions in real time. An
 *    operation precedes another only if it returns *before* the other's call, so equal positions
 *    are concurrent. Prefer event numbers to milliseconds.
 * 2. `returnAt === UNKNOWN` marks an *unknown operation*: the client never learned its outcome. It
 *    may take effect at any time after its call, or never. Its `result` is ignored.
 * 3. The history omits operations that certainly had no effect. It includes a refusal that reveals
 *    the state, such as a failed compare-and-swap, with the refusal as its result.
 * 4. All attempts of an exactly-once command (same session and sequence) are one operation. It
 *    lasts from the first call to the first response that the client accepted.
 * 5. Keys are independent. An operation on all keys appears once per key, so its atomicity is not
 *    checked.
 */

/** A key's state in canonical form: equal states are equal strings. `null`: the key is absent. */
export type State = string | null;

export const UNKNOWN = Number.POSITIVE_INFINITY;

export interface Operation<Call> {
  /** The caller. Used only in explanations; the positions define the order. */
  readonly process: number | string;
  readonly key: string;
  readonly callAt: number;
  readonly returnAt: number;
  readonly call: Call;
  /** In the form that the model's `apply` returns. */
  readonly result: string | null;
}

export interface Outcome {
  readonly next: State;
  readonly result: string | null;
}

/**
 * What the search may assume about an operation in order to prune. A weaker claim is always safe.
 * The weakest is an `update` that needs, makes and distinguishes `any`.
 */
export interface Effect {
  /**
   * An `observation` never changes the state when its result is valid. A `write` has the same next
   * state and result in every state. Any other operation is an `update`.
   */
  readonly kind: 'observation' | 'write' | 'update';
  /** The visible value it requires. With another value it is invalid or changes nothing. */
  readonly needs: Need;
  /** The visible value after it, if it changes the state. For `any`, see `before`. */
  readonly makes: Need;
  /** The visible values, besides `needs`, that it distinguishes from an anonymous value. */
  readonly distinguishes: readonly (string | null)[] | 'any';
}

/** One visible value, or any. A visible value is what a read returns; `null` means absent. */
export type Need = { readonly value: string | null } | 'any';

/** A sequential specification. All its functions are pure and total. */
export interface Model<Call> {
  readonly initial: State;
  /** The next state and the result of `call` in `state`. */
  apply(state: State, call: Call): Outcome;
  /** `result === undefined`: the outcome is unknown. */
  effect(call: Call, result: string | null | undefined): Effect;
  /** What a read returns in `state`. */
  visible(state: State): string | null;
  /**
   * `state` with a value that occurs in no history. An operation treats both states alike, unless
   * it distinguishes the old value or derives a needed value from it.
   */
  anonymous(state: State): State;
  /**
   * For a call that makes `any`: the visible values that it turns into `value`, except `value`
   * itself. Empty if the call does not change the visible value.
   */
  before(call: Call, value: string | null): readonly (string | null)[];
  /** For a call that makes `any`: the common suffix of all values that it can derive. */
  ending(call: Call): string;
  /** A visible value as a number. `NaN` if a double cannot represent it exactly. */
  number(value: string | null): number;
  /**
   * The amount (0 or more) that `call` adds to a number, if that is its only possible effect on an
   * existing key. Null for every other call.
   */
  adds(call: Call): number | null;
  /** One line, injective: calls with equal text are the same call. */
  describe(call: Call): string;
  /** Formats a result or a visible value for display. */
  show(text: string | null): string;
}
