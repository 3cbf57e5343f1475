// `npm pack` runs this first (package.json, prepack).
import { runScript } from './bootstrap.mjs';

await runScript('scripts/package/prepack.ts', [], { needsDevPackages: true });
