/**
 * Builds a release into dist/ (docs/internals/releasing.md).
 *
 * It works on a temporary copy of the files that git tracks and sets the version there. So the clone
 * stays unchanged, and a failed run leaves no part of a release.
 */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import fs from 'node:fs';
import { join, resolve } from 'node:path';
import { platformName } from '../../src/runtime/native/platform.ts';
import { archive, presentClients, setVersion } from './clients.ts';
import { buildContents } from './contents.ts';
import { buildExecutable } from './executable.ts';
import { PLATFORMS, toolsFor } from './helpers.ts';
import { DebianArchive, hostLibraries } from './libraries.ts';
import { releaseNotes } from './notes.ts';
import { billOfMaterials, licenceTexts, partsOf } from './parts.ts';
import { download, isInstalled, pack, run, say, temporaryFolder } from './run.ts';

const USAGE = `usage: scripts/release.sh vX.Y.Z           every file of a release, in dist/
       scripts/release.sh vX.Y.Z --check   the same, but only if \`npm run ci:full\` passes first
       scripts/release.sh --host           only this machine's executable, as dist/kv`;
const TAG = /^v(0|[1-9]\d*)\.(0|[1-9]\d*)\.(0|[1-9]\d*)(-(alpha|beta|rc)\.\d+)?$/;
const ARCHIVED = [
  'README.md',
  'CHANGELOG.md',
  'SECURITY.md',
  'CONTRIBUTING.md',
  'LICENSE',
  'docs',
  'deploy',
];
const DIST = resolve('dist');

async function buildHost(): Promise<void> {
  requireTools(toolsFor(platformName()));
  await buildContents([platformName()], false);
  fs.mkdirSync(DIST, { recursive: true });
  const libraries = hostLibraries();
  if (libraries === null) say('not static: that needs x86-64 or arm64, and glibc 2.34 or newer');
  const output = join(DIST, 'kv');
  buildExecutable({ platform: platformName(), node: process.execPath, libraries, output });
  const parts = partsOf(join(process.execPath, '../..'), compilerVersion(), libraries);
  fs.writeFileSync(`${output}-licenses.txt`, licenceTexts(parts));
  console.log('dist/kv');
}

async function buildRelease(version: string, isChecked: boolean): Promise<void> {
  const platforms = PLATFORMS.map(({ name }) => name);
  const clients = presentClients();
  const tools = ['git', 'tar', 'apt-get', 'dpkg-deb'];
  requireTools([...tools, ...platforms.flatMap(toolsFor), ...clients.map(({ tool }) => tool)]);
  const notes = releaseNotes(fs.readFileSync('CHANGELOG.md', 'utf8'), version);
  if (notes === null)
    throw new Error(`CHANGELOG.md has nothing under [${version}] or [Unreleased]`);
  if (isChecked) runFullChecks();
  else say('no checks run; before you publish, use --check');

  using work = temporaryFolder();
  const output = join(work.path, 'output');
  fs.mkdirSync(output);
  enterCopy(join(work.path, 'source'));
  setVersion('package.json', version);
  for (const { folder, manifest } of clients) {
    if (manifest !== null) setVersion(join(folder, manifest), version);
  }

  say('building the npm package');
  await buildContents(platforms);
  // These serve only a clone. npm would warn users about the script `prepare`.
  run('npm', ['pkg', 'delete', 'scripts', 'devDependencies']);
  await pack(['--ignore-scripts'], output);
  say('building the executables and their archive');
  await buildBinaries(version, work.path, output);
  for (const client of clients) {
    say(`packing ${client.folder}`);
    await client.pack(version, output);
  }
  fs.writeFileSync(join(output, `apex-kv-v${version}-notes.md`), notes);
  deliver(output);
}

function runFullChecks(): void {
  const { status } = spawnSync('npm', ['run', 'ci:full'], { stdio: 'inherit' });
  // The test of the production guide builds these, and they are no part of a release.
  for (const file of ['kv', 'kv-licenses.txt']) fs.rmSync(join(DIST, file), { force: true });
  if (status !== 0) throw new Error('`npm run ci:full` has failed, so no release was built');
}

function requireTools(tools: readonly string[]): void {
  const missing = [...new Set(tools)].filter((tool) => !isInstalled(tool));
  if (missing.length > 0)
    throw new Error(`install ${missing.join(', ')} (docs/internals/releasing.md)`);
}

const compilerVersion = (): string => run('c++', ['-dumpfullversion', '-dumpversion']).trim();

function enterCopy(folder: string): void {
  const tracked = run('git', ['ls-files', '-z']).split('\0').filter(fs.existsSync);
  for (const file of tracked) fs.cpSync(file, join(folder, file), { verbatimSymlinks: true });
  fs.symlinkSync(resolve('node_modules'), join(folder, 'node_modules'));
  process.chdir(folder);
}

async function buildBinaries(version: string, work: string, output: string): Promise<void> {
  const name = `apex-kv-v${version}`;
  const specs = PLATFORMS.map(({ node }) => `${node}@${process.versions.node}`);
  const nodes = await Promise.all(specs.map((spec) => download(spec, work)));
  const debian = new DebianArchive(join(work, 'debian'));
  const libraries = debian.libraries();
  for (const [at, { name: platform, label }] of PLATFORMS.entries()) {
    const node = join(nodes[at]!, 'bin/node');
    const file = join(output, `${name}-${label}`);
    buildExecutable({ platform, node, libraries: libraries[at]!, output: file });
  }
  const parts = partsOf(nodes[0]!, compilerVersion(), libraries[0]!);
  fs.writeFileSync(join(output, `${name}-licenses.txt`), licenceTexts(parts));
  fs.writeFileSync(join(output, `${name}.cdx.json`), billOfMaterials(version, parts));

  const folder = join(work, name);
  for (const file of fs.globSync(`${name}*`, { cwd: output })) {
    fs.cpSync(join(output, file), join(folder, file));
  }
  for (const path of ARCHIVED.filter(fs.existsSync)) {
    fs.cpSync(path, join(folder, path), { recursive: true });
  }
  fs.cpSync('lib/kv.1', join(folder, 'kv.1'));
  archive(work, name, join(output, `${name}.tar.gz`));

  const sources = `${name}-library-sources`;
  debian.saveSources(libraries[0]!, join(work, sources));
  run('tar', [
    '--owner=0',
    '--group=0',
    '-cf',
    join(output, `${sources}.tar`),
    '-C',
    work,
    sources,
  ]);
}

/** Adds the checksums and copies everything to dist/. */
function deliver(output: string): void {
  const sums = fs.readdirSync(output).map((file) => {
    const bytes = fs.readFileSync(join(output, file));
    console.log(`${(bytes.length / 1e6).toFixed(2).padStart(7)} MB  dist/${file}`);
    return `${createHash('sha256').update(bytes).digest('hex')}  ${file}\n`;
  });
  fs.writeFileSync(join(output, 'SHA256SUMS'), sums.join(''));
  fs.cpSync(output, DIST, { recursive: true });
}

const [what = '', ...rest] = process.argv.slice(2);
const isChecked = TAG.test(what) && rest[0] === '--check';
if (rest.length > Number(isChecked) || (what !== '--host' && !TAG.test(what))) {
  say(USAGE);
  process.exit(what === '--help' ? 0 : 2);
}
try {
  await (what === '--host' ? buildHost() : buildRelease(what.slice(1), isChecked));
} catch (error) {
  say(`release.sh: ${error instanceof Error ? error.message : error}`);
  process.exitCode = 1;
}
