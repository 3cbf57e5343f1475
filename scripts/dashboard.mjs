// Builds the dashboard into ui/dist, unless that is up to date. A node also runs without it.
//
// This file runs on Node 20 and imports nothing that has to be installed first.
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = dirname(dirname(fileURLToPath(import.meta.url)));

/** `node` must run TypeScript. An install without dev packages has no Vite, and gets no dashboard. */
export function buildDashboardOrWarn(node) {
  if (!['ui/build.ts', 'node_modules/vite'].every((path) => existsSync(join(root, path)))) return;
  const built = spawnSync(node, ['ui/build.ts', '--if-stale'], { cwd: root, encoding: 'utf8' });
  if (built.status === 0) return;
  process.stderr.write(`apex-kv: no dashboard: the build failed:\n${built.stdout}${built.stderr}`);
}
