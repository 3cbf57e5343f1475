/** The bundler plugin that puts Lua's module into a bundle, since a browser cannot read its file. */
import { readModule } from '../../src/lua/module-file.ts';

export const luaPlugin = {
  name: 'lua-module',
  enforce: 'pre',
  load(id: string): string | null {
    if (!id.endsWith('/src/lua/module-file.ts')) return null;
    const base64 = Buffer.from(readModule()).toString('base64');
    return `export const readModule = () => Uint8Array.from(atob('${base64}'), (c) => c.charCodeAt(0));`;
  },
} as const;
