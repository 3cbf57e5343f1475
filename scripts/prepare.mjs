// The first step of scripts/dev-run.sh: installs missing packages and checks that `kv` runs.
import { runScript } from './bootstrap.mjs';

await runScript('src/main.ts', ['--version']);
