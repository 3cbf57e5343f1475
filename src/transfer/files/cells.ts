/**
 * Keeps text unchanged in a spreadsheet. A cell that one might take for a formula, a number, a date
 * or a truth value gets an apostrophe before it. Reading removes it only from such a cell, so
 * `'tis` in a file that a person wrote stays as it is.
 */

/** Every spreadsheet saves such integers unchanged. */
const SMALL_INTEGER = /^(0|[1-9]\d{0,8})$/;
const HARMLESS_START = /^[\p{L}{[<_/]/u;
const TRUTH =
  /^(true|false|wahr|falsch|vrai|faux|verdadero|verdadeiro|vero|falso|waar|onwaar|истина|ложь)$/i;
/** The starts of months and weekdays in common languages. */
const DATE =
  /^(jan|ene|gen|f[eé][bv]|m[aä]r|mrz|a[bpv]r|ma[giy]|mei|ju[iln]|giu|lug|aug|ao[uû]|ago|se[pt]|o[cktu]t|nov|d[eéi][cz]|mon|tue|wed|thu|fri|sat|sun)\p{L}{0,7}[\s.,/-]*(\p{L}+\s*)?\d/iu;
const AMOUNT = /^([A-Z]{1,3}\$?|[Kk]r|Fr|zł)\.?\s*-?\d[\d\s.,'-]*$/;

function isAtRisk(cell: string): boolean {
  const text = cell.replace(/^'+/, '');
  if (SMALL_INTEGER.test(text)) return false;
  if (!HARMLESS_START.test(text) || /\s/.test(text.at(-1)!)) return true;
  return text.length < 64 && (TRUTH.test(text) || DATE.test(text) || AMOUNT.test(text));
}

export const guarded = (text: string): string => (isAtRisk(text) ? `'${text}` : text);

export const unguarded = (cell: string): string =>
  cell.startsWith("'") && isAtRisk(cell) ? cell.slice(1) : cell;

/** Spreadsheets drop or change these characters. LibreOffice loses even tabs. */
export const UNSAFE_CHARACTER = /[^\P{Cc}\n]|[\u2028\u2029\ufeff\ufffe\uffff]/u;
