/**
 * HIGHLIGHT and SUMMARIZE of FT.SEARCH.
 *
 * The index decides which words of a text have matched: those at whose positions a list of the plan has
 * the document. So stems, sounds, patterns and synonyms need no rules of their own here.
 * From feature level 9, the pieces of one word and the words of a phrase match only where they stand in a row.
 */
import type { Job } from '../../../budget/job.ts';
import { refuse } from '../../../budget/refusal.ts';
import { SINCE } from '../../../capabilities.ts';
import {
  type Attribute,
  attributeNamed,
  type Definition,
  isStopWord,
  wordRulesOf,
} from '../definitions/definition.ts';
import type { Postings } from '../definitions/reader.ts';
import { Words } from '../text/words.ts';
import { shown } from './limits.ts';
import type { Search } from './matches.ts';
import { LOOKUP_STEPS } from './meter.ts';
import type { OptionReader } from './options.ts';
import type { Plan } from './plan.ts';
import { hasRow, isSpelled } from './spelling.ts';
import type { Term } from './syntax.ts';

/** The limit on FRAGS. */
export const FRAGMENTS_MAX = 100;
/** Roughly the memory of a word of the text. */
const TOKEN_BYTES = 64;

/** `fields` are the names after FIELDS. Null: all TEXT attributes. */
export interface Highlight {
  fields: string[] | null;
  tags: readonly [open: string, close: string];
}

export interface Summary {
  fields: string[] | null;
  count: number;
  /** The words of each fragment. */
  length: number;
  separator: string;
}

function takeFields(reader: OptionReader, option: { fields: string[] | null }): boolean {
  if (!reader.take('FIELDS')) return false;
  const names = Array.from({ length: reader.listEnd() - reader.word }, () => reader.name());
  option.fields = names.length === 0 ? null : names;
  return true;
}

export function readHighlight(reader: OptionReader): Highlight {
  const highlight: Highlight = { fields: null, tags: ['<b>', '</b>'] };
  takeFields(reader, highlight);
  if (reader.take('TAGS')) highlight.tags = [reader.name(), reader.name()];
  if (highlight.fields === null) takeFields(reader, highlight);
  return highlight;
}

export function readSummary(reader: OptionReader): Summary {
  const summary: Summary = { fields: null, count: 3, length: 20, separator: '... ' };
  for (let option = 0; option < 4; option++) {
    if (reader.take('FRAGS')) summary.count = reader.integer(1);
    else if (reader.take('LEN')) summary.length = reader.integer(1);
    else if (reader.take('SEPARATOR')) summary.separator = reader.name();
    else takeFields(reader, summary);
  }
  if (summary.count > FRAGMENTS_MAX) refuse(`ERR FRAGS is at most ${FRAGMENTS_MAX}`);
  return summary;
}

/** A word of the text, with its offsets. */
interface Token {
  readonly word: string;
  readonly pair: string | null;
  readonly isPaired: boolean;
  readonly from: number;
  readonly to: number;
  isMatch: boolean;
  /** It is a piece of the same matching word as the token before it. */
  isJoined: boolean;
}

type WordsPlan = Plan & { readonly kind: 'words' };

/** What must stand in a row: parts of the plan, or the terms of a spelling. */
type Row = readonly WordsPlan[] | readonly Term[];

/** What may lie between two pieces of one word. */
const PIECE_GAP = /^(?:[!-~]|[\xc2-\xf4][\x80-\xbf]+)?$/;

/** One text of a document. */
interface Passage {
  readonly text: string;
  readonly tokens: readonly Token[];
  readonly attribute: Attribute;
  /** The positions at which a list has the document in that attribute. */
  positionsIn(postings: Postings): readonly number[];
}

/** A run of tokens. `end` is the one after it. */
interface Fragment {
  readonly first: number;
  readonly end: number;
}

/** The pieces of a word get one pair of tags. So do adjacent characters of a script without blanks. */
const continues = (token: Token, next: Token): boolean =>
  next.isJoined || (next.isMatch && next.from === token.to);

const isPhrase = (plan: Plan): plan is Plan & { readonly parts: readonly WordsPlan[] } =>
  plan.kind === 'and' &&
  plan.proximity?.slop === 0 &&
  plan.proximity.isInOrder &&
  plan.parts.every(({ kind }) => kind === 'words');

function attributesOf(definition: Definition, option: Highlight | Summary | null): Set<Attribute> {
  const named = option?.fields?.map(
    (name) =>
      attributeNamed(definition, name) ??
      refuse(`Property \`${shown(name)}\` not loaded nor in schema`),
  );
  const all = option === null ? [] : (named ?? definition.attributes);
  return new Set(all.filter(({ type }) => type === 'TEXT'));
}

export class Excerpts {
  readonly #search: Search;
  readonly #highlight: Highlight | null;
  readonly #summary: Summary | null;
  readonly #highlighted: ReadonlySet<Attribute>;
  readonly #summarized: ReadonlySet<Attribute>;

  /** It may refuse. */
  constructor(search: Search, highlight: Highlight | null, summary: Summary | null) {
    this.#search = search;
    this.#highlight = highlight;
    this.#summary = summary;
    this.#highlighted = attributesOf(search.index.definition, highlight);
    this.#summarized = attributesOf(search.index.definition, summary);
  }

  /** Returns the attribute if it is to be changed, or else the first such one of this field of a hash. */
  attributeOf(attribute: Attribute | null, field: string | null): Attribute | null {
    const isMeant = (it: Attribute): boolean => it === attribute || it.identifier === field;
    this.#search.meter.count(1 + ((this.#highlighted.size + this.#summarized.size) >>> 2));
    return [...this.#highlighted, ...this.#summarized].find(isMeant) ?? null;
  }

  /** Returns what the reply shows of this text of a document. */
  *of(document: number, attribute: Attribute, text: string): Job<string> {
    const { meter } = this.#search;
    const tokens = yield* this.#tokens(document, attribute, text);
    const tags = this.#highlighted.has(attribute) ? this.#highlight!.tags : (['', ''] as const);
    const marked = function* ({ first, end }: Fragment, from: number, to: number): Job<string> {
      let [result, copied] = ['', from];
      for (let at = first; at < end; at++) {
        if (meter.isDueAfter(1)) yield;
        if (!tokens[at]!.isMatch) continue;
        const start = tokens[at]!.from;
        while (at + 1 < end && continues(tokens[at]!, tokens[at + 1]!)) at++;
        const stop = tokens[at]!.to;
        meter.count((stop - start + tags[0].length + tags[1].length) >>> 2);
        meter.hold(tags[0].length + tags[1].length);
        result += text.slice(copied, start) + tags[0] + text.slice(start, stop) + tags[1];
        copied = stop;
      }
      return result + text.slice(copied, to);
    };
    let result = '';
    if (!this.#summarized.has(attribute) || tokens.length === 0) {
      result = yield* marked({ first: 0, end: tokens.length }, 0, text.length);
    } else {
      for (const it of yield* this.#fragments(tokens)) {
        const from = it.first === 0 ? text.search(/[^ \t\r\n]/) : tokens[it.first]!.from;
        result += (yield* marked(it, from, tokens[it.end - 1]!.to)) + this.#summary!.separator;
      }
    }
    meter.hold(-TOKEN_BYTES * tokens.length);
    return result;
  }

  *#tokens(document: number, attribute: Attribute, text: string): Job<Token[]> {
    const { index, meter, plan } = this.#search;
    const positionsIn = (postings: Postings): readonly number[] => {
      const found = postings.seek(document) === document ? postings.occurrences() : [];
      const positions = found.find((it) => it.attribute === attribute.position)?.positions ?? [];
      meter.count(LOOKUP_STEPS + positions.length);
      return positions;
    };
    const matched = new Set<number>();
    const wanted = new Set<string>();
    const rows = new Set<Row>();
    const rules = wordRulesOf(index.definition, attribute.name);
    // A row of names has the empty word, which no text shows.
    const hasRows = meter.keys.level >= SINCE.completeSearches && rules !== 'names';
    for (const parts: Plan[] = [plan]; parts.length > 0;) {
      const part = parts.pop()!;
      if (meter.isDueAfter(1)) yield;
      const terms = part.spelling?.attributes.includes(attribute) ? part.spelling.terms : null;
      if (terms !== null && (rows.has(terms) || (yield* hasRow(meter, terms, text)))) {
        rows.add(terms);
        continue;
      }
      if (part.kind === 'optional') parts.push(part.part);
      if (hasRows && isPhrase(part)) rows.add(part.parts);
      else for (const inner of 'parts' in part ? part.parts : []) parts.push(inner);
      if (part.kind !== 'words') continue;
      for (const { open, fields } of part.lists) {
        if (fields?.has(attribute.position) === false) continue;
        wanted.add(part.word);
        for (const position of positionsIn(open())) matched.add(position);
        if (meter.isDue) yield;
      }
    }
    const tokens: Token[] = [];
    const known = new Map<string, boolean>();
    let endsPair = false;
    for (const words = new Words(text, rules); words.next();) {
      const { word, pair, isPaired, from, to } = words;
      const startsPair = pair !== null && wanted.has(pair);
      if (!isPaired && matched.size > 0 && !known.has(word))
        known.set(
          word,
          positionsIn(index.word(word)).some((it) => matched.has(it)),
        );
      const isMatch = isPaired ? startsPair || endsPair || wanted.has(word) : known.get(word);
      tokens.push({ word, pair, isPaired, from, to, isMatch: isMatch ?? false, isJoined: false });
      endsPair = startsPair;
      meter.hold(TOKEN_BYTES);
      if (meter.isDueAfter(4 + (word.length >>> 1))) yield;
    }
    for (const row of rows) yield* this.#markRow(row, { text, tokens, attribute, positionsIn });
    return tokens;
  }

  /** Marks each place where the text has the whole row. As in the index, stop words do not count between parts. */
  *#markRow(row: Row, { text, tokens, attribute, positionsIn }: Passage): Job {
    const { index, meter } = this.#search;
    const tests: ((token: Token) => boolean)[] = [];
    const firstPositions = new Map<string, number | undefined>();
    for (const piece of row) {
      if (piece.kind !== 'words') {
        tests.push(({ word, pair }) => isSpelled(piece, word, pair));
        continue;
      }
      const positions = new Set<number | undefined>();
      for (const { open, fields } of piece.lists) {
        if (fields?.has(attribute.position) === false) continue;
        for (const position of positionsIn(open())) positions.add(position);
        if (meter.isDue) yield;
      }
      if (positions.size === 0) return;
      tests.push(({ word, pair, isPaired }) => {
        if (isPaired) return piece.word === word || piece.word === pair;
        if (!firstPositions.has(word)) firstPositions.set(word, positionsIn(index.word(word))[0]);
        return positions.has(firstPositions.get(word));
      });
    }
    const last = row.at(-1)!;
    const skips = (token: Token): boolean =>
      last.kind === 'words' && isStopWord(index.definition, token.word);
    for (let first = 0; first < tokens.length; first++) {
      let [at, found] = [first, 0];
      for (; at < tokens.length && found < row.length; at++) {
        if (meter.isDueAfter(2)) yield;
        if (found > 0 && skips(tokens[at]!)) continue;
        if (!tests[found]!(tokens[at]!)) break;
        found++;
      }
      if (found < row.length) continue;
      // A pair stands at its first character.
      if (tokens[at - 1]!.pair === (last.kind === 'words' ? last.word : last.text)) at++;
      tokens[first]!.isMatch = true;
      for (let next = first + 1; next < at; next++) {
        const [before, token] = [tokens[next - 1]!, tokens[next]!];
        token.isJoined = before.isMatch && PIECE_GAP.test(text.slice(before.to, token.from));
        token.isMatch ||= token.isJoined || !skips(token);
      }
    }
  }

  /**
   * Returns the runs with the most different matches in the order of the text, each with the words around
   * it. A text without a match gives its start.
   */
  *#fragments(tokens: readonly Token[]): Job<Fragment[]> {
    const { count, length } = this.#summary!;
    const best: (Fragment & { readonly words: number })[] = [];
    for (let first = 0; first < tokens.length; first++) {
      if (this.#search.meter.isDueAfter(1)) yield;
      if (!tokens[first]!.isMatch) continue;
      const words = new Set<string>();
      let last = first;
      for (let at = first; at < Math.min(tokens.length, first + length); at++) {
        if (tokens[at]!.isMatch) {
          words.add(tokens[at]!.word);
          last = at;
        }
        if (this.#search.meter.isDueAfter(1)) yield;
      }
      const place = best.findLastIndex((it) => it.words >= words.size) + 1;
      best.splice(place, 0, { first, end: last + 1, words: words.size });
      best.splice(count);
      first = last;
    }
    if (best.length === 0) return [{ first: 0, end: Math.min(tokens.length, length) }];
    best.sort((one, other) => one.first - other.first);
    let taken = 0;
    return best.map(({ first, end }, at) => {
      const around = Math.floor((length - (end - first)) / 2);
      const start = Math.max(taken, first - around);
      taken = Math.min(best[at + 1]?.first ?? tokens.length, end + around);
      return { first: start, end: taken };
    });
  }
}
