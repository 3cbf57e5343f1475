// `npm test` and the other lists of checks. checks/main.ts describes the arguments.
import { runScript } from './bootstrap.mjs';

await runScript('scripts/checks/main.ts', process.argv.slice(2), { needsDevPackages: true });
