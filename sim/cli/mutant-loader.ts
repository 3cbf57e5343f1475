/**
 * Injects a mutant into this thread by changing sources as they load.
 *
 * A module loads only once, so call this before the thread imports any file that the mutant edits.
 */
import { readFileSync } from 'node:fs';
import { registerHooks, stripTypeScriptTypes } from 'node:module';
import { type Mutant, mutate } from '../mutants/mutant.ts';
import { ROOT } from './core-hash.ts';

export function loadMutant(mutant: Pick<Mutant, 'id' | 'edits'>): void {
  const files = new Map(mutant.edits.map(({ file }) => [new URL(file, ROOT).href, file]));
  registerHooks({
    load(url, context, nextLoad) {
      const loaded = nextLoad(url, context);
      const file = files.get(url);
      if (file === undefined) return loaded;
      const source = mutate(mutant, file, readFileSync(new URL(url), 'utf8'));
      // In the npm package, Node expects the types to be gone (bin/strip-types.cjs).
      const isStripped = loaded.format === 'module';
      return { ...loaded, source: isStripped ? stripTypeScriptTypes(source) : source };
    },
  });
}
