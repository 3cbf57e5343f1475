/** The keys that the setting `redeliver-prefixes` names. A `*` at the end of a prefix is ignored. */
import { equalRanges } from '../../../base/copy.ts';
import { encodeUtf8 } from '../../../base/text.ts';

export class RedeliverPrefixes {
  #texts: readonly string[] = [];
  #prefixes: readonly Uint8Array[] = [];

  /** Takes the setting's value. That costs nothing if it is the same as before. */
  follow(texts: readonly string[]): void {
    if (texts === this.#texts) return;
    this.#texts = texts;
    this.#prefixes = texts.map((text) => encodeUtf8(text.replace(/\*$/, '')));
  }

  covers(source: Uint8Array, at: number, bytes: number): boolean {
    for (const prefix of this.#prefixes) {
      if (bytes >= prefix.length && equalRanges(source, at, prefix, 0, prefix.length)) return true;
    }
    return false;
  }
}
