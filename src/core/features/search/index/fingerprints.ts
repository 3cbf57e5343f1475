/**
 * The hashes by which a PACKED index knows that a write has left a document's attributes as they were.
 * One hash of 64 bits covers the texts, and one all other attributes, so that a new number or tag does
 * not split the texts again. A missing attribute adds nothing unless it has INDEXMISSING. So the
 * hashes also stay the same when FT.ALTER adds an attribute that the document lacks.
 */
import { putU32 } from '../../../../base/bytes.ts';
import { Wyhash } from '../../../../base/hash.ts';
import { WORK } from '../../../budget/budget.ts';
import type { Job } from '../../../budget/job.ts';
import type { Meter } from '../../../budget/meter.ts';
import { orRefusal } from '../../../budget/refusal.ts';
import { latin1, spanOfText } from '../../../commands/arguments.ts';
import { EMPTY, type Span } from '../../../commands/collection.ts';
import { type JsonTree, select } from '../../json/public.ts';
import type { Definition } from '../definitions/definition.ts';
import type { Source } from '../definitions/reader.ts';
import { pathOf } from '../definitions/values.ts';

export const HASH_BYTES = 8;
/** What is added to an attribute's position to tell these cases from a value. */
const MARK = { MISSING: 256, REFUSED: 512, LANGUAGE: 1024 } as const;

const HASH = new Wyhash(0, 0);

class Chain {
  /** The hash so far, that of the next value, and the value's label. */
  readonly #state = new Uint8Array(2 * HASH_BYTES + 4);

  add(label: number, { source, at, bytes }: Span): void {
    const state = this.#state;
    HASH.hash(source, at, at + bytes);
    putU32(state, 8, HASH.high);
    putU32(state, 12, HASH.low);
    putU32(state, 16, label);
    HASH.hash(state, 0, state.length);
    putU32(state, 0, HASH.high);
    putU32(state, 4, HASH.low);
  }

  get text(): string {
    return latin1(this.#state.subarray(0, HASH_BYTES));
  }
}

interface Content {
  readonly source: Source;
  /** Null: the document is a hash. */
  readonly tree: JsonTree | null;
  readonly language: string;
}

/** The hash of the texts, and then that of the other attributes. */
export function* fingerprintOf(
  { attributes }: Definition,
  { source, tree, language }: Content,
  meter: Meter,
): Job<string> {
  const [texts, others] = [new Chain(), new Chain()];
  texts.add(MARK.LANGUAGE, spanOfText(language));
  for (const attribute of attributes) {
    const { position, flags, type, identifier } = attribute;
    if (flags.has('NOINDEX')) continue;
    const chain = type === 'TEXT' ? texts : others;
    const field = tree === null ? source.field(identifier) : null;
    const nodes = tree === null ? [] : yield* orRefusal(select(tree, pathOf(attribute).steps));
    if (typeof nodes === 'string') chain.add(MARK.REFUSED + position, EMPTY);
    const count = typeof nodes === 'string' ? 0 : nodes.length + Number(field !== null);
    if (count === 0 && flags.has('INDEXMISSING')) others.add(MARK.MISSING + position, EMPTY);
    for (let n = 0; n < count; n++) {
      const value = field ?? tree!.text(nodes[n] as number);
      chain.add(position, value);
      meter.spend(WORK.CELL + value.bytes);
      if (meter.isDue) yield;
    }
  }
  return texts.text + others.text;
}
