/** How flags and messages name an entry, `GROUP:INDEX`, or one of its requests, `GROUP:INDEX:REQUEST`. */

export interface EntryName {
  readonly group: number;
  readonly index: number;
  /** The request's position in the entry, from 1. Null: the whole entry. */
  readonly request: number | null;
}

/** Null: the text has neither form. */
export function parseEntryName(text: string): EntryName | null {
  const parts = /^(\d{1,3}):([1-9]\d{0,14})(?::([1-9]\d{0,6}))?$/.exec(text);
  if (parts === null) return null;
  const request = parts[3] === undefined ? null : Number(parts[3]);
  return { group: Number(parts[1]), index: Number(parts[2]), request };
}

export const entryNameText = ({ group, index, request }: EntryName): string =>
  request === null ? `${group}:${index}` : `${group}:${index}:${request}`;
