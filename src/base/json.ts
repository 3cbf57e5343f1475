/** Reads JSON that another program has sent. */
import { attempt } from './attempt.ts';

export type Fields = Readonly<Record<string, unknown>>;

/** Null: the text is no JSON, or neither an object nor an array. The parser's message might quote a secret. */
export function fieldsIn(text: string): Fields | null {
  const value: unknown = attempt(() => JSON.parse(text));
  return typeof value === 'object' ? (value as Fields | null) : null;
}
