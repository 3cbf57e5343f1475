// The first step of scripts/release.sh.
import { runScript } from './bootstrap.mjs';

await runScript('scripts/package/release.ts', process.argv.slice(2), { needsDevPackages: true });
