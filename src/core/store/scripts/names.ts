/** The SHA-1 of a source. Some libraries send the same short scripts with every EVAL. */
import { equalRanges } from '../../../base/copy.ts';
import { sha1Hex } from '../../../base/sha1.ts';
import { latin1, latin1Bytes } from '../../commands/arguments.ts';

const KEPT_MAX = 64;
const KEPT_SOURCE_BYTES_MAX = 4096;

export interface Name {
  readonly sha: string;
  /** The same as bytes. */
  readonly key: Uint8Array;
}

export class Names {
  /** The latest source of each length. */
  readonly #kept = new Map<number, Name & { readonly source: Uint8Array }>();

  of(source: Uint8Array): Name {
    const { length } = source;
    const kept = this.#kept.get(length);
    if (kept !== undefined && equalRanges(kept.source, 0, source, 0, length)) return kept;
    const key = latin1Bytes(sha1Hex(source));
    const name = { sha: latin1(key), key };
    if (length > KEPT_SOURCE_BYTES_MAX) return name;
    if (this.#kept.size === KEPT_MAX) this.#kept.clear();
    this.#kept.set(length, { ...name, source: new Uint8Array(source) });
    return name;
  }
}
