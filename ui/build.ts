/**
 * Builds the dashboard into one flat folder.
 *
 *   node ui/build.ts [--if-stale] [--out DIR] [--mutant ID]
 *
 * `--if-stale` does nothing if the build is newer than its sources. `--mutant` puts a known bug
 * into the page's simulator (docs/internals/testing.md#the-simulator).
 */
import { globSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';

const ROOT = import.meta.dirname;
const SOURCES = ['index.html', 'build.ts', 'src/**', '../src/**', '../sim/**'];

const { values } = parseArgs({
  options: {
    'if-stale': { type: 'boolean', default: false },
    out: { type: 'string', default: join(ROOT, 'dist') },
    mutant: { type: 'string' },
  },
});
const outDir = resolve(values.out);

const changedAt = (path: string): number => statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;

function isStale(): boolean {
  const builtAt = changedAt(join(outDir, 'index.html'));
  return globSync(SOURCES, { cwd: ROOT }).some((path) => changedAt(join(ROOT, path)) > builtAt);
}

if (!values['if-stale'] || isStale()) {
  const { build } = await import('vite');
  const { mutantPlugin } = await import('../sim/cli/mutant-plugin.ts');
  const { modulesPlugin } = await import('../sim/cli/modules-plugin.ts');
  await build({
    root: ROOT,
    configFile: false,
    base: './',
    logLevel: 'warn',
    define: { MUTANT: JSON.stringify(values.mutant ?? null) },
    worker: { format: 'es', plugins: () => [mutantPlugin(values.mutant), modulesPlugin] },
    build: {
      outDir,
      emptyOutDir: outDir === join(ROOT, 'dist'),
      assetsDir: '',
      // The content security policy allows no data: URL.
      assetsInlineLimit: 0,
      modulePreload: false,
      reportCompressedSize: false,
      rolldownOptions: { checks: { bundlerTimings: false } },
    },
  });
}
