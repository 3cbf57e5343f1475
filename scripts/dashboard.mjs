// Builds the dashboard into ui/dist, unless that is up to date. A node also runs without it.
//
// This file imports nothing that has to be installed first.
import { existsSync } from 'node:fs';
import { join } from 'node:path';

import { root, runStep } from './step.mjs';

/** An install without dev packages has no Vite, and gets no dashboard. */
export async function buildDashboardOrWarn() {
  if (!['ui/build.ts', 'node_modules/vite'].every((path) => existsSync(join(root, path)))) return;
  const failure = await runStep(process.execPath, ['ui/build.ts', '--if-stale']);
  if (failure === null) return;
  process.stderr.write(`apex-kv: no dashboard: the build failed:\n${failure}`);
}
