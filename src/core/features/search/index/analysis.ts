/**
 * Turns a key into the terms under which an index lists it. The result depends only on the definition,
 * the key's content and the feature level. Stored indexes depend on these rules, so they never change.
 *
 * 1. A value of the wrong type keeps the key out of the index.
 * 2. Below feature level 9, so does a document beyond the limits of collector.ts.
 * 3. From level 9, such a document is *partial*. In the order of the schema, each attribute with which it
 *    would exceed a limit is left out, and has a LEFT_OUT term instead.
 */
import { WORK } from '../../../budget/budget.ts';
import type { Job } from '../../../budget/job.ts';
import type { Meter } from '../../../budget/meter.ts';
import { SINCE } from '../../../capabilities.ts';
import { type Attribute, type Definition, FORMAT } from '../definitions/definition.ts';
import type { Source } from '../definitions/reader.ts';
import { isWrongType, languageOf, treeIn, valuesOf } from '../definitions/values.ts';
import { FINGERPRINT_BYTES, leftOutTerm } from './cells.ts';
import { type Analysis, Collector, DOCUMENT_MAX, NONE_LEFT_OUT } from './collector.ts';
import { fingerprintOf, HASH_BYTES } from './fingerprints.ts';

/** The work of looking for an attribute's value. */
const ATTRIBUTE_WORK = WORK.KEY;
const TOO_MUCH_WORK =
  'Reading the attributes of the document takes too much work. Index fewer or simpler paths, or less text';
const NO_ANALYSIS = {
  terms: new Map(),
  vectors: [],
  length: 0,
  frequencyMax: 0,
  vectorBytes: 0,
  leftOut: NONE_LEFT_OUT,
  failure: null,
};
/** After so much work on a partial document, the attributes that have not fitted yet are all left out. */
const PARTIAL_WORK_MAX = 4 * DOCUMENT_MAX.WORK;

/**
 * A modest document takes at most half of each limit. So its stored texts and any modest analysis of its
 * other attributes make a document that is within the limits.
 */
const MODEST = '\x01';
const LARGE = '\x00';
/** The fingerprint of a partial document. It matches no content, so every write analyzes the document again. */
const PARTIAL = LARGE.repeat(FINGERPRINT_BYTES);

/** A string says why the key cannot be indexed. Null: the key is missing, or of another type. */
export type Outcome = Analysis | string | null;

export const isTooLarge = (outcome: Outcome): outcome is string =>
  typeof outcome === 'string' && !isWrongType(outcome);

/** Passes the work on, and is also due once the document has exceeded its limit. */
class DocumentMeter implements Meter {
  isExceeded = false;
  work = 0;
  /** The position of the attribute that is being read, or that has exceeded the limit. -1: none has begun. */
  position = -1;
  readonly #outer: Meter;

  constructor(outer: Meter) {
    this.#outer = outer;
  }

  spend(work: number): void {
    this.work += work;
    this.isExceeded = this.work > DOCUMENT_MAX.WORK;
    this.#outer.spend(work);
  }

  begin({ position }: Attribute): void {
    if (!this.isExceeded) this.position = position;
    this.spend(ATTRIBUTE_WORK);
  }

  /** Runs a job that uses this meter, and ends it at the limit. */
  *limited(job: Job<Analysis | string>): Job<Analysis | string> {
    for (let step = job.next(); !this.isExceeded; step = job.next()) {
      if (step.done === true) return step.value;
      yield;
    }
    return TOO_MUCH_WORK;
  }

  get isModest(): boolean {
    return 2 * this.work <= DOCUMENT_MAX.WORK;
  }

  get isDue(): boolean {
    return this.isExceeded || this.#outer.isDue;
  }
}

/**
 * What it spends on the meter depends only on its arguments, like its result. `stored` is the fingerprint
 * under which the index has the key, if it has.
 */
export function* analyze(
  definition: Definition,
  source: Source | null,
  outer: Meter,
  stored = '',
): Job<Outcome> {
  if (source === null) return null;
  const meter = new DocumentMeter(outer);
  const outcome = yield* meter.limited(collect(definition, source, meter, stored));
  if (stored !== '' && stored !== PARTIAL && !isConclusive(outcome))
    return yield* analyze(definition, source, outer);
  if (!isTooLarge(outcome) || source.level < SINCE.completeSearches) return outcome;
  const part = yield* analyzePart(definition, source, outer, meter.position);
  return typeof part === 'string' || part.leftOut.size === 0 ? part : { ...part, failure: outcome };
}

/** False: an analysis that leaves nothing out may reach a limit, or another one first. */
const isConclusive = (outcome: Outcome): boolean =>
  typeof outcome !== 'string' &&
  (outcome!.kept !== 'texts' || outcome!.fingerprint.endsWith(MODEST));

function* collect(
  definition: Definition,
  source: Source,
  meter: DocumentMeter,
  stored: string,
): Job<Analysis | string> {
  const tree = yield* treeIn(definition, source, meter);
  const language = yield* languageOf(definition, source, tree);
  const isPlain = definition.format === FORMAT.PLAIN;
  const hashes = isPlain ? '' : yield* fingerprintOf(definition, { source, tree, language }, meter);
  const wasModest = stored.endsWith(MODEST);
  // The parts of a JSON document that no attribute has count towards its limit on work too.
  if (!isPlain && stored.startsWith(hashes) && (tree === null || (wasModest && meter.isModest))) {
    return { ...NO_ANALYSIS, fingerprint: stored, kept: 'all' };
  }
  const keepsTexts = wasModest && stored.startsWith(hashes.slice(0, HASH_BYTES));
  const collector = new Collector(definition, meter, source.stemmers, language);
  for (const attribute of definition.attributes) {
    if (attribute.flags.has('NOINDEX')) continue;
    meter.begin(attribute);
    const isKept = keepsTexts && attribute.type === 'TEXT';
    if (isKept && !attribute.flags.has('INDEXMISSING')) continue;
    if (meter.isDue) yield;
    const values = yield* valuesOf(attribute, source, tree, meter);
    if (typeof values === 'string') return values;
    if (!isKept || values === null) yield* collector.add(attribute, values);
    if (collector.excess !== null) return `The document has more than ${collector.excess}`;
  }
  const size = meter.isModest && collector.isModest ? MODEST : LARGE;
  return collector.analysis(isPlain ? '' : hashes + size, keepsTexts ? 'texts' : 'nothing');
}

/** A partial document lacks the attributes at these positions, and all from `end` on. */
interface Cut {
  readonly positions: Set<number>;
  end: number;
}

/** Rule 3. `first` is the position at which the whole document has exceeded a limit, or -1. */
function* analyzePart(definition: Definition, source: Source, outer: Meter, first: number) {
  const cut: Cut = { positions: new Set([first]), end: definition.attributes.length };
  for (let work = 0; ;) {
    const meter = new DocumentMeter(outer);
    const outcome = yield* meter.limited(collectPart(definition, source, meter, cut));
    if (!isTooLarge(outcome)) return outcome;
    work += meter.work;
    const { position } = meter;
    const isFinal = position < 0 || cut.positions.has(position) || work > PARTIAL_WORK_MAX;
    if (isFinal) cut.end = Math.max(0, position);
    else cut.positions.add(position);
  }
}

/** The value of a LEFT_OUT term is a hash of the attribute's values, so that a write can tell whether it has changed them. */
function* collectPart(definition: Definition, source: Source, meter: DocumentMeter, cut: Cut) {
  const tree = cut.end === 0 ? null : yield* treeIn(definition, source, meter);
  const language =
    cut.end === 0 ? definition.language : yield* languageOf(definition, source, tree);
  const collector = new Collector(definition, meter, source.stemmers, language);
  const leftOut = new Map<string, string>();
  for (const attribute of definition.attributes) {
    if (attribute.flags.has('NOINDEX')) continue;
    if (attribute.position >= cut.end) {
      leftOut.set(leftOutTerm(attribute), PARTIAL);
      continue;
    }
    meter.begin(attribute);
    if (meter.isDue) yield;
    if (cut.positions.has(attribute.position)) {
      const alone = { ...definition, attributes: [attribute] };
      const hash = yield* fingerprintOf(alone, { source, tree, language }, meter);
      leftOut.set(leftOutTerm(attribute), hash);
      continue;
    }
    const values = yield* valuesOf(attribute, source, tree, meter);
    if (typeof values === 'string') return values;
    yield* collector.add(attribute, values);
    if (collector.excess !== null) return collector.excess;
  }
  return collector.analysis(definition.format === FORMAT.PLAIN ? '' : PARTIAL, 'nothing', leftOut);
}
