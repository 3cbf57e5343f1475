/**
 * The hashes by which a PACKED index knows that a write has left a document's attributes as they were.
 * One hash of 64 bits covers the texts, and one all other attributes, so that a new number or tag does
 * not split the texts again. A missing attribute adds nothing unless it has INDEXMISSING. So the
 * hashes also stay the same when FT.ALTER adds an attribute that the document lacks.
 *
 * A collision would leave the index out of date. So a hash is the start of a chain of SHA-1 digests that
 * begins with the table's secret seed. The table's own hash would not do: in older clusters, some inputs collide under any seed.
 */
import { fromHex, putU32 } from '../../../../base/bytes.ts';
import { copyBytes } from '../../../../base/copy.ts';
import { sha1Hex } from '../../../../base/sha1.ts';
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

const DIGEST_DIGITS = 40;
/** The digest so far, the value's label, and the number of its bytes from this piece on. */
const HEAD_BYTES = DIGEST_DIGITS + 8;
const PIECE_BYTES = 8192;
/** It holds nothing between calls. */
const MESSAGE = new Uint8Array(HEAD_BYTES + PIECE_BYTES);

class Chain {
  #digest: string;
  readonly #meter: Meter;

  constructor(seed: string, meter: Meter) {
    this.#digest = seed.padEnd(DIGEST_DIGITS, '0');
    this.#meter = meter;
  }

  *add(label: number, { source, at, bytes }: Span): Job {
    for (let done = 0; done === 0 || done < bytes; done += PIECE_BYTES) {
      const piece = Math.min(PIECE_BYTES, bytes - done);
      for (let n = 0; n < DIGEST_DIGITS; n++) MESSAGE[n] = this.#digest.charCodeAt(n);
      putU32(MESSAGE, DIGEST_DIGITS, label);
      putU32(MESSAGE, DIGEST_DIGITS + 4, bytes - done);
      copyBytes(MESSAGE, HEAD_BYTES, source, at + done, piece);
      this.#digest = sha1Hex(MESSAGE, 0, HEAD_BYTES + piece);
      this.#meter.spend(WORK.STEP * (HEAD_BYTES + piece));
      if (this.#meter.isDue) yield;
    }
  }

  get text(): string {
    return latin1(fromHex(this.#digest.slice(0, 2 * HASH_BYTES)));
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
  const [texts, others] = [new Chain(source.seed, meter), new Chain(source.seed, meter)];
  yield* texts.add(MARK.LANGUAGE, spanOfText(language));
  for (const attribute of attributes) {
    const { position, flags, type, identifier } = attribute;
    if (flags.has('NOINDEX')) continue;
    const chain = type === 'TEXT' ? texts : others;
    const field = tree === null ? source.field(identifier) : null;
    const nodes = tree === null ? [] : yield* orRefusal(select(tree, pathOf(attribute).steps));
    if (typeof nodes === 'string') yield* chain.add(MARK.REFUSED + position, EMPTY);
    const count = typeof nodes === 'string' ? 0 : nodes.length + Number(field !== null);
    if (count === 0 && flags.has('INDEXMISSING')) yield* others.add(MARK.MISSING + position, EMPTY);
    for (let n = 0; n < count; n++)
      yield* chain.add(position, field ?? tree!.text(nodes[n] as number));
  }
  return texts.text + others.text;
}
