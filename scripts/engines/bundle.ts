/**
 * `npm run sim:bundle`: bundles the simulator, without its command line, for a browser.
 *
 * 1. The bundle has the production machines and the simulated world, with only the types removed.
 *    It is not minified, so stack traces keep their names.
 * 2. Importing a Node module is an error, and no bundle is written.
 */
import { mkdirSync } from 'node:fs';
import { dirname, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { rolldown } from 'rolldown';
import { modulesPlugin } from '../../sim/cli/modules-plugin.ts';

export const ENTRY = fileURLToPath(new URL('./simulator.ts', import.meta.url));
export const BUNDLE = fileURLToPath(new URL('../../build/sim/simulator.js', import.meta.url));

export async function writeBundle(entry: string, file: string): Promise<void> {
  const build = await rolldown({
    input: entry,
    platform: 'browser',
    plugins: [modulesPlugin],
    // A module that a browser cannot resolve stays an import. The check below finds those.
    onwarn: (warning) => {
      if (warning.code === 'UNRESOLVED_IMPORT') throw new Error(warning.message);
    },
  });
  try {
    const { output } = await build.generate({ format: 'esm' });
    const outside = output.flatMap((part) => (part.type === 'chunk' ? part.imports : []));
    if (outside.length > 0) throw new Error(`not available in a browser: ${outside.join(', ')}`);
    mkdirSync(dirname(file), { recursive: true });
    await build.write({ format: 'esm', file });
  } finally {
    await build.close();
  }
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  await writeBundle(ENTRY, BUNDLE);
  console.log(relative(process.cwd(), BUNDLE));
}
