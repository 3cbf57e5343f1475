/**
 * Warns about long source files, which may still have one job. Fails for those that are too long.
 *
 * Usage: node scripts/checks/file-sizes.ts [FOLDER …]
 */
import { readFileSync } from 'node:fs';

import { sourceFiles } from '../../test/tree/sources.ts';

const LINES_ADVISED = 400;
const LINES_MAX = 600;

const args = process.argv.slice(2);
const folders = args.length > 0 ? args : ['src', 'sim', 'scripts', 'test'];

for (const file of folders.flatMap(sourceFiles)) {
  const lines = readFileSync(file, 'utf8').split('\n').length - 1;
  if (lines > LINES_MAX) {
    console.log(`FAIL ${file}: ${lines} lines (the limit is ${LINES_MAX}); split it by its jobs`);
    process.exitCode = 1;
  } else if (lines > LINES_ADVISED) {
    console.log(`${file}: ${lines} lines (over ${LINES_ADVISED}); split it if it has several jobs`);
  }
}
