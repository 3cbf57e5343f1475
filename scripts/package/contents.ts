/** Builds what the npm tarball has besides the sources (docs/internals/adr/0019-packages.md). */
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { bundle } from './bundle.ts';
import { buildHelpers } from './helpers.ts';
import { start } from './run.ts';

/** Works in the current folder. `platforms` get a native helper. */
export async function buildContents(platforms: readonly string[], hasTypes = true): Promise<void> {
  rmSync('lib', { recursive: true, force: true });
  const dashboard = existsSync('ui/build.ts')
    ? start(process.execPath, ['ui/build.ts', '--if-stale'])
    : null;
  await Promise.all([buildHelpers(platforms), dashboard, buildLibrary(hasTypes)]);
}

async function buildLibrary(hasTypes: boolean): Promise<void> {
  await bundle();
  writeFileSync('lib/kv.1', await start(process.execPath, ['lib/kv.js', 'man']));
  if (hasTypes) (await import('./declarations.ts')).writeDeclarations();
}
