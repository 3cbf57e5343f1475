// The first step of `npm start`, `npm test`, `npm run ci` and `npm pack`.
//
// 1. Refuses a Node that is too old, and imports nothing that has to be installed first.
// 2. Runs `npm ci` if node_modules does not match the lockfile. A production install is enough to
//    run nodes.
// 3. Builds the native helper, the dashboard and the bundle at the same time, each if it is outdated.
// 4. Runs the real script and exits with its code.
import './node-version.mjs';
import { spawn, spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';

import { buildDashboardOrWarn } from './dashboard.mjs';
import { CALLER_BUILDS, linkLauncher } from './install.mjs';
import { buildNative, buildNativeOrWarn } from './native.mjs';
import { root, runStep } from './step.mjs';

/** Runs `script` (a path below the repository), and exits with it. */
export async function runScript(script, args, { needsDevPackages = false } = {}) {
  const mustInstall = !isInstalled(needsDevPackages);
  if (mustInstall) install();
  linkLauncher();
  await Promise.all([
    // After the install has warned once, only the code that loads the addon reports a failed build.
    mustInstall ? buildNativeOrWarn() : buildNative(),
    buildDashboardOrWarn(),
    // Without a bundle, the launcher runs the sources.
    runStep('/bin/sh', ['scripts/package/bundle.sh', root]),
  ]);

  const path = [join(root, 'node_modules', '.bin'), process.env.PATH ?? ''].join(delimiter);
  const child = spawn(process.execPath, [join(root, script), ...args], {
    cwd: root,
    stdio: 'inherit',
    env: { ...process.env, PATH: path },
  });
  // Ctrl-C reaches the whole process group, so the child gets it directly. The parent must not exit
  // first. The other signals go to one process and must be forwarded.
  process.on('SIGINT', () => {});
  for (const signal of ['SIGTERM', 'SIGHUP']) process.on(signal, () => child.kill(signal));
  // Without a listener, Node would open its debugger.
  process.on('SIGUSR1', () => {});
  child.on('error', (error) => fail(error.message));
  child.on('exit', (code, signal) => process.exit(code ?? (signal === 'SIGINT' ? 130 : 143)));
}

/** True when node_modules holds every package of the lockfile that this platform must have. */
function isInstalled(withDevPackages) {
  const wanted = packagesIn(join(root, 'package-lock.json'));
  const present = packagesIn(join(root, 'node_modules', '.package-lock.json'));
  if (wanted === null) fail('package-lock.json is missing or damaged');
  if (present === null) return false;
  return Object.entries(wanted).every(
    ([name, entry]) =>
      name === '' ||
      entry.optional === true ||
      (entry.dev === true && !withDevPackages) ||
      present[name]?.version === entry.version,
  );
}

function packagesIn(file) {
  if (!existsSync(file)) return null;
  try {
    return JSON.parse(readFileSync(file, 'utf8')).packages;
  } catch (error) {
    process.stderr.write(`${file}: ${error.message}\n`);
    return null;
  }
}

function install() {
  // NODE_ENV=production would make npm omit the dev packages, which build the bundle and the dashboard.
  const args = ['ci', '--include=dev'];
  process.stderr.write(`npm ${args.join(' ')}\n`);
  const done = spawnSync('npm', [...args, '--loglevel=error'], {
    cwd: root,
    // Standard output belongs to the script that follows.
    stdio: ['ignore', 2, 2],
    env: { ...process.env, [CALLER_BUILDS]: '1' },
  });
  if (done.error !== undefined) fail(`npm does not start: ${done.error.message}`);
  if (done.status !== 0) fail(`npm ${args.join(' ')} failed`);
}

function fail(message) {
  process.stderr.write(`apex-kv: ${message}\n`);
  process.exit(1);
}
