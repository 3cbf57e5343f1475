/**
 * Splits the terms of a query as an index of level 8 splits its documents (text/words.ts).
 *
 * 1. A term may have several words, as `XR-200`, `北京市` and many parameters do. Those with nothing or
 *    one ASCII punctuation mark between them must follow each other, and the others must all occur.
 * 2. A document may have the whole term as one word, because of backslashes. That matches too.
 * 3. A term with backslashes is found by its words only if they follow each other, and if at least two
 *    of them are no stop words. Otherwise the name `a\.b` would find the name `b`.
 * 4. From level 9, the pieces count as one word for the least length of a prefix, so `XR-2*` has enough, and `’` joins two.
 *    A pattern that has or may have a stop word, such as `A-1*` or `plug-i*`, is tested on the text (spelling.ts).
 */
import { refuse } from '../../../budget/refusal.ts';
import { SINCE } from '../../../capabilities.ts';
import { hasEscapedSeparator, isPairedWord, type WordRules, Words } from '../text/words.ts';
import { ANY_RUN, isShortAffix } from './patterns.ts';
import type { Scanner } from './scanner.ts';
import { isSpelled } from './spelling.ts';
import type { Clause, Term } from './syntax.ts';

/** A word of a term. The first character of a pair stands for the pair, which fewer documents have. */
interface Piece {
  readonly text: string;
  readonly isPaired: boolean;
  /** The bytes between it and the word before, or the start of the term. */
  readonly gap: string;
  /** The pair before it contains it. It is needed only if another word must follow it, or for a slop. */
  readonly isCovered: boolean;
  readonly isAtEnd: boolean;
}

const ONE_WORD = /^\w*$/;
const ASCII_SEPARATOR = /[^\w\x80-\xff]/;
const JOINING_GAP = /^[!-+\--~]?$/;
/** The typographic one, U+2019. */
const APOSTROPHE = '\xe2\x80\x99';
const BLANK = /[\0- ]/;
const WILDCARD = /[\ufffe\uffff]/;
const IN_A_ROW = { weight: 1, slop: 0, isInOrder: true, isPhonetic: null } as const;

export const joined = (kind: 'and' | 'or', parts: Clause[]): Clause =>
  parts.length === 1 ? parts[0]! : { kind, parts };

function piecesOf(scanner: Scanner, text: string, rules: WordRules): Piece[] {
  const pieces: Piece[] = [];
  let [end, isCovered] = [0, false];
  for (const words = new Words(text, rules); words.next(); end = words.to) {
    scanner.countTerms(1);
    const { pair, isPaired, from, to } = words;
    const gap = isCovered ? '' : text.slice(end, from);
    const piece = { text: pair ?? words.word, isPaired, gap, isAtEnd: to === text.length };
    pieces.push({ ...piece, isCovered: isCovered && pair === null && !scanner.hasSlop });
    isCovered = pair !== null;
  }
  return pieces;
}

const needed = (row: readonly Piece[]): readonly Piece[] =>
  row.at(-1)?.isCovered === true ? row.slice(0, -1) : row;

/** The words and pairs that a document with this quoted text has at consecutive positions. */
export const phraseWords = (scanner: Scanner, text: string, rules: WordRules): string[] =>
  needed(piecesOf(scanner, text, rules)).map((piece) => piece.text);

/** A star or a `%` means nothing beside a script without blanks, because any part of such text is found. */
function termOf(whole: Term, { text, isPaired, gap, isAtEnd }: Piece, isFirst: boolean): Term {
  if (isPaired) return { kind: 'exact', text };
  if (whole.kind !== 'pattern') return { ...whole, text };
  const start = isFirst && gap === '' && whole.text.startsWith(ANY_RUN) ? ANY_RUN : '';
  const end = isAtEnd && whole.text.endsWith(ANY_RUN) ? ANY_RUN : '';
  return { kind: start + end === '' ? 'exact' : 'pattern', text: start + text + end };
}

export const exactTerms = (words: readonly string[]): Term[] =>
  words.map((text) => ({ kind: 'exact', text }));

function runsOf(pieces: readonly Piece[], isJoining: (gap: string) => boolean): Piece[][] {
  const runs: Piece[][] = [];
  for (const piece of pieces) {
    if (runs.length > 0 && isJoining(piece.gap)) runs.at(-1)!.push(piece);
    else runs.push([piece]);
  }
  return runs;
}

/** Rule 4 for one word. `part` is what the index can find of it. */
function withSpelling(part: Clause, terms: Term[], stopWords: ReadonlySet<string>): Clause {
  if (terms.length === 1) return part;
  const isRow = part.kind !== 'and';
  const hasStop = terms.some(({ text }) => stopWords.has(text) && !isPairedWord(text));
  const mayBeStop = (term: Term): boolean =>
    term.kind === 'pattern' && stopWords.values().some((word) => isSpelled(term, word, null));
  const others = terms
    .filter((it) => !mayBeStop(it))
    .map((term): Clause => ({ kind: 'piece', term }));
  const rest = others.length < terms.length ? [joined('and', others)] : [];
  if (isRow && hasStop && terms.some(({ kind }) => kind === 'pattern'))
    return { kind: 'spelled', part: joined('or', [part, ...rest]), terms };
  const own: Clause = isRow && !hasStop ? part : { kind: 'compound', part, terms };
  return joined('or', [own, ...rest.map((it): Clause => ({ kind: 'spelled', part: it, terms }))]);
}

/** Rule 1. `stopWords` is null if rule 4 does not apply. */
function clauseOf(
  term: Term,
  pieces: readonly Piece[],
  isOneRow: boolean,
  stopWords: ReadonlySet<string> | null,
): Clause {
  const termsOf = (run: readonly Piece[]): Term[] =>
    needed(run).map((it) => termOf(term, it, it === pieces[0]));
  const joinsRow = (gap: string): boolean =>
    isOneRow || JOINING_GAP.test(gap) || (stopWords !== null && gap === APOSTROPHE);
  const rowsIn = (run: readonly Piece[], kind: 'word' | 'piece'): Clause => {
    const rows = runsOf(run, joinsRow).map((row): Clause => {
      const parts = termsOf(row).map((it) => ({ kind, term: it }));
      const part = joined('and', parts);
      return part.kind === 'and' ? { kind: 'attributes', part, ...IN_A_ROW } : part;
    });
    return joined('and', rows);
  };
  if (stopWords === null) return rowsIn(pieces, 'word');
  const words = runsOf(pieces, (gap) => isOneRow || !BLANK.test(gap));
  const parts = words.map((it) => withSpelling(rowsIn(it, 'piece'), termsOf(it), stopWords));
  return joined('and', parts);
}

/** A star at either end of a name stands for whole labels, so `user1*` finds `user1.notes`, but not `user10`. */
export function nameClause(term: Term): Clause {
  const [, start, text, end] = /^(\uffff?)([^\ufffe\uffff]+)(\uffff?)$/.exec(term.text) ?? [];
  if (start === end) return { kind: 'name', term };
  const longer = term.text
    .replace(/^\uffff\.?/, `${ANY_RUN}.`)
    .replace(/\.?\uffff$/, `.${ANY_RUN}`);
  const terms: Term[] = [
    { kind: 'exact', text: text! },
    { kind: 'pattern', text: longer },
  ];
  return joined(
    'or',
    terms.map((it) => ({ kind: 'name', term: it })),
  );
}

/** The JavaScript library splits a namespace into several names. They must start the text, and with `isWhole` also end it. */
export function namesInRow(clause: Clause, isWhole: boolean): Clause {
  const edge: Clause = { kind: 'name', term: { kind: 'exact', text: '' } };
  const names = clause.kind === 'and' ? clause.parts : [clause];
  const part = joined('and', [edge, ...names, ...(isWhole ? [edge] : [])]);
  return { kind: 'attributes', part, ...IN_A_ROW };
}

/** `written` is the term's text with its backslashes. It may refuse. */
export function splitTerm(
  scanner: Scanner,
  term: Term,
  written: string,
  stopWords: ReadonlySet<string>,
): Clause {
  const whole: Clause = { kind: 'word', term };
  const text = written.replace(/^\uffff|\uffff$/g, '');
  if (ONE_WORD.test(text)) return whole;
  const pieces = piecesOf(scanner, text.replace(/[\\\ufffe\uffff]/g, '-'), 'unicode');
  if (WILDCARD.test(text)) {
    if (!pieces.some((piece) => piece.isPaired)) return whole;
    refuse(
      'ERR A pattern cannot have a wildcard inside text without blanks. Search for its parts.',
    );
  }
  const kept = pieces.filter((piece) => piece.isPaired || !stopWords.has(piece.text));
  const isEscaped = hasEscapedSeparator(text);
  if (isEscaped && !kept.some(({ gap }, n) => n > 0 && gap !== '')) return whole;
  const isShort = term.kind === 'pattern' && isShortAffix(term.text);
  const hasRule4 = scanner.level >= SINCE.completeSearches && !isShort;
  if (hasRule4 && term.kind === 'pattern') scanner.countTerms(stopWords.size >>> 6);
  const parts = clauseOf(term, pieces, isEscaped, hasRule4 ? stopWords : null);
  const startsName = term.kind === 'pattern' && !term.text.startsWith(ANY_RUN);
  const isOneWord = 'term' in parts && parts.term.text.length === term.text.length;
  const mayBeWhole = kept.length > 0 && !isOneWord && (startsName || ASCII_SEPARATOR.test(text));
  return mayBeWhole ? joined('or', [whole, parts]) : parts;
}
