/** The keys of an index in the order of their bytes, as a running command sees them. */
import { compareBytes } from '../../../base/bytes.ts';
import type { Span } from '../../commands/collection.ts';

/** The keys from `low` on, and before `high`. All have the prefix of the index that is read. */
export interface Bounds {
  readonly low: Uint8Array;
  /** Null: there is no end. */
  readonly high: Uint8Array | null;
}

export function boundsOf(prefix: Uint8Array): Bounds {
  let length = prefix.length;
  while (length > 0 && prefix[length - 1] === 0xff) length--;
  if (length === 0) return { low: prefix, high: null };
  // The slice of a Buffer would be a view.
  const high = new Uint8Array(prefix.subarray(0, length));
  high[length - 1]!++;
  return { low: prefix, high };
}

export const isWithin = (name: Uint8Array, { low, high }: Bounds): boolean =>
  compareBytes(name, low) >= 0 && (high === null || compareBytes(name, high) < 0);

/** It is valid until the walk goes on. */
export interface OrderedKey {
  readonly name: Span;
  readonly type: number;
  readonly revision: number;
  /** Only for a string. */
  value(): Span | null;
}
