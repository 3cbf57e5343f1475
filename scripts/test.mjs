// `npm test` and the other lists of checks. The argument names the list in checks/stages.ts.
import { runScript } from './bootstrap.mjs';

runScript('scripts/checks/main.ts', process.argv.slice(2), { needsDevPackages: true });
