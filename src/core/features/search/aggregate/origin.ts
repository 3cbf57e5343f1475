/** The matches of an aggregation's query, and how their properties are loaded. */
import { WORK } from '../../../budget/budget.ts';
import type { Job } from '../../../budget/job.ts';
import { latin1 } from '../../../commands/arguments.ts';
import { viewOf } from '../../../commands/collection.ts';
import { type Attribute, FORMAT } from '../definitions/definition.ts';
import { DocumentFields, type Field, fieldNamed, indexedValues } from '../query/fields.ts';
import type { Search } from '../query/matches.ts';
import { foldCase } from '../text/folding.ts';
import type { AggregateMeter } from './limits.ts';
import type { Load } from './rows.ts';
import type { Value } from './values.ts';

/** A property that needs no pause. */
export const atOnce = (read: (match: number) => Value): Load =>
  // biome-ignore lint/correctness/useYield: the other loads do yield.
  function* (match) {
    return read(match);
  };

export class Origin {
  /** What every row has without a LOAD: the distances, and with ADDSCORES the score. */
  readonly given = new Map<string, Load>();
  /** What a row has only if a step names it. */
  readonly offered = new Map<string, Load>();
  readonly #search: Search;
  /** The documents in the order of the rows. After KNN the nearest comes first. */
  readonly #documents: Int32Array;
  readonly #meter: AggregateMeter;
  /** The document that was opened last, so that its fields share one parse of its JSON. */
  #open: { readonly match: number; readonly content: DocumentFields } | null = null;

  constructor(search: Search, documents: Int32Array, meter: AggregateMeter) {
    this.#search = search;
    this.#documents = documents;
    this.#meter = meter;
    meter.isExact = search.index.definition.format !== FORMAT.PLAIN;
    for (const name of search.distanceNames) {
      const distance = atOnce((match) => search.distanceOf(name, documents[match]!));
      this.given.set(name, distance);
    }
  }

  get count(): number {
    return this.#documents.length;
  }

  get isJson(): boolean {
    return this.#search.index.definition.keyType === 'JSON';
  }

  contentOf(match: number): DocumentFields {
    if (this.#open?.match !== match) {
      const content = new DocumentFields(this.#search, this.#documents[match]!, 'peek');
      this.#open = { match, content };
    }
    return this.#open.content;
  }

  /** For LOAD: a distance, an attribute, a field of a hash, a path or `__key`. */
  named(name: string): Load {
    const field = fieldNamed(this.#search, name);
    return this.given.get(name) ?? this.offered.get(name) ?? ((match) => this.#value(field, match));
  }

  /** For a name that a step uses without a LOAD. Null: it is neither an attribute nor `__key`. */
  implicit(name: string): Load | null {
    const field = fieldNamed(this.#search, name);
    const { attribute } = field;
    if (attribute === null && field.kind !== 'key') return this.offered.get(name) ?? null;
    const isFolded = attribute !== null && !this.isJson && sortsInLowerCase(attribute);
    return (match) => (isFolded ? this.#folded(field, match) : this.#value(field, match));
  }

  /** The index has numbers and tags too. Reading them there costs less than opening the key. */
  #indexed(attribute: Attribute, match: number): readonly Value[] {
    if (attribute.flags.has('NOINDEX')) return [];
    return indexedValues(this.#search, attribute, this.#documents[match]!);
  }

  *#value(field: Field, match: number): Job<Value> {
    const numbers =
      field.attribute?.type === 'NUMERIC' ? this.#indexed(field.attribute, match) : [];
    if (numbers.length === 1) return numbers[0]!;
    const value = yield* this.contentOf(match).value(field);
    if (value.kind !== 'text') return value.kind === 'number' ? value.number : null;
    this.#meter.work(2 * value.text.bytes);
    return latin1(viewOf(value.text));
  }

  *#folded(field: Field, match: number): Job<Value> {
    const tags = field.attribute!.type === 'TAG' ? this.#indexed(field.attribute!, match) : [];
    if (tags.length === 1) return tags[0]!;
    const value = yield* this.#value(field, match);
    if (typeof value !== 'string') return value;
    this.#meter.work(WORK.STEP * value.length);
    return foldCase(value);
  }
}

/** Redis keeps a copy of such a field in lower case, and uses it unless LOAD names the field. */
const sortsInLowerCase = ({ type, flags }: Attribute): boolean =>
  (type === 'TEXT' || type === 'TAG') &&
  flags.has('SORTABLE') &&
  !flags.has('UNF') &&
  !flags.has('CASESENSITIVE');
