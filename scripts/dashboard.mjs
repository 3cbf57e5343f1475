// Builds the dashboard into ui/dist, unless that is up to date. A node also runs without it.
//
// This file runs on Node 20 and imports nothing that has to be installed first.
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

import { runStep } from './step.mjs';

const root = dirname(dirname(fileURLToPath(import.meta.url)));

/** `node` must run TypeScript. An install without dev packages has no Vite, and gets no dashboard. */
export async function buildDashboardOrWarn(node) {
  if (!['ui/build.ts', 'node_modules/vite'].every((path) => existsSync(join(root, path)))) return;
  const failure = await runStep(node, ['ui/build.ts', '--if-stale']);
  if (failure === null) return;
  process.stderr.write(`apex-kv: no dashboard: the build failed:\n${failure}`);
}
