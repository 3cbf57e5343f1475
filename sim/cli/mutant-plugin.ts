/**
 * The Vite plugin that injects a mutant into a build of the simulator's page.
 *
 * It changes sources as they load, like mutant-loader.ts.
 */
import { fileURLToPath } from 'node:url';
import { findMutant } from '../mutants/catalogue.ts';
import { mutate } from '../mutants/mutant.ts';

const ROOT = fileURLToPath(new URL('../../', import.meta.url)).replaceAll('\\', '/');

/** The part of Vite's plugin interface that ui/build.ts needs. */
export interface MutantPlugin {
  readonly name: string;
  readonly enforce: 'pre';
  transform(code: string, id: string): string | null;
}

/** Returns null without an id. Throws on an unknown id. */
export function mutantPlugin(id: string | undefined): MutantPlugin | null {
  if (id === undefined || id === '') return null;
  const mutant = findMutant(id);
  if (mutant === null) throw new RangeError(`no mutant is called ${id}`);
  const files = new Set(mutant.edits.map(({ file }) => file));
  return {
    name: `mutant ${mutant.id}`,
    enforce: 'pre',
    transform(code, moduleId) {
      const [path = ''] = moduleId.replaceAll('\\', '/').split('?');
      const file = path.startsWith(ROOT) ? path.slice(ROOT.length) : path;
      return files.has(file) ? mutate(mutant, file, code) : null;
    },
  };
}
