// The first step of `npm start`, `npm test`, `npm run ci` and `npm pack`, on the machine's own Node.
//
// 1. Runs on Node 20 and imports nothing that has to be installed first.
// 2. Runs `npm ci` if node_modules does not match the lockfile. A production install is enough to
//    run nodes, if the machine's Node is new enough.
// 3. Finds a Node that runs TypeScript directly (24 or newer): the one from the npm package `node`,
//    or else the current one.
// 4. Builds the native helper, the dashboard and the bundle at the same time, each if it is outdated.
// 5. Runs the real script with that Node and exits with its code.
import { spawn, spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

import { buildDashboardOrWarn } from './dashboard.mjs';
import {
  CALLER_BUILDS,
  isNewEnough,
  linkLauncher,
  NODE_MAJOR_MIN,
  newEnoughNode,
} from './install.mjs';
import { buildNative, buildNativeOrWarn } from './native.mjs';
import { runStep } from './step.mjs';

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const binFolder = join(root, 'node_modules', '.bin');

/** Runs `script` (a path below the repository) under a new enough Node, and exits with it. */
export async function runScript(script, args, { needsDevPackages = false } = {}) {
  // The package `node` is a dev package too, and NODE_ENV=production makes npm omit those.
  const mustInstall = !isInstalled(needsDevPackages || !isNewEnough(process.execPath));
  if (mustInstall) npm('ci', '--include=dev');
  const node = newEnoughNode() ?? rebuiltNode();
  if (node === null) fail(`no Node ${NODE_MAJOR_MIN} or newer here; ${remedy}`);
  linkLauncher();
  await Promise.all([
    // After the install has warned once, only the code that loads the addon reports a failed build.
    mustInstall ? buildNativeOrWarn() : buildNative(),
    buildDashboardOrWarn(node),
    // Without a bundle, the launcher runs the sources.
    runStep('/bin/sh', ['scripts/package/bundle.sh', root, node]),
  ]);

  const path = [binFolder, process.env.PATH ?? ''].join(delimiter);
  const child = spawn(node, [join(root, script), ...args], {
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

const remedy =
  'install one, or run `npm rebuild node` and look at what it says ' +
  '(the package `node` fetches its binary in an install script, and that binary needs glibc)';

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

/** Reruns the install script of the package `node`, with output. It was skipped or failed. */
function rebuiltNode() {
  npm('rebuild', 'node', '--ignore-scripts=false', '--foreground-scripts');
  return newEnoughNode();
}

function npm(...args) {
  process.stderr.write(`npm ${args.join(' ')}\n`);
  // Engine warnings are only noise until the right Node is installed.
  const done = spawnSync('npm', [...args, '--loglevel=error'], {
    cwd: root,
    // Standard output belongs to the script that follows.
    stdio: ['ignore', 2, 2],
    // node_modules/.bin may hold the very binary that is about to be replaced.
    env: { ...process.env, PATH: pathWithoutBin(), [CALLER_BUILDS]: '1' },
  });
  if (done.error !== undefined) fail(`npm does not start: ${done.error.message}`);
  if (done.status !== 0) fail(`npm ${args.join(' ')} failed`);
}

function pathWithoutBin() {
  const folders = (process.env.PATH ?? '').split(delimiter);
  return folders.filter((folder) => folder !== binFolder).join(delimiter);
}

function fail(message) {
  process.stderr.write(`apex-kv: ${message}\n`);
  process.exit(1);
}
