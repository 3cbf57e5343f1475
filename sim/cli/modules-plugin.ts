/** The bundler plugin that puts the modules of Lua and Snowball into a bundle, since a browser cannot read their files. */
import { readModule as readLua } from '../../src/lua/module-file.ts';
import { readModule as readSnowball } from '../../src/stemmers/module-file.ts';

const READERS = [
  ['/src/lua/module-file.ts', readLua],
  ['/src/stemmers/module-file.ts', readSnowball],
] as const;

export const modulesPlugin = {
  name: 'wasm-modules',
  enforce: 'pre',
  load(id: string): string | null {
    const read = READERS.find(([file]) => id.endsWith(file))?.[1];
    if (read === undefined) return null;
    const base64 = Buffer.from(read()).toString('base64');
    return `export const readModule = () => Uint8Array.from(atob('${base64}'), (c) => c.charCodeAt(0));`;
  },
} as const;
