/** Builds what the npm tarball has besides the sources (docs/adr/0019-packages.md). */
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { bundle } from './bundle.ts';
import { writeDeclarations } from './declarations.ts';
import { buildHelpers } from './helpers.ts';
import { run } from './run.ts';

/** Works in the current folder. `platforms` get a native helper. */
export async function buildContents(platforms: readonly string[]): Promise<void> {
  rmSync('lib', { recursive: true, force: true });
  await bundle();
  writeDeclarations();
  writeFileSync('lib/kv.1', run(process.execPath, ['lib/kv.js', 'man']));
  if (existsSync('ui/build.ts')) run(process.execPath, ['ui/build.ts']);
  buildHelpers(platforms);
}
