// Prepares a clone: links ./build/kv to the launcher, and builds the native helper and the
// dashboard. npm runs this after `npm install` in a clone (package.json, prepare), and never when it
// installs the packed tarball.
//
// This file imports nothing that has to be installed first.
import './node-version.mjs';
import { existsSync, mkdirSync, realpathSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { buildDashboardOrWarn } from './dashboard.mjs';
import { buildNativeOrWarn } from './native.mjs';
import { root } from './step.mjs';

/** bootstrap.mjs sets this variable for the `npm ci` that it runs, because it builds afterwards. */
export const CALLER_BUILDS = 'APEX_CALLER_BUILDS';

/** Replaces an older ./build/kv by a rename, because a shell may be reading it. */
export function linkLauncher() {
  const link = join(root, 'build', 'kv');
  if (existsSync(link) && realpathSync(link) === join(root, 'bin', 'kv')) return;
  const draft = `${link}.${process.pid}`;
  mkdirSync(dirname(link), { recursive: true });
  symlinkSync('../bin/kv', draft);
  renameSync(draft, link);
}

/** The scripts with which users report troubles start a clone's Node as node_modules/.bin/node. */
function linkNode() {
  const link = join(root, 'node_modules', '.bin', 'node');
  mkdirSync(dirname(link), { recursive: true });
  rmSync(link, { force: true });
  symlinkSync(process.execPath, link);
}

if (import.meta.main) {
  linkLauncher();
  linkNode();
  if (process.env[CALLER_BUILDS] === undefined) {
    await Promise.all([buildNativeOrWarn(), buildDashboardOrWarn()]);
  }
}
