/**
 * Installs and uses the packages (docs/internals/releasing.md).
 *
 *   check.ts tarball [FILE]   the npm tarball; packs it if FILE is not given
 *   check.ts git              this repository's HEAD, by a git URL; also by install.md's own line
 *   check.ts static FILE      an executable in an empty root, and on this system; needs root
 *   check.ts run COMMAND…     an executable, perhaps behind another program
 *   check.ts serve COMMAND…   the same without the simulator, which is too slow under qemu
 *
 * With --short it packs only this machine's helper, installs only on the oldest Node, and
 * `kv --test` has one seed.
 *
 * An install uses npm 12 without scripts, in an empty folder, with no compiler on the PATH.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { download, pack, run, say, start, temporaryFolder } from '../../../scripts/package/run.ts';
import {
  exerciseCluster,
  exerciseS3,
  exerciseSelfTest,
  exerciseSimulator,
  exerciseTestServer,
  type Installation,
  simulateInClone,
} from './exercise.ts';
import { exercisePortable } from './portable.ts';
import { checkStatic } from './static.ts';

/** What the launcher and git need. */
const SYSTEM_TOOLS = ['sh', 'dirname', 'readlink', 'git', 'basename', 'sed', 'uname'];

using work = temporaryFolder();

const args = process.argv.slice(2);
const isShort = args.at(-1) === '--short';
if (isShort) Object.assign(process.env, { APEX_PACK: 'host' });

async function step<Result>(name: string, work: Promise<Result>): Promise<Result> {
  const began = performance.now();
  const result = await work;
  say(`ok    ${name} (${((performance.now() - began) / 1000).toFixed(1)} s)`);
  return result;
}

const nodeOf = async (major: number): Promise<string> =>
  join(await download(`node-linux-${process.arch}@${major}`, work.path), 'bin/node');

/** Everything runs side by side, except for the portable step and the clusters. */
async function checkInstalls(packing: Promise<string>, isPacked: boolean): Promise<void> {
  const downloads = [download('npm@12', work.path), nodeOf(20), nodeOf(24)] as const;
  const [spec, npm, tooOld, oldest, reference] = await step(
    'the package, and the other versions of Node',
    Promise.all([packing, ...downloads, simulateInClone()]),
  );
  const install = async (node: string) => {
    const cwd = fs.mkdtempSync(join(work.path, 'a project '));
    const env = environmentWith(node);
    const flags = ['--prefix', '.', '--ignore-scripts', '--allow-git=root', '--no-audit'];
    await start(node, [join(npm, 'bin/npm-cli.js'), 'install', ...flags, spec], { cwd, env });
    return { node, command: [join(cwd, 'node_modules/.bin/kv')] as const, cwd, env, isPacked };
  };
  const nodes = isShort ? [oldest] : [oldest, process.execPath];
  const installs = await step('installs', Promise.all(nodes.map(install)));
  for (const { node, ...installation } of installs) {
    const version = run(node, ['--version']).trim();
    await step(`a cluster on Node ${version}`, exerciseCluster(installation));
    const env = environmentWith(tooOld);
    const refusal = spawnSync(installation.command[0], { env, encoding: 'utf8' });
    assert.match(refusal.stderr, /^kv: needs Node 24 or newer, found v20\./);
  }
  // `kv status` waits only two seconds, so this step must not share the cores with the simulators.
  if (isPacked) await step('without Linux tools', exercisePortable(oldest, installs[0]!.cwd));
  const checks: Promise<void>[] = [];
  for (const { node, ...installation } of installs) {
    checks.push(exerciseSelfTest(installation, isShort ? 1 : undefined));
    checks.push(exerciseSimulator(installation, reference));
    checks.push(exerciseTestServer(installation));
    if (isPacked) checks.push(exerciseLibrary(node, installation.cwd, node === oldest));
  }
  await step('the self-test, the simulator and the library', Promise.all(checks));
}

/** Runs the line of the manual, with each npm that it is for. */
async function checkGlobalInstall(spec: string): Promise<void> {
  const [, flags] = /^npm (install .*) git\+https:/m.exec(
    fs.readFileSync('docs/operate/install.md', 'utf8'),
  )!;
  const env = environmentWith(process.execPath);
  for (const major of [11, 12]) {
    const prefix = fs.mkdtempSync(join(work.path, 'global-'));
    const npm = join(await download(`npm@${major}`, prefix), 'bin/npm-cli.js');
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

/** Runs the examples of the library's pages. Their types do not depend on the Node. */
async function exerciseLibrary(node: string, cwd: string, checksTypes: boolean): Promise<void> {
  const pages = ['docs/develop/library.md', 'docs/develop/testing.md'].map((path) =>
    fs.readFileSync(path, 'utf8'),
  );
  const examples = pages.join('').matchAll(/^```ts\n(.*?)^```/gms);
  const files = [...examples].map(([, source], at) => {
    fs.writeFileSync(join(cwd, `example-${at}.mts`), source!);
    return `example-${at}.mts`;
  });
  assert.notEqual(files.length, 0);
  const types = ['--typeRoots', resolve('node_modules/@types'), '--types', 'node'];
  const settings = ['--noEmit', '--strict', '--module', 'nodenext', '--lib', 'esnext', ...types];
  if (checksTypes) await start(resolve('node_modules/.bin/tsc'), [...settings, ...files], { cwd });
  for (const file of files) await start(node, [file], { cwd, timeout: 120_000 });
}

async function lintedTarball(given: string | undefined): Promise<string> {
  const tarball = given === undefined ? await pack([], work.path) : resolve(given);
  // Not --strict: it objects to the `exports` of the client's own package.json, which do no harm.
  await start('node_modules/.bin/publint', ['run', tarball]);
  return tarball;
}

const [mode, first, ...rest] = isShort ? args.slice(0, -1) : args;
if (mode === 'tarball') {
  await checkInstalls(lintedTarball(first), true);
} else if (mode === 'git') {
  const spec = `git+${pathToFileURL('.')}#${run('git', ['rev-parse', 'HEAD']).trim()}`;
  await checkGlobalInstall(spec);
  await checkInstalls(Promise.resolve(spec), false);
} else if (mode === 'static' && first !== undefined) {
  await checkStatic(resolve(first), work.path);
} else if ((mode === 'run' || mode === 'serve') && first !== undefined) {
  const absolute = (word: string): string => (fs.existsSync(word) ? resolve(word) : word);
  const command = [absolute(first), ...rest.map(absolute)] as const;
  const { PATH } = process.env;
  const installation: Installation = { command, cwd: work.path, env: { PATH }, isPacked: true };
  await exerciseCluster(installation);
  await exerciseS3(installation);
  await exerciseTestServer(installation);
  if (mode === 'run') {
    await exerciseSelfTest(installation);
    await exerciseSimulator(installation, await simulateInClone());
  }
  say(`ok    ${command.join(' ')}`);
} else {
  say('usage: check.ts tarball [FILE] [--short] | git [--short] | static FILE');
  say('       check.ts run COMMAND… | serve COMMAND…');
  process.exitCode = 2;
}
