/**
 * Finds the calls that can derive a value from another one, and their source values.
 *
 * Results are cached per value. Appends are indexed by the suffix that they produce, so a thousand
 * appends to one key do not cost a million comparisons.
 */
import type { Model } from './model.ts';
import type { Transitions } from './transitions.ts';

/** A call that produces a value, and the values it can produce it from. */
export interface Derivation {
  readonly call: number;
  readonly sources: readonly number[];
}

const NOTHING: readonly Derivation[] = [];
/** The number of suffix characters in the index. */
const TAIL = 4;

export class Derivations<Call> {
  readonly #transitions: Transitions<Call>;
  readonly #model: Model<Call>;
  readonly #anyEnding: number[] = [];
  readonly #byTail = new Map<string, number[]>();
  readonly #known = new Map<number, readonly Derivation[]>();
  readonly isNone: boolean;

  /** `calls` holds the distinct ids of the calls that derive a value from the current one. */
  constructor(calls: readonly number[], transitions: Transitions<Call>, model: Model<Call>) {
    this.#transitions = transitions;
    this.#model = model;
    this.isNone = calls.length === 0;
    for (const call of calls) this.#listFor(model.ending(transitions.call(call))).push(call);
  }

  #listFor(ending: string): number[] {
    if (ending.length < TAIL) return this.#anyEnding;
    const tail = ending.slice(-TAIL);
    const known = this.#byTail.get(tail);
    if (known !== undefined) return known;
    const list: number[] = [];
    this.#byTail.set(tail, list);
    return list;
  }

  /** The ways to derive the visible value with id `value`. */
  of(value: number): readonly Derivation[] {
    if (this.isNone) return NOTHING;
    const known = this.#known.get(value);
    if (known !== undefined) return known;
    const text = this.#transitions.text(value);
    const found: Derivation[] = [];
    this.#collect(this.#anyEnding, text, found);
    if (text !== null) this.#collect(this.#byTail.get(text.slice(-TAIL)) ?? [], text, found);
    this.#known.set(value, found);
    return found;
  }

  #collect(calls: readonly number[], text: string | null, found: Derivation[]): void {
    for (const call of calls) {
      const sources = this.#model.before(this.#transitions.call(call), text);
      if (sources.length === 0) continue;
      found.push({ call, sources: sources.map((source) => this.#transitions.textId(source)) });
    }
  }
}
