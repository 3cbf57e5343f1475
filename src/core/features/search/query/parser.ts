/**
 * Parses the text of a query, by recursive descent.
 *
 *     query    = group [ "=>" "[" KNN … "]" [ "=>" "{" attributes "}" ] ]
 *     group    = all { "|" all }       all = unary { unary }       in dialect 2
 *     group    = any { any }           any = unary { "|" unary }   in dialect 1
 *     unary    = ( "-" | "~" ) unary | primary { "=>" "{" attributes "}" }
 *     primary  = "(" group ")" | "*" | word | phrase | ismissing(@field) | "@" field condition
 *
 * In dialect 1, plain words that follow each other are one primary. So `-`, `|` and a field's name
 * apply to all of them. Punctuation without a meaning separates words, as it does in documents.
 * For an index of level 8, a word may be a term with several words (splitting.ts).
 */

import { refuse } from '../../../budget/refusal.ts';
import { SINCE } from '../../../capabilities.ts';
import { groupsOfTerms, type Synonyms } from '../definitions/catalog.ts';
import { type Definition, wordRulesOf } from '../definitions/definition.ts';
import { foldCase } from '../text/folding.ts';
import { isWordByte, unescaped, type WordRules } from '../text/words.ts';
import {
  attributesOf,
  bracketClause,
  comparison,
  nearestClause,
  OPERATORS,
  tagsClause,
} from './conditions.ts';
import { QUERY_DEPTH_MAX } from './limits.ts';
import type { QueryOptions } from './options.ts';
import { ANY_RUN } from './patterns.ts';
import { boundedPattern, patternTerm, Scanner } from './scanner.ts';
import { exactTerms, joined, nameClause, namesInRow, phraseWords, splitTerm } from './splitting.ts';
import type { Clause, Nearest, Query, Term } from './syntax.ts';

export type Dialect = 1 | 2;

const FUZZY_DISTANCE_MAX = 3;
const MEANINGLESS = ',.!?/&#+^`<>=';
/** What the JavaScript library of LangGraph's store writes between a namespace and a key. */
const WITH_KEY = ')) (@key:{';
/** A number is one word, with its sign and its point. */
const NUMBER = /-?\d{1,64}(?:\.\d{1,64})?(?![\w\\*\x80-\xff])/y;

/** It may refuse. */
export function parseQuery(text: string, options: QueryOptions, index: Definition): Query {
  const scanner = new Scanner(text, options.parameters, options.level);
  scanner.hasSlop = options.slop !== null || /\$slop/i.test(text);
  return new Parser(scanner, options, index).query();
}

class Parser {
  readonly #scanner: Scanner;
  readonly #dialect: Dialect;
  readonly #synonyms: Synonyms | null;
  readonly #index: Definition;
  /** The rules of the attributes to which the current term applies. */
  #rules: WordRules;
  /** The text of the last term, with its backslashes. */
  #written = '';
  /** The last word such as `AC/DC`, whose pieces are terms of their own, and the offset of its end. */
  #compound: { readonly terms: readonly Term[]; readonly end: number } = { terms: [], end: 0 };
  #depth = 0;
  #nearest: Nearest | null = null;

  constructor(scanner: Scanner, options: QueryOptions, index: Definition) {
    const texts = index.attributes.filter(({ type }) => type === 'TEXT');
    this.#rules = wordRulesOf(index, texts.length === 1 ? texts[0]!.name : null);
    this.#index = index;
    this.#scanner = scanner;
    this.#dialect = options.dialect;
    this.#synonyms = options.isVerbatim ? null : options.synonyms;
  }

  query(): Query {
    const filter = this.#peek() === '' ? joined('or', []) : this.#group(true);
    if (this.#peek() !== '') this.#scanner.fail();
    return { filter, nearest: this.#nearest };
  }

  /** Moves to the next byte that has a meaning, and returns it. */
  #peek(): string {
    const scanner = this.#scanner;
    for (; ; scanner.at++) {
      const next = scanner.peek();
      if (next === '' || scanner.text.startsWith('=>', scanner.at)) return next;
      const isApostrophe = next === "'" && !this.#opensQuote();
      const isHyphen = next === '-' && this.#isHyphen();
      if (!isApostrophe && !isHyphen && !MEANINGLESS.includes(next)) return next;
    }
  }

  /** A `-` that ends a word, as in "pre- and post-", negates nothing. */
  #isHyphen(): boolean {
    const { text, at, isAfterWord } = this.#scanner;
    return this.#rules === 'unicode' && isAfterWord && !'(@"$'.includes(text[at + 1] ?? ' ');
  }

  #opensQuote(): boolean {
    const { text, at, level } = this.#scanner;
    // Redis OM for Node.js puts the words of an ordinary search into single quotes.
    if (this.#dialect === 1 && level >= SINCE.fullerSearch) return false;
    return !isWordByte(text.charCodeAt(at - 1)) && this.#scanner.closingQuote() >= 0;
  }

  /** `isWhole`: nothing but parentheses stands before it, so KNN may follow it. */
  #group(isWhole: boolean): Clause {
    const scanner = this.#scanner;
    const outer: Clause[] = [];
    let inner = [this.#unary(isWhole)];
    const [outerKind, innerKind] =
      this.#dialect === 2 ? (['or', 'and'] as const) : (['and', 'or'] as const);
    for (let next = this.#peek(); !')='.includes(next); next = this.#peek()) {
      if (this.#nearest !== null) scanner.fail();
      if ((scanner.take('|') ? 'or' : 'and') === outerKind) {
        outer.push(joined(innerKind, inner));
        inner = [];
      }
      inner.push(this.#unary(false));
    }
    if (isWhole && this.#nearest === null && this.#takeArrow('[')) {
      this.#nearest = nearestClause(scanner);
      while (this.#takeArrow('{')) attributesOf(scanner, this.#nearest);
    }
    return joined(outerKind, [...outer, joined(innerKind, inner)]);
  }

  #takeArrow(bracket: '[' | '{'): boolean {
    const scanner = this.#scanner;
    const { at } = scanner;
    if (scanner.take('=>') && scanner.take(bracket)) return true;
    scanner.at = at;
    return false;
  }

  #unary(isWhole: boolean): Clause {
    const scanner = this.#scanner;
    const depth = this.#depth;
    this.#descend();
    const next = this.#peek();
    let clause: Clause;
    if (next === '~' || (next === '-' && this.#numberEnd() < 0)) {
      scanner.at++;
      clause = { kind: next === '~' ? 'optional' : 'not', part: this.#unary(false) };
    } else {
      clause = this.#primary(isWhole);
      const vectorClause = this.#nearest ?? (clause.kind === 'within' ? clause : null);
      while (this.#takeArrow('{')) {
        this.#descend();
        clause = { kind: 'attributes', part: clause, ...attributesOf(scanner, vectorClause) };
      }
    }
    this.#depth = depth;
    return clause;
  }

  #descend(): void {
    if (++this.#depth > QUERY_DEPTH_MAX) {
      refuse(`ERR A query is nested at most ${QUERY_DEPTH_MAX} deep`);
    }
  }

  #primary(isWhole: boolean): Clause {
    const scanner = this.#scanner;
    const next = scanner.peek();
    if (scanner.take('(')) {
      const clause = this.#group(isWhole);
      scanner.expect(')');
      return clause;
    }
    scanner.countTerms(1);
    if (next === '@') return this.#fieldClause();
    if (next === '"' || next === "'") return this.#phrase();
    if (next === '%') return this.#clauseOf(this.#fuzzy());
    const { at } = scanner;
    if (scanner.takeKeyword('ismissing') && scanner.take('(') && scanner.peek() === '@') {
      const field = scanner.field();
      scanner.expect(')');
      return { kind: 'missing', field };
    }
    scanner.at = at;
    if (scanner.take('*') && !scanner.isAtWord && scanner.text[scanner.at] !== '$') {
      return { kind: 'all' };
    }
    scanner.at = at;
    return this.#words();
  }

  #fieldClause(): Clause {
    const scanner = this.#scanner;
    const field = scanner.field();
    const operator = OPERATORS.find((it) => scanner.take(it));
    if (operator !== undefined) return comparison(field, operator, scanner.exactNumber());
    const fields = [field];
    while (scanner.take('|')) {
      scanner.countTerms(1);
      scanner.take('@');
      fields.push({ offset: scanner.at, name: scanner.word() });
    }
    scanner.expect(':');
    if (fields.length === 1 && scanner.take('{')) return tagsClause(scanner, field);
    if (fields.length === 1 && scanner.take('[')) return bracketClause(scanner, field);
    const outer = this.#rules;
    this.#rules = wordRulesOf(this.#index, fields.length === 1 ? field.name : null);
    const isFromStart = this.#rules === 'names' && !/^\(?\*/.test(scanner.text.slice(scanner.at));
    const parts = [this.#unary(false)];
    while (this.#dialect === 1 && this.#takeAlternativeWord()) parts.push(this.#unary(false));
    if (isFromStart)
      parts[0] = namesInRow(parts[0]!, scanner.text.startsWith(WITH_KEY, scanner.at - 1));
    this.#rules = outer;
    return { kind: 'fields', fields, part: joined('or', parts) };
  }

  /** In dialect 1, `@f:a|b` looks for both words in the field. */
  #takeAlternativeWord(): boolean {
    const scanner = this.#scanner;
    const { at } = scanner;
    if (scanner.take('|') && (scanner.peek() === '"' || scanner.isAtWord)) return true;
    scanner.at = at;
    return false;
  }

  #phrase(): Clause {
    const scanner = this.#scanner;
    const text = scanner.quoted();
    this.#written = text;
    if (scanner.takeAdjacent('*')) return this.#clauseOf(patternTerm(text + ANY_RUN));
    const words = phraseWords(scanner, text, this.#rules);
    if (words.length === 0 && text !== '') return joined('or', []);
    const part: Clause = { kind: 'phrase', words };
    const isOneWord = this.#rules === 'unicode' && words.length > 1 && !text.includes(' ');
    if (!isOneWord || scanner.level < SINCE.completeSearches) return part;
    return { kind: 'compound', part, terms: exactTerms(words) };
  }

  #fuzzy(): Term {
    const scanner = this.#scanner;
    let distanceMax = 0;
    while (distanceMax < FUZZY_DISTANCE_MAX && scanner.take('%')) distanceMax++;
    const text = boundedPattern(this.#wordOrParameter());
    scanner.expect('%'.repeat(distanceMax));
    return { kind: 'fuzzy', text, distanceMax };
  }

  #wordOrParameter(isSuffix = false): string {
    const scanner = this.#scanner;
    if (scanner.peek() === '$') {
      this.#written = scanner.parameterText();
      return this.#written;
    }
    if (this.#rules === 'plain') return scanner.word();
    if (this.#rules === 'names') return scanner.name();
    const { at, level, text } = scanner;
    const isNew = level >= SINCE.completeSearches && at >= this.#compound.end;
    const whole = isNew ? scanner.compound() : '';
    // A pattern takes the whole word as one term.
    const isPattern = isNew && (isSuffix || text[scanner.at] === '*');
    if (!isPattern) scanner.at = at;
    this.#written = isPattern ? whole : scanner.joinedWords();
    const end = at + whole.length;
    if (scanner.at < end)
      this.#compound = { terms: exactTerms(phraseWords(scanner, whole, 'unicode')), end };
    return unescaped(this.#written);
  }

  /** `term` is the one that was read last. */
  #clauseOf(term: Term): Clause {
    if (this.#rules === 'names') return nameClause(term);
    const split: Clause =
      this.#rules === 'plain'
        ? { kind: 'word', term }
        : splitTerm(this.#scanner, term, this.#written, this.#index.stopWords);
    const { terms, end } = this.#compound;
    const own: Clause = this.#scanner.at <= end ? { kind: 'compound', part: split, terms } : split;
    if (this.#synonyms === null || term.kind !== 'exact') return own;
    return joined('or', [own, ...this.#synonymsOf(foldCase(term.text), this.#synonyms)]);
  }

  /** Each synonym matches as if it were quoted, so it may have several words. */
  #synonymsOf(text: string, synonyms: Synonyms): Clause[] {
    const groups = this.#index.stopWords.has(text) ? [] : (groupsOfTerms(synonyms).get(text) ?? []);
    const terms = groups.flatMap((group) => synonyms.get(group)!);
    this.#scanner.countTerms(terms.length);
    return [...new Set(terms)].flatMap((term) => {
      const words = term === text ? [] : phraseWords(this.#scanner, term, this.#rules);
      return words.length === 0 ? [] : { kind: 'phrase', words };
    });
  }

  /** The end of the number that starts here, or -1. */
  #numberEnd(): number {
    NUMBER.lastIndex = this.#scanner.at;
    return NUMBER.test(this.#scanner.text) ? NUMBER.lastIndex : -1;
  }

  #term(): Term {
    const scanner = this.#scanner;
    const wildcard = scanner.wildcard();
    this.#written = wildcard?.text ?? '';
    if (wildcard !== null) return wildcard;
    const { at } = scanner;
    const numberEnd = this.#numberEnd();
    if (numberEnd >= 0 && this.#rules === 'plain') {
      scanner.at = numberEnd;
      return { kind: 'exact', text: scanner.text.slice(at, numberEnd) };
    }
    const sign = numberEnd >= 0 && scanner.takeAdjacent('-') ? '-' : '';
    const start = scanner.takeAdjacent('*') ? ANY_RUN : '';
    const text = sign + this.#wordOrParameter(start !== '');
    this.#written = sign + this.#written;
    const end = scanner.takeAdjacent('*') ? ANY_RUN : '';
    return start + end === '' ? { kind: 'exact', text } : patternTerm(start + text + end);
  }

  #words(): Clause {
    const scanner = this.#scanner;
    let term = this.#term();
    const parts: Clause[] = [this.#clauseOf(term)];
    while (
      this.#dialect === 1 &&
      term.kind === 'exact' &&
      this.#peek() !== '' &&
      scanner.isAtWord
    ) {
      const { at } = scanner;
      term = this.#term();
      if (term.kind !== 'exact' || foldCase(term.text) === 'ismissing') {
        scanner.at = at;
        break;
      }
      scanner.countTerms(1);
      parts.push(this.#clauseOf(term));
    }
    return joined('and', parts);
  }
}
