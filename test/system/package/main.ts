/**
 * Installs and uses the packages (docs/releasing.md).
 *
 *   check.ts tarball [FILE]   the npm tarball; packs it if FILE is not given
 *   check.ts git              this repository's HEAD, by a git URL; also by install.md's own line
 *   check.ts run COMMAND…     an executable, perhaps behind chroot
 *   check.ts serve COMMAND…   the same without the simulator, which is too slow under qemu
 *
 * With --short, an install runs `kv --test` only on the oldest Node.
 *
 * An install uses npm 12 without scripts, in an empty folder, with no compiler on the PATH.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { download, npmPack, run, say, temporaryFolder } from '../../../scripts/package/run.ts';
import {
  exerciseCluster,
  exerciseSelfTest,
  exerciseSimulator,
  type Installation,
} from './exercise.ts';

/** What the launcher and git need. */
const SYSTEM_TOOLS = ['sh', 'dirname', 'readlink', 'git', 'basename', 'sed', 'uname'];

using work = temporaryFolder();

const args = process.argv.slice(2);
const isShort = args.at(-1) === '--short';

async function checkInstalls(spec: string, isPacked: boolean): Promise<void> {
  const nodeOf = (major: number): string =>
    join(download(`node-linux-${process.arch}@${major}`, work.path), 'bin/node');
  const npm = join(download('npm@12', work.path), 'bin/npm-cli.js');
  const tooOld = nodeOf(20);
  const oldest = nodeOf(24);
  for (const node of [oldest, process.execPath]) {
    const cwd = fs.mkdtempSync(join(work.path, 'a project '));
    const env = environmentWith(node);
    const flags = ['--prefix', '.', '--ignore-scripts', '--allow-git=root'];
    run(node, [npm, 'install', ...flags, spec], { cwd, env });
    const command = [join(cwd, 'node_modules/.bin/kv')] as const;
    await exerciseCluster({ command, cwd, env, isPacked });
    if (node === oldest || !isShort) exerciseSelfTest({ command, cwd, env, isPacked });
    exerciseSimulator({ command, cwd, env, isPacked });
    if (isPacked) exerciseLibrary(node, cwd);
    const refusal = spawnSync(command[0], { env: environmentWith(tooOld), encoding: 'utf8' });
    assert.match(refusal.stderr, /^kv: needs Node 24 or newer, found v20\./);
    say(`ok    Node ${run(node, ['--version']).trim()}`);
  }
}

/** Runs the line of the manual, with each npm that it is for. */
function checkGlobalInstall(spec: string): void {
  const [, flags] = /^npm (install .*) git\+https:/m.exec(
    fs.readFileSync('docs/install.md', 'utf8'),
  )!;
  const env = environmentWith(process.execPath);
  for (const major of [11, 12]) {
    const prefix = fs.mkdtempSync(join(work.path, 'global-'));
    const npm = join(download(`npm@${major}`, prefix), 'bin/npm-cli.js');
    run(process.execPath, [npm, ...flags!.split(' '), '--prefix', prefix, spec], {
      cwd: prefix,
      env,
    });
    assert.match(run(join(prefix, 'bin/kv'), ['--help'], { env }), /^Usage: kv/);
    say(`ok    a global install with npm ${major}`);
  }
}

function environmentWith(node: string): NodeJS.ProcessEnv {
  const folder = fs.mkdtempSync(join(work.path, 'path-'));
  fs.symlinkSync(node, join(folder, 'node'));
  for (const tool of SYSTEM_TOOLS) {
    fs.symlinkSync(run('sh', ['-c', `command -v ${tool}`]).trim(), join(folder, tool));
  }
  return { ...process.env, PATH: folder };
}

/** Type-checks and runs the examples of the library's page. */
function exerciseLibrary(node: string, cwd: string): void {
  const examples = fs.readFileSync('docs/library.md', 'utf8').matchAll(/^```ts\n(.*?)^```/gms);
  const files = [...examples].map(([, source], at) => {
    fs.writeFileSync(join(cwd, `example-${at}.mts`), source!);
    return `example-${at}.mts`;
  });
  assert.notEqual(files.length, 0);
  const types = ['--typeRoots', resolve('node_modules/@types'), '--types', 'node'];
  const settings = ['--noEmit', '--strict', '--module', 'nodenext', '--lib', 'esnext', ...types];
  run(resolve('node_modules/.bin/tsc'), [...settings, ...files], { cwd });
  for (const file of files) run(node, [file], { cwd, timeout: 120_000 });
}

const [mode, first, ...rest] = isShort ? args.slice(0, -1) : args;
if (mode === 'tarball') {
  const tarball = first === undefined ? npmPack([], work.path) : resolve(first);
  // Not --strict: it objects to the `exports` of the client's own package.json, which do no harm.
  run('node_modules/.bin/publint', ['run', tarball]);
  await checkInstalls(tarball, true);
} else if (mode === 'git') {
  const spec = `git+${pathToFileURL('.')}#${run('git', ['rev-parse', 'HEAD']).trim()}`;
  checkGlobalInstall(spec);
  await checkInstalls(spec, false);
} else if ((mode === 'run' || mode === 'serve') && first !== undefined) {
  const absolute = (word: string): string => (fs.existsSync(word) ? resolve(word) : word);
  const command = [absolute(first), ...rest.map(absolute)] as const;
  const { PATH } = process.env;
  const installation: Installation = { command, cwd: work.path, env: { PATH }, isPacked: true };
  await exerciseCluster(installation);
  if (mode === 'run') {
    exerciseSelfTest(installation);
    exerciseSimulator(installation);
  }
  say(`ok    ${command.join(' ')}`);
} else {
  say('usage: check.ts tarball [FILE] [--short] | git [--short] | run COMMAND… | serve COMMAND…');
  process.exitCode = 2;
}
