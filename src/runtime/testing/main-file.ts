/** The file with which a test starts `kv` as a process: `spawn(process.execPath, [MAIN, …])`. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';

const ROOT = join(import.meta.dirname, '../../..');
const built = spawnSync('/bin/sh', [join(ROOT, 'scripts/package/bundle.sh'), ROOT]);

/** The clone's bundle, as bin/kv runs it, or the sources if the bundle cannot be built. */
export const MAIN = join(ROOT, built.status === 0 ? 'build/lib/kv.js' : 'src/main.ts');
