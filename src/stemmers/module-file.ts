/** Reads Snowball's module. In a browser, `sim/cli/modules-plugin.ts` replaces this file. */

/** An import of `node:fs` would keep the simulator from being checked for a browser. */
declare const process: {
  getBuiltinModule(name: 'node:fs'): {
    existsSync(path: string): boolean;
    readFileSync(path: string): Uint8Array;
  };
  getBuiltinModule(name: 'node:module'): {
    createRequire(from: string): { resolve: { paths(name: string): string[] } };
  };
};

const FILE = 'multilingual-stemmer/dist/browser/index_bg.wasm';

export function readModule(): Uint8Array {
  const { url } = import.meta as unknown as { readonly url: string };
  const { existsSync, readFileSync } = process.getBuiltinModule('node:fs');
  // The package does not export the file, so `resolve` itself would refuse it.
  const folders = process.getBuiltinModule('node:module').createRequire(url).resolve.paths(FILE);
  return readFileSync(`${folders.find((it) => existsSync(`${it}/${FILE}`)) ?? folders[0]}/${FILE}`);
}
