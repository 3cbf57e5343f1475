/**
 * The regular expressions of `=~`. They never backtrack: the matcher keeps the set of states that the
 * text so far can reach (Thompson, "Regular expression search algorithm", 1968). So the work is at
 * most the length of the text times the size of the pattern.
 */
import { LOOP_BLOCK_BYTES } from '../../../base/copy.ts';
import { codePointAt, decodeUtf8, sequenceSize } from '../../../base/text.ts';
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import type { Meter } from '../../budget/meter.ts';
import { refuse } from '../../budget/refusal.ts';
import type { Span } from '../../commands/collection.ts';
import { PATTERN_STATES_MAX } from './limits.ts';
import { type Anchor, isIn, parsePattern, type Ranges, type Term, WORD } from './pattern-syntax.ts';

type State =
  | { readonly kind: 'set'; readonly ranges: Ranges; readonly next: number }
  | { readonly kind: 'anchor'; readonly anchor: Anchor; readonly next: number }
  | { readonly kind: 'fork'; readonly targets: number[] }
  | { readonly kind: 'match' };

/** Stands for the character before the start of the text, and for that after its end. */
const EDGE = -1;
const MATCH = 0;
const STATE_WORK = 8 * WORK.STEP;

export class Pattern {
  readonly #states: State[] = [{ kind: 'match' }];
  readonly #start: number;
  readonly #meter: Meter;
  /** By state: the last round in which it was reached. Each place in a text is a round. */
  readonly #reachedIn: Int32Array;
  #round = 0;
  /** Terms count towards the limit too, because an empty one has no state. */
  #size = 0;

  /** An invalid pattern is refused. Its work counts too, because a transaction can repeat it. */
  constructor({ source, at, bytes }: Span, meter: Meter) {
    this.#meter = meter;
    try {
      this.#start = this.#compile(parsePattern(decodeUtf8(source, at, at + bytes)), MATCH);
    } finally {
      meter.spend(WORK.KEY + 2 * WORK.CELL * (bytes + this.#size));
    }
    this.#reachedIn = new Int32Array(this.#states.length);
  }

  /** Whether any part of the text matches. The text is valid UTF-8. */
  *occursIn({ source, at: from, bytes }: Span): Job<boolean> {
    const end = from + bytes;
    const pending: number[] = [];
    let before = EDGE;
    let work = 0;
    for (let at = from; ;) {
      const size = at < end ? sequenceSize(source, at, end) : 0;
      const point = at < end ? codePointAt(source, at, size) : EDGE;
      work += this.#advance(pending, before, point);
      const isFound = this.#reachedIn[MATCH] === this.#round;
      if (isFound || at === end || work >= LOOP_BLOCK_BYTES) {
        this.#meter.spend(work);
        work = 0;
        if (isFound || at === end) return isFound;
        if (this.#meter.isDue) yield;
      }
      before = point;
      at += size;
    }
  }

  /** Replaces the states before the character `point` by those after it. Returns the work. */
  #advance(states: number[], before: number, point: number): number {
    const round = ++this.#round;
    const open = states.splice(0);
    let work = 2 * STATE_WORK;
    open.push(this.#start);
    while (open.length > 0) {
      const id = open.pop()!;
      work += STATE_WORK;
      if (this.#reachedIn[id] === round) continue;
      this.#reachedIn[id] = round;
      const state = this.#states[id]!;
      if (state.kind === 'fork') for (const target of state.targets) open.push(target);
      else if (state.kind === 'anchor') {
        if (holds(state.anchor, before, point)) open.push(state.next);
      } else if (state.kind === 'set') {
        work += state.ranges.length;
        if (isIn(state.ranges, point)) states.push(state.next);
      }
    }
    return work;
  }

  #add(state: State): number {
    return this.#states.push(state) - 1;
  }

  /** Returns the first state of `term`. After the term, matching goes on in the state `next`. */
  #compile(term: Term, next: number): number {
    if (++this.#size > PATTERN_STATES_MAX) {
      refuse(`ERR the regular expression has more than ${PATTERN_STATES_MAX} parts`);
    }
    switch (term.kind) {
      case 'set':
      case 'anchor':
        return this.#add({ ...term, next });
      case 'sequence':
        return term.terms.reduceRight((after, part) => this.#compile(part, after), next);
      case 'choice': {
        const targets = term.terms.map((part) => this.#compile(part, next));
        return this.#add({ kind: 'fork', targets });
      }
      case 'repeat':
        return this.#compileRepeat(term, next);
    }
  }

  #compileRepeat({ term, least, most }: Extract<Term, { kind: 'repeat' }>, next: number): number {
    let first = next;
    if (most === null) {
      const targets = [next];
      first = this.#add({ kind: 'fork', targets });
      targets.push(this.#compile(term, first));
    }
    for (let count = least; count < (most ?? 0); count++) {
      first = this.#add({ kind: 'fork', targets: [next, this.#compile(term, first)] });
    }
    for (let count = 0; count < least; count++) first = this.#compile(term, first);
    return first;
  }
}

function holds(anchor: Anchor, before: number, after: number): boolean {
  if (anchor === 'start') return before === EDGE;
  if (anchor === 'end') return after === EDGE;
  return (isIn(WORD, before) !== isIn(WORD, after)) === (anchor === 'boundary');
}
