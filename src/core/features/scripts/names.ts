/** The SHA-1 of a source. Some libraries send the same short scripts with every EVAL. */
import { equalRanges } from '../../../base/copy.ts';
import { sha1Hex } from '../../../base/sha1.ts';
import { latin1Bytes } from '../../commands/arguments.ts';

const KEPT_MAX = 64;
const KEPT_SOURCE_BYTES_MAX = 4096;

export class Names {
  /** The latest source of each length. */
  readonly #kept = new Map<number, { readonly source: Uint8Array; readonly name: Uint8Array }>();

  /** In hexadecimal. */
  of(source: Uint8Array): Uint8Array {
    const { length } = source;
    const kept = this.#kept.get(length);
    if (kept !== undefined && equalRanges(kept.source, 0, source, 0, length)) return kept.name;
    const name = latin1Bytes(sha1Hex(source));
    if (length > KEPT_SOURCE_BYTES_MAX) return name;
    if (this.#kept.size === KEPT_MAX) this.#kept.clear();
    this.#kept.set(length, { name, source: new Uint8Array(source) });
    return name;
  }
}
