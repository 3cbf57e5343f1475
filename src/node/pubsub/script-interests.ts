/** Finds the source of the script that a command runs, and remembers what it sees of subscribers. */

import { type Arguments, latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import type { Command } from '../../core/commands/row.ts';
import type { StoreState } from '../../core/engine/state.ts';
import {
  librariesRevision,
  loadedSource,
  SHA_BYTES,
  SOURCE_BYTES_MAX,
  storedLibraries,
} from '../../core/features/scripts/public.ts';
import { type Interest, interestOf, UNKNOWN_SOURCE } from './script-sources.ts';

const SOURCES_KEPT = 256;
/** A longer source of EVAL is not cached, so it is read at each call. */
const KEPT_SOURCE_BYTES_MAX = 16 * 1024;

/** What the latest sources see: by their text, their SHA-1, or the name of a function. */
export class ScriptInterests {
  readonly #known = new Map<string, Interest>();

  of(store: StoreState, { name }: Command, args: Arguments): Interest {
    const isByText = name === 'eval' || name === 'eval_ro';
    if (args.bytes[1]! > (isByText ? SOURCE_BYTES_MAX : KEPT_SOURCE_BYTES_MAX))
      return UNKNOWN_SOURCE;
    const word = args.text(1);
    if (isByText)
      return this.#find(word.length > KEPT_SOURCE_BYTES_MAX ? null : `text ${word}`, () => word);
    if (name.startsWith('fcall')) {
      const key = `function ${store.config.group} ${librariesRevision(store)} ${word}`;
      return this.#find(key, () => librariesNaming(store, word));
    }
    return this.#find(`sha ${word}`, () => {
      const source = loadedSource(store, latin1Bytes(word.toLowerCase().padEnd(SHA_BYTES)));
      return source === null ? null : latin1(source);
    });
  }

  /** A source without a key is not kept. One that this replica lacks may have been loaded a moment ago. */
  #find(key: string | null, sourceOf: () => string | null): Interest {
    const known = key === null ? undefined : this.#known.get(key);
    if (known !== undefined) return known;
    const source = sourceOf();
    if (source === null) return UNKNOWN_SOURCE;
    const interest = interestOf(source);
    if (this.#known.size === SOURCES_KEPT) this.#known.clear();
    if (key !== null) this.#known.set(key, interest);
    return interest;
  }
}

/** The sources of the libraries in which the function's name occurs, or null. */
function librariesNaming(store: StoreState, name: string): string | null {
  const all = storedLibraries(store).map(latin1);
  return all.filter((text) => text.toLowerCase().includes(name.toLowerCase())).join('\n') || null;
}
