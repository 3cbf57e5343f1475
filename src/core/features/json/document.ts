/** A JSON key is a collection with one cell, whose value is the document's compact text (ADR 0118). */

import { type Collection, ORDER, type Span } from '../../commands/collection.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { VALUE_BYTES_MAX } from '../../types.ts';
import type { StoredShape } from '../data-type.ts';

/** What TYPE replies for a JSON document. */
export const JSON_TYPE = 'ReJSON-RL';

export const JSON_DOCUMENT: StoredShape = {
  code: 7,
  name: JSON_TYPE,
  orders: [ORDER.POSITION],
  metaBytes: 0,
  staysEmpty: false,
  hasLongValues: true,
};

/** The document must exist. Its text is valid until the document changes or its request ends. */
export function textOf({ cells }: Collection): Span {
  cells.seek(0);
  const { pieces, bytes } = cells.value;
  if (pieces === undefined) return { source: cells.value.source, at: cells.value.at, bytes };
  let whole: Uint8Array | null = null;
  return {
    get source() {
      whole ??= pieces.join();
      return whole;
    },
    at: 0,
    bytes,
    pieces,
  };
}

/** Creates the document or replaces its text, which must be compact. The key keeps its expiry. */
export function storeText({ cells }: Collection, text: Span, keys: KeySpace): void {
  // Beyond the request's limit the request fails as a whole, so the copy can be left out.
  // A text above 8 MiB counts as its pieces are stored.
  if (!keys.charge(text.bytes > VALUE_BYTES_MAX ? 0 : text.bytes)) return;
  if (cells.seek(0)) cells.setValue(text);
  else cells.insert(0, text);
}
