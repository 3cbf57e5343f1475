/**
 * Snowball 3.1.1, from the WebAssembly module of the package multilingual-stemmer. The package's own
 * JavaScript compiles the module when it is imported, so this file calls the module's exports itself.
 */
import { sha1Hex } from '../base/sha1.ts';
import type { Stemmers } from '../core/commands/stemmers.ts';
import { readModule } from './module-file.ts';

declare const WebAssembly: {
  readonly Module: {
    new (bytes: Uint8Array): object;
    imports(module: object): readonly { readonly module: string; readonly name: string }[];
  };
  readonly Instance: new (module: object, imports: object) => { readonly exports: unknown };
};

interface Exports {
  readonly memory: { readonly buffer: ArrayBuffer };
  stemmer_new(language: number): number;
  /** It frees the word. The caller frees the stem. */
  stemmer_stem(
    stemmer: number,
    word: number,
    bytes: number,
  ): readonly [stem: number, bytes: number];
  __wbindgen_malloc(bytes: number, alignment: number): number;
  __wbindgen_free(address: number, bytes: number, alignment: number): void;
}

/** A node with another file could store other stems than its peers. */
const MODULE_SHA1 = '33bd41087676d987c4325ba82e24074be0d5017a';

/** The module knows each language by its place in this list. */
// biome-ignore format: a list
const MODULE_LANGUAGES = [
  'arabic', 'armenian', 'basque', 'catalan', 'czech', 'danish', 'dutch', 'english', 'esperanto',
  'estonian', 'finnish', 'french', 'german', 'greek', 'hindi', 'hungarian', 'indonesian', 'irish',
  'italian', 'lithuanian', 'nepali', 'norwegian', 'persian', 'polish', 'portuguese', 'romanian',
  'russian', 'serbian', 'sesotho', 'spanish', 'swedish', 'tamil', 'turkish', 'yiddish',
];

function load(): { readonly exports: Exports; readonly stemmers: readonly number[] } {
  const binary = readModule();
  if (sha1Hex(binary) !== MODULE_SHA1) {
    throw new Error(
      'multilingual-stemmer is not the package that this version needs. Install it again.',
    );
  }
  const module = new WebAssembly.Module(binary);
  // The module calls its imports only to report a null pointer, and from a start function that it does not need.
  const fail = (): never => {
    throw new Error("Snowball's module has failed");
  };
  const imports = Object.fromEntries(
    WebAssembly.Module.imports(module).map(({ name }) => [name, fail]),
  );
  const exports = new WebAssembly.Instance(module, { './index_bg.js': imports }).exports as Exports;
  return { exports, stemmers: MODULE_LANGUAGES.map((_, place) => exports.stemmer_new(place)) };
}

let loaded: ReturnType<typeof load> | null = null;

/** The stemmers of this thread, for any number of nodes. They load nothing before the first word. */
export const snowball: Stemmers = (language, word) => {
  loaded ??= load();
  const { exports, stemmers } = loaded;
  const address = exports.__wbindgen_malloc(word.length, 1);
  new Uint8Array(exports.memory.buffer, address).set(word);
  const stemmer = stemmers[MODULE_LANGUAGES.indexOf(language)]!;
  const [stemAt, bytes] = exports.stemmer_stem(stemmer, address, word.length);
  const stem = new Uint8Array(exports.memory.buffer, stemAt, bytes).slice();
  exports.__wbindgen_free(stemAt, bytes, 1);
  return stem;
};
