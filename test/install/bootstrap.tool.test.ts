/** The real npm and our install scripts, in a small project whose only package is a local one. */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';

const STARTED = { status: 0, stdout: expect.stringContaining('started') };

let root: string;

function write(path: string, text: string): void {
  fs.mkdirSync(dirname(join(root, path)), { recursive: true });
  fs.writeFileSync(join(root, path), text, { mode: 0o755 });
}

function run(line: string) {
  const { PATH } = process.env;
  const env = {
    PATH: [join(root, 'bin'), dirname(process.execPath), PATH].join(delimiter),
    HOME: root,
    NODE_ENV: 'production',
    npm_config_offline: 'true',
  };
  return spawnSync(line, { cwd: root, env, shell: true, encoding: 'utf8' });
}

/** Writes a project with one dev package. */
function writeProject(): void {
  const { scripts } = JSON.parse(fs.readFileSync('package.json', 'utf8'));
  const project = { type: 'module', scripts, devDependencies: { tool: 'file:tool' } };
  write('package.json', JSON.stringify(project));
  write('.npmrc', 'install-links=true\naudit=false\nupdate-notifier=false\n');
  const tool = { name: 'tool', version: '1.0.0' };
  write('tool/package.json', JSON.stringify(tool));
  expect(run('npm install --package-lock-only --ignore-scripts')).toMatchObject({ status: 0 });
}

beforeEach(() => {
  root = fs.mkdtempSync(join(tmpdir(), 'apex-kv-bootstrap-'));
  for (const file of fs.globSync('{scripts/*.mjs,bin/*}'))
    write(file, fs.readFileSync(file, 'utf8'));
  for (const folder of ['src', 'scripts/cluster', 'scripts/checks']) {
    write(`${folder}/main.ts`, "console.log('started');");
  }
});
afterEach(() => fs.rmSync(root, { recursive: true }));

test('with NODE_ENV=production, npm start installs once, dev packages included', () => {
  writeProject();
  expect(run('npm start')).toMatchObject(STARTED);
  expect(fs.existsSync(join(root, 'node_modules/tool'))).toBe(true);
  expect(run('npm start')).toMatchObject({
    ...STARTED,
    stderr: expect.not.stringContaining('npm ci'),
  });
});

test('an install without dev packages is enough to start, and the tests complete it', () => {
  writeProject();
  write('node_modules/.package-lock.json', '{"packages":{}}');
  write('build/kv', 'an outdated launcher');
  expect(run('node scripts/start.mjs')).toMatchObject({ ...STARTED, stderr: '' });
  expect(run('build/kv')).toMatchObject(STARTED);
  expect(run('node scripts/test.mjs')).toMatchObject(STARTED);
  expect(fs.existsSync(join(root, 'node_modules/tool'))).toBe(true);
});

test.each(['npm start', 'npm test', 'npm install', 'bin/kv', 'bin/apex-kv.cjs'])(
  '%s says that Node is too old',
  (line) => {
    writeProject();
    const disguise = `Object.defineProperty(process, 'version', { value: 'v24.1.0' });
      Object.defineProperty(process.versions, 'node', { value: '24.1.0' });`;
    write('old.cjs', disguise);
    const old = `[ "$1" != --version ] || exec echo v24.1.0
      exec '${process.execPath}' --require '${root}/old.cjs' "$@"`;
    write('bin/node', `#!/bin/sh\n${old}\n`);
    expect(run(line)).toMatchObject({
      status: 1,
      stderr: expect.stringContaining('needs Node 26 or newer, found v24.1.0'),
    });
  },
);
