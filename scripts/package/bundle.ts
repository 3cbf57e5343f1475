/**
 * Bundles the `kv` command and the library into lib/. Dependencies and the JavaScript client
 * stay outside: they need no compiling.
 *
 * Each module keeps the `import.meta.url` of its source file. So it finds the dashboard, the native
 * helper and its worker threads' sources at the same relative paths as in a clone.
 */
import { relative } from 'node:path';
import { build, type Plugin } from 'rolldown';

const sourceUrls: Plugin = {
  name: 'source-urls',
  transform(code, id) {
    const path = JSON.stringify(relative('lib', id));
    return code.replaceAll('import.meta.url', `import.meta.resolve(${path})`);
  },
};

export async function bundle(): Promise<void> {
  await build({
    input: { kv: 'src/main.ts', index: 'src/index.ts' },
    platform: 'node',
    external: [/^[^./]/, /\/clients\/js\//],
    plugins: [sourceUrls],
    output: { dir: 'lib', format: 'esm', comments: false },
  });
}
