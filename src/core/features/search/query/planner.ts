/**
 * Turns a query's clauses into a plan for one index: it resolves fields, drops stop words, and expands
 * stems, patterns and fuzzy words into the index's own terms.
 */

import type { Job } from '../../../budget/job.ts';
import { refuse } from '../../../budget/refusal.ts';
import { storeOf } from '../../../engine/transactions/call.ts';
import { Circle, Position, tilesOf } from '../../geo/public.ts';
import {
  type Attribute,
  type AttributeType,
  attributeNamed,
  FORMAT,
  isStopWord,
} from '../definitions/definition.ts';
import type { Exact } from '../definitions/numbers.ts';
import type { NumberRange, Postings } from '../definitions/reader.ts';
import type { IndexReader } from '../index/index-reader.ts';
import { foldCase } from '../text/folding.ts';
import { stemmingOf, stemOf } from '../text/languages.ts';
import { soundOf } from '../text/sounds.ts';
import { normalTag } from '../text/tags.ts';
import { queryVectorFault } from '../vectors/distances.ts';
import { EXPANSIONS_MAX, shown } from './limits.ts';
import { LOOKUP_STEPS, type SearchMeter } from './meter.ts';
import type { QueryOptions } from './options.ts';
import {
  ANY_RUN,
  charactersOf,
  isNear,
  isShortAffix,
  literalStart,
  matchesPattern,
} from './patterns.ts';
import {
  intersection,
  type List,
  NOTHING,
  type Plan,
  totalSize,
  type WordList,
  withProximity,
} from './plan.ts';
import { WEIGHT_MAX } from './scores.ts';
import type { Clause, FieldName, Term, VectorClause } from './syntax.ts';

/** What a clause inherits from those around it. */
interface Scope {
  /** The text attributes in which its words count. Null: all. */
  readonly fields: ReadonlySet<number> | null;
  readonly weight: number;
  /** What `$phonetic` says. Null: words match by their sound in the attributes that have PHONETIC. */
  readonly isPhonetic: boolean | null;
}

/** An open list takes about 2 KiB. So a plan keeps only this many, and opens the others again. */
const OPEN_LISTS_MAX = 1024;
const NEEDS_PHONETIC = 'The field does not support phonetics. Declare it with PHONETIC dm:en';
const NEEDS_INDEXEMPTY =
  'Use `INDEXEMPTY` in field creation in order to index and query for empty strings';

/** A closure of its own, because closures of one function share what any of them keeps. */
const constant = (postings: Postings) => (): Postings => postings;

export class Planner {
  /** The names under which the query's vector clauses show their distances. */
  readonly distanceNames: string[] = [];
  readonly #index: IndexReader;
  readonly #options: QueryOptions;
  readonly #meter: SearchMeter;
  readonly #texts: readonly Attribute[];
  #expansions = 0;
  #lists = 0;

  constructor(index: IndexReader, options: QueryOptions, meter: SearchMeter) {
    this.#index = index;
    this.#options = options;
    this.#meter = meter;
    this.#texts = index.definition.attributes.filter(({ type }) => type === 'TEXT');
  }

  *plan(filter: Clause): Job<Plan> {
    const { fields, keys, filters } = this.#options;
    // While FT.ALTER adds a TEXT attribute to a large index, a word without a field counts in the others.
    const built = this.#texts.filter(({ position }) => position < this.#index.builtAttributes);
    const usual = built.length < this.#texts.length ? built.map(({ name }) => name) : null;
    const names = (fields ?? usual)?.map((name) => ({ name, offset: 0 }));
    const scope = {
      fields: names ? this.#textFields(names, null) : null,
      weight: 1,
      isPhonetic: null,
    };
    const main = yield* this.#plan(filter, scope);
    const parts = [main ?? NOTHING, ...(yield* this.#plans(filters, scope))];
    if (keys !== null) parts.push({ kind: 'keys', keys, size: keys.length });
    return intersection(parts, null)!;
  }

  vectorAttribute({ field }: VectorClause): Attribute {
    return this.#attribute(field, 'VECTOR', true)!;
  }

  /** Checks the clause's field and its vector, and reserves the name of its distance. */
  noteVectorClause(clause: VectorClause): void {
    const { vector, distanceName } = clause;
    const fault = queryVectorFault(this.vectorAttribute(clause).vector!, vector);
    if (fault !== null) refuse(fault);
    if (distanceName === null) return;
    if (attributeNamed(this.#index.definition, distanceName) !== null) {
      refuse(`Property \`${shown(distanceName)}\` already exists in schema`);
    }
    if (this.distanceNames.includes(distanceName)) {
      refuse(`Property \`${shown(distanceName)}\` specified more than once`);
    }
    this.#meter.count(this.distanceNames.push(distanceName));
  }

  /** Null: it is unknown or of another type, and so matches nothing in dialect 1. */
  #attribute(
    { name, offset }: FieldName,
    type: AttributeType | null,
    isStrict = this.#options.dialect === 2,
  ): Attribute | null {
    const { definition } = this.#index;
    this.#meter.count(1 + (definition.attributes.length >>> 3));
    const attribute = attributeNamed(definition, name);
    if (attribute !== null) this.#index.demandBuilt(attribute);
    if (attribute !== null && (type === null || attribute.type === type)) {
      // Naming a text only sets the scope of words, which may not use it.
      if (type !== 'TEXT') this.#index.demandWhole(attribute, this.#meter.keys);
      return attribute;
    }
    if (!isStrict) return null;
    const fault = attribute === null ? 'Unknown field' : `Expected a ${type} field`;
    refuse(`${fault} at offset ${offset} near ${shown(name)}`);
  }

  #textFields(names: readonly FieldName[], outer: Scope['fields']): Scope['fields'] {
    const fields = new Set<number>();
    for (const name of names) {
      const attribute = this.#attribute(name, 'TEXT');
      if (attribute && (outer?.has(attribute.position) ?? true)) fields.add(attribute.position);
    }
    return fields.size === this.#texts.length ? null : fields;
  }

  *#plans(clauses: readonly Clause[], scope: Scope): Job<Plan[]> {
    const plans: Plan[] = [];
    for (const clause of clauses) {
      const plan = yield* this.#plan(clause, scope);
      if (plan !== null) plans.push(plan);
    }
    return plans;
  }

  /** Null: the clause has only stop words, so it is left out. */
  #plan(clause: Clause, scope: Scope): Job<Plan | null> {
    const job = this.#planOf(clause, scope);
    return this.#options.profile?.planned(clause, this.#meter, job) ?? job;
  }

  *#planOf(clause: Clause, scope: Scope): Job<Plan | null> {
    if (this.#meter.isDueAfter(1)) yield;
    const index = this.#index;
    const { documentCount } = index;
    switch (clause.kind) {
      case 'all':
        return { kind: 'all', weight: scope.weight, size: documentCount };
      case 'and': {
        const { slop, isInOrder } = this.#options;
        const isAnywhere = slop === null && !isInOrder;
        const proximity = isAnywhere ? null : { slop: slop ?? Number.POSITIVE_INFINITY, isInOrder };
        return intersection(yield* this.#plans(clause.parts, scope), proximity);
      }
      case 'or': {
        const parts = yield* this.#plans(clause.parts, scope);
        return parts.length <= 1
          ? (parts[0] ?? null)
          : { kind: 'or', parts, size: totalSize(parts) };
      }
      case 'not':
      case 'optional': {
        const weight = clause.kind === 'not' ? 0 : scope.weight;
        const part = yield* this.#plan(clause.part, { ...scope, weight });
        // An optional part removes no document, so it comes after all others.
        const size = clause.kind === 'not' ? documentCount + 1 : Number.MAX_SAFE_INTEGER;
        return part && { kind: clause.kind, part, size };
      }
      case 'fields': {
        const fields = this.#textFields(clause.fields, scope.fields);
        return yield* this.#plan(clause.part, { ...scope, fields });
      }
      case 'attributes': {
        const weight = Math.min(scope.weight * clause.weight, WEIGHT_MAX);
        const isPhonetic = clause.isPhonetic ?? scope.isPhonetic;
        const part = yield* this.#plan(clause.part, { ...scope, weight, isPhonetic });
        return withProximity(part, clause.slop, clause.isInOrder);
      }
      case 'word':
      case 'name':
      case 'piece':
        return yield* this.#word(clause.term, scope, clause.kind);
      case 'spelled':
      case 'compound': {
        const part = yield* this.#plan(clause.part, scope);
        if (part === null) return null;
        const spelling = { terms: clause.terms, attributes: this.#textsIn(scope) };
        if (clause.kind === 'compound') return { ...part, spelling };
        return { kind: 'spelled', part, spelling, size: part.size };
      }
      case 'phrase':
        return yield* this.#phrase(clause.words, scope);
      case 'tags':
        return yield* this.#tags(clause.field, clause.terms, scope);
      case 'numbers':
        return this.#numbers(clause.field, clause.range);
      case 'places':
        return this.#places(clause);
      case 'missing':
        return this.#missing(clause.field);
      case 'within': {
        this.noteVectorClause(clause);
        const attribute = this.vectorAttribute(clause);
        // Distances cost most, so every filter comes first.
        return {
          kind: 'within',
          attribute,
          clause,
          radius: clause.radius,
          size: documentCount + 2,
        };
      }
    }
  }

  #list(open: () => Postings, fields: Scope['fields'] = null): WordList {
    const meter = this.#meter;
    const counted = (): Postings => {
      meter.count(2 * LOOKUP_STEPS);
      return open();
    };
    const postings = counted();
    const isKept = ++this.#lists <= OPEN_LISTS_MAX;
    return { size: postings.size, open: isKept ? constant(postings) : counted, fields };
  }

  /** The stem of a folded word in the query's language. */
  stemOf(word: string): string {
    const language = this.#options.language ?? this.#index.definition.language;
    return stemOf(stemmingOf(storeOf(this.#meter.keys)).stemmers!, language, word);
  }

  /** The attributes in which a word counts. It refuses one that a document lacks for its size. */
  #textsIn({ fields }: Scope): Attribute[] {
    const texts = this.#texts.filter(({ position }) => fields?.has(position) ?? true);
    for (const text of texts) this.#index.demandWhole(text, this.#meter.keys);
    return texts;
  }

  #isDropped(word: string): boolean {
    return !this.#options.keepsStopWords && isStopWord(this.#index.definition, word);
  }

  #wordsPlan(all: readonly WordList[], { weight }: Scope, word = ''): Plan {
    const lists = all.filter(({ size, fields }) => size > 0 && fields?.size !== 0);
    return { kind: 'words', lists, weight, word, size: totalSize(lists) };
  }

  #exactWord(word: string, scope: Scope, isStemmed: boolean): Plan | null {
    if (this.#isDropped(word)) return null;
    const index = this.#index;
    const { fields } = scope;
    const texts = this.#textsIn(scope);
    this.#meter.count(LOOKUP_STEPS + (this.#texts.length >>> 2) + (word.length >>> 3));
    if (word === '' && !texts.some(({ flags }) => flags.has('INDEXEMPTY')))
      refuse(NEEDS_INDEXEMPTY);
    const lists = [this.#list(() => index.word(word), fields)];
    if (!isStemmed || word === '') return this.#wordsPlan(lists, scope, word);
    lists.push(...this.#soundLists(word, texts, scope));
    const stem = this.stemOf(word);
    lists.push(this.#list(() => index.stem(stem), fields));
    if (stem !== word) {
      const stemmed = texts.filter(({ flags }) => !flags.has('NOSTEM')).map((it) => it.position);
      const isSame = stemmed.length === texts.length;
      lists.push(this.#list(() => index.word(stem), isSame ? fields : new Set(stemmed)));
    }
    return this.#wordsPlan(lists, scope, word);
  }

  /** `texts` are the attributes in which the word counts. Only those with PHONETIC have sounds. */
  #soundLists(word: string, texts: readonly Attribute[], scope: Scope): WordList[] {
    const hasSounds = texts.some(({ phonetic }) => phonetic !== null);
    if (!hasSounds && scope.isPhonetic === true) refuse(NEEDS_PHONETIC);
    if (!hasSounds || scope.isPhonetic === false) return [];
    this.#meter.count(2 * LOOKUP_STEPS);
    const sound = soundOf(word);
    return sound === null ? [] : [this.#list(() => this.#index.sound(sound), scope.fields)];
  }

  *#word(term: Term, scope: Scope, kind: 'word' | 'name' | 'piece'): Job<Plan | null> {
    const isName = kind === 'name';
    const index = this.#index;
    const text = isName ? term.text : foldCase(term.text);
    const isStemmed = !isName && !this.#options.isVerbatim && !this.#options.hasOnlySynonyms;
    if (term.kind !== 'exact' || text === '') this.#textsIn(scope);
    if (isName && text === '')
      return this.#wordsPlan([this.#list(() => index.word(''), scope.fields)], scope);
    if (term.kind === 'exact') return this.#exactWord(text, scope, isStemmed);
    if (term.kind === 'pattern' && kind !== 'piece' && isShortAffix(text)) return NOTHING;
    const lists: WordList[] = [];
    const add = (word: string) => lists.push(this.#list(() => index.word(word), scope.fields));
    yield* this.#expand({ ...term, text }, (prefix) => index.words(prefix), add);
    return this.#wordsPlan(lists, scope);
  }

  *#phrase(words: readonly string[], scope: Scope): Job<Plan | null> {
    const parts: Plan[] = [];
    for (const word of words.length === 0 ? [''] : words) {
      const part = this.#exactWord(word, scope, false);
      if (part !== null) parts.push(part);
      if (this.#meter.isDueAfter(1)) yield;
    }
    return intersection(parts, { slop: 0, isInOrder: true });
  }

  /** Calls `add` with each of the index's terms that a pattern or a fuzzy word stands for. */
  *#expand(
    term: Term,
    termsFrom: (prefix: string) => Iterable<string>,
    add: (found: string) => void,
  ) {
    const meter = this.#meter;
    const { text } = term;
    const prefix = term.kind === 'pattern' ? literalStart(text) : '';
    const isPrefix = text === prefix + ANY_RUN;
    const characters = term.kind === 'fuzzy' ? charactersOf(text) : [];
    for (const found of termsFrom(prefix)) {
      // A fuzzy comparison ends a few characters after the end of the wanted word.
      const length = term.kind === 'fuzzy' ? Math.min(found.length, text.length) : found.length;
      if (
        meter.isDueAfter(LOOKUP_STEPS + (isPrefix ? 0 : Math.floor((length * text.length) / 16)))
      ) {
        yield;
      }
      const isMatch =
        term.kind === 'fuzzy'
          ? found !== '' && isNear(characters, found, term.distanceMax)
          : isPrefix || (yield* matchesPattern(meter, text, found));
      if (!isMatch) continue;
      if (++this.#expansions > EXPANSIONS_MAX) {
        refuse(
          `ERR The query's prefixes, patterns and fuzzy words match more than ${EXPANSIONS_MAX} ` +
            'different words or tags. Make them longer.',
        );
      }
      meter.keys.charge(found.length);
      add(found);
    }
  }

  *#tags(field: FieldName, terms: readonly Term[], { weight }: Scope): Job<Plan> {
    const index = this.#index;
    const attribute = this.#attribute(field, 'TAG');
    if (attribute === null) return NOTHING;
    const lists: List[] = [];
    const add = (tag: string) => lists.push(this.#list(() => index.tag(attribute, tag)));
    const isCaseSensitive = attribute.flags.has('CASESENSITIVE');
    for (const term of terms) {
      const text = normalTag(term.text, isCaseSensitive);
      if (text === '' && !attribute.flags.has('INDEXEMPTY')) refuse(NEEDS_INDEXEMPTY);
      if (term.kind === 'exact') add(text);
      else yield* this.#expand({ ...term, text }, (prefix) => index.tags(attribute, prefix), add);
      if (this.#meter.isDueAfter(1 + (text.length >>> 3))) yield;
    }
    return { kind: 'lists', lists, weight, size: totalSize(lists) };
  }

  #numbersPlan(attribute: Attribute, ranges: NumberRange[], accepts: (number: Exact) => boolean) {
    this.#meter.count(2 * LOOKUP_STEPS * ranges.length);
    const size = totalSize(ranges.map((range) => this.#index.numbers(attribute, range)));
    return { kind: 'numbers', attribute, ranges, accepts, size } satisfies Plan;
  }

  #numbers(field: FieldName, exact: NumberRange): Plan {
    const isPlain = this.#index.definition.format === FORMAT.PLAIN;
    const range = isPlain ? { ...exact, min: Number(exact.min), max: Number(exact.max) } : exact;
    const attribute = this.#attribute(field, 'NUMERIC');
    const { min, max, excludesMin, excludesMax } = range;
    if (attribute === null || min > max) return NOTHING;
    const accepts = (number: Exact): boolean =>
      (excludesMin ? number > min : number >= min) && (excludesMax ? number < max : number <= max);
    return this.#numbersPlan(attribute, [range], accepts);
  }

  #places({ field, circle }: Clause & { kind: 'places' }): Plan {
    const attribute = this.#attribute(field, 'GEO');
    if (attribute === null) return NOTHING;
    const area = new Circle(circle.center, circle.radiusMeters);
    const ranges = tilesOf(area).map(({ from, to }) => ({
      min: from,
      max: to,
      excludesMin: false,
      excludesMax: true,
    }));
    const place = new Position();
    return this.#numbersPlan(attribute, ranges, (score) => {
      this.#meter.count(LOOKUP_STEPS / 4);
      return area.distanceIfInside(place.decode(Number(score))) >= 0;
    });
  }

  #missing(field: FieldName): Plan {
    const attribute = this.#attribute(field, null, true)!;
    if (!attribute.flags.has('INDEXMISSING')) {
      refuse(`'ismissing' requires field '${shown(field.name)}' to be defined with 'INDEXMISSING'`);
    }
    const list = this.#list(() => this.#index.missing(attribute));
    return { kind: 'lists', lists: [list], weight: 0, size: list.size };
  }
}
