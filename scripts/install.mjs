// Prepares a clone: links ./build/kv to the launcher, and builds the native helper and the
// dashboard. npm runs this after `npm install` in a clone (package.json, prepare), and never when it
// installs the packed tarball.
//
// This file runs on Node 20 and imports nothing that has to be installed first.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, realpathSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

import { buildDashboardOrWarn } from './dashboard.mjs';
import { buildNativeOrWarn } from './native.mjs';

const root = dirname(dirname(fileURLToPath(import.meta.url)));

/** bin/kv and `engines` in package.json have the same number. */
export const NODE_MAJOR_MIN = 24;
/** bootstrap.mjs sets this variable for the `npm ci` that it runs, because it builds afterwards. */
export const CALLER_BUILDS = 'APEX_CALLER_BUILDS';
const packagedNode = join(root, 'node_modules', '.bin', 'node');

/** Replaces an older ./build/kv by a rename, because a shell may be reading it. */
export function linkLauncher() {
  const link = join(root, 'build', 'kv');
  if (existsSync(link) && realpathSync(link) === join(root, 'bin', 'kv')) return;
  const draft = `${link}.${process.pid}`;
  mkdirSync(dirname(link), { recursive: true });
  symlinkSync('../bin/kv', draft);
  renameSync(draft, link);
}

/** Returns a Node that runs TypeScript: the packaged one, or else this one. Null: there is none. */
export function newEnoughNode() {
  unlinkBrokenNode();
  return [packagedNode, process.execPath].find(isNewEnough) ?? null;
}

export function isNewEnough(node) {
  if (!existsSync(node)) return false;
  const asked = spawnSync(node, ['--version'], { encoding: 'utf8' });
  return asked.status === 0 && Number.parseInt(asked.stdout.slice(1), 10) >= NODE_MAJOR_MIN;
}

/**
 * The packaged Node needs a recent glibc. Where it cannot run, its link hides the machine's Node
 * from every npm script. So package.json starts this code with npm's own Node.
 */
function unlinkBrokenNode() {
  if (!existsSync(packagedNode) || spawnSync(packagedNode, ['--version']).status === 0) return;
  rmSync(packagedNode, { force: true });
  process.stderr.write(
    "apex-kv: the npm package `node` does not run here; using the machine's Node\n",
  );
}

if (realpathSync(process.argv[1]) === fileURLToPath(import.meta.url)) {
  const node = newEnoughNode();
  linkLauncher();
  if (process.env[CALLER_BUILDS] === undefined) {
    await Promise.all([buildNativeOrWarn(), node !== null && buildDashboardOrWarn(node)]);
  }
}
