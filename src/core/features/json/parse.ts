/** Turns the JSON that a client or a file gives into compact text (text.ts). */

import type { Job } from '../../budget/job.ts';
import type { Meter } from '../../budget/meter.ts';
import { orRefusal } from '../../budget/refusal.ts';
import { copyOf, type Span } from '../../commands/collection.ts';
import { Compactor } from './compactor.ts';
import { bytesMaxOf } from './limits.ts';
import { Members } from './members.ts';
import { CLOSE_ARRAY, CLOSE_OBJECT, COLON, COMMA, TextBuffer } from './text.ts';
import { type JsonTree, NO_NODE, type Node, ROOT, treeOf } from './tree.ts';

/** A compact text, and at most how many arrays and objects enclose each other in it. */
export interface Parsed {
  readonly text: Span;
  readonly depth: number;
}

/** An input of up to this size is read without a pause. */
export const SHORT_INPUT_BYTES = 16 * 1024;

/** It holds nothing between calls that affects a result. */
const SHARED = new Compactor();

/**
 * Reads a short input, and allocates no buffer. The text is valid until the next call of a function in
 * this file. Null: it may repeat a name, so it needs `parse`. Invalid JSON is refused.
 */
export function parseShort(input: Span, meter: Pick<Meter, 'spend'>): Span | null {
  SHARED.begin(input);
  try {
    do meter.spend(SHARED.readBlock());
    while (!SHARED.isDone);
  } finally {
    SHARED.release();
  }
  return SHARED.mayRepeatNames ? null : { source: SHARED.output, at: 0, bytes: SHARED.used };
}

/** Invalid JSON is refused. */
export function* parse(input: Span, meter: Meter): Job<Parsed> {
  if (input.bytes <= SHORT_INPUT_BYTES) {
    const short = parseShort(input, meter);
    const text = copyOf({ source: SHARED.output, at: 0, bytes: SHARED.used });
    const depth = SHARED.deepest;
    return { text: short === null ? yield* withoutRepeats(text, meter) : text, depth };
  }
  const compactor = new Compactor();
  compactor.bytesMax = bytesMaxOf(meter);
  compactor.begin(input);
  while (!compactor.isDone) {
    meter.spend(compactor.readBlock());
    if (meter.isDue) yield;
  }
  const text = { source: compactor.output, at: 0, bytes: compactor.used };
  const depth = compactor.deepest;
  return { text: compactor.mayRepeatNames ? yield* withoutRepeats(text, meter) : text, depth };
}

/** Returns the compact text of any input, or the error reply that says why it is no valid document. */
export function* compactText(input: Span, meter: Meter): Job<Span | string> {
  const parsed = yield* orRefusal(parse(input, meter));
  return typeof parsed === 'string' ? parsed : parsed.text;
}

/** As in Redis, a repeated name keeps its first place and gets its last value. */
function* withoutRepeats(text: Span, meter: Meter): Job<Span> {
  const output = new TextBuffer(text.bytes, meter);
  yield* writeOnce(yield* treeOf(text, meter), ROOT, output);
  meter.spend(output.used);
  return output.span;
}

function* writeOnce(tree: JsonTree, parent: Node, output: TextBuffer): Job {
  if (tree.first(parent) === NO_NODE) return output.add(tree.text(parent));
  const members = tree.isObject(parent) ? yield* Members.of(tree, parent) : null;
  output.byte(tree.source[tree.start(parent)]!);
  for (let child = tree.first(parent); child !== NO_NODE; child = tree.next(parent, child)) {
    if (tree.meter.isDue) yield;
    const value = members === null ? child : members.take(tree.text(tree.name(child)));
    if (value === NO_NODE) continue;
    if (members !== null) {
      output.add(tree.text(tree.name(child)));
      output.byte(COLON);
    }
    if (tree.first(value) === NO_NODE) output.add(tree.text(value));
    else yield* writeOnce(tree, value, output);
    output.byte(COMMA);
  }
  output.close(members === null ? CLOSE_ARRAY : CLOSE_OBJECT);
}
