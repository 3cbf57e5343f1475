/** Reads JSON that another program has sent. */

export type Fields = Readonly<Record<string, unknown>>;

/** Null: the text is no JSON, or neither an object nor an array. The parser's message might quote a secret. */
export function fieldsIn(text: string): Fields | null {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === 'object' ? (value as Fields | null) : null;
  } catch {
    return null;
  }
}
