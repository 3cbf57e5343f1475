/** Valkey's JSON module keeps the digits of a number. A cluster, like Redis, rounds them to a double. */
import { latin1 } from '../../commands/arguments.ts';
import { fitsInteger, numberText } from './numbers.ts';

/** A double keeps 15 digits, unless it is tiny. */
const MAY_BE_ROUNDED = /[\d.]{16}|\d[eE]-\d{3}/;
const STRING_OR_NUMBER = /"[^"]*"|-?\d[\d.eE+-]*/g;
const DIGITS_SHOWN = 40;

/** Returns a text that all spellings of one decimal number share, apart from its sign. */
function canonical(number: string): string {
  const [mantissa = '', exponent = '0'] = number.split(/e/i);
  const [whole = '', fraction = ''] = mantissa.replace('-', '').split('.');
  const digits = (whole + fraction).replace(/^0+/, '');
  const scale = Number(exponent) + digits.length - fraction.length;
  return digits === '' ? '0' : `${digits.replace(/0+$/, '')}e${scale}`;
}

/** Returns a phrase on the first number of a valid document whose value a cluster would change, or null. */
export function whyRounded(json: Uint8Array): string | null {
  const text = latin1(json);
  if (!MAY_BE_ROUNDED.test(text)) return null;
  for (const [token] of text.replace(/\\./g, '').matchAll(STRING_OR_NUMBER)) {
    if (token.startsWith('"') || !MAY_BE_ROUNDED.test(token)) continue;
    if (/^-?\d+$/.test(token) && fitsInteger(BigInt(token))) continue;
    const kept = numberText(Number(token));
    if (canonical(kept) !== canonical(token))
      return `the number ${token.slice(0, DIGITS_SHOWN)} is rounded to ${kept}`;
  }
  return null;
}
