/**
 * Splits a field's value into tags, and gives a tag the form in which an index stores it. Strings have
 * one character for each byte. Stored indexes depend on these rules, so they never change.
 */
import { isBlank } from '../../../commands/inline.ts';
import { foldCase } from './folding.ts';

/** Unlike `trim`, this keeps the byte 0xa0, which is part of many UTF-8 characters. */
export function withoutBlanks(text: string): string {
  let from = 0;
  let to = text.length;
  while (from < to && isBlank(text.charCodeAt(from))) from++;
  while (to > from && isBlank(text.charCodeAt(to - 1))) to--;
  return text.slice(from, to);
}

export function normalTag(text: string, isCaseSensitive: boolean): string {
  const tag = withoutBlanks(text);
  return isCaseSensitive ? tag : foldCase(tag);
}

/** The tags of a value, including empty and repeated ones. An empty `separator` splits nothing. */
export function* tagsOf(
  value: string,
  separator: string,
  isCaseSensitive: boolean,
): Generator<string, void, void> {
  for (let from = 0; from <= value.length;) {
    const found = separator === '' ? -1 : value.indexOf(separator, from);
    const to = found < 0 ? value.length : found;
    yield normalTag(value.slice(from, to), isCaseSensitive);
    from = to + 1;
  }
}
