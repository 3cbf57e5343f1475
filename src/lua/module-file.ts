/** Reads Lua's module. In a browser, `sim/cli/modules-plugin.ts` replaces this file. */

/** An import of `node:fs` would keep the simulator from being checked for a browser. */
declare const process: {
  getBuiltinModule(name: 'node:fs'): { readFileSync(path: string): Uint8Array };
  getBuiltinModule(name: 'node:module'): {
    createRequire(from: string): { resolve(name: string): string };
  };
};

export function readModule(): Uint8Array {
  const { url } = import.meta as unknown as { readonly url: string };
  const require = process.getBuiltinModule('node:module').createRequire(url);
  const path = require.resolve('wasmoon-lua5.1/dist/liblua5.1.wasm');
  return process.getBuiltinModule('node:fs').readFileSync(path);
}
