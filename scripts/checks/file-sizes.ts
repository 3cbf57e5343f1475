/**
 * Warns about long source files. It fails nothing, because a long file may still have one job.
 *
 * Usage: node scripts/checks/file-sizes.ts [FOLDER …]
 */
import { readFileSync } from 'node:fs';

import { sourceFiles } from '../../test/sources.ts';

const LINES_MAX = 400;

const args = process.argv.slice(2);
const folders = args.length > 0 ? args : ['src', 'sim', 'scripts', 'test'];

for (const file of folders.flatMap(sourceFiles)) {
  const lines = readFileSync(file, 'utf8').split('\n').length - 1;
  if (lines > LINES_MAX) {
    console.log(`${file}: ${lines} lines (over ${LINES_MAX}); split it if it has several jobs`);
  }
}
