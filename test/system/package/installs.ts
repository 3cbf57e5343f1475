/**
 * Installs an npm package and uses it (docs/internals/releasing.md).
 *
 * An install uses npm 12 without scripts, in an empty folder, with no compiler on the PATH.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { join, resolve } from 'node:path';
import { describe } from 'node:test';
import { download, run, start } from '../../../scripts/package/run.ts';
import { type Fixture, shared, systemTest } from '../harness/fixture.ts';
import { SIZE, sized } from '../harness/size.ts';
import {
  exerciseCluster,
  exerciseSelfTest,
  exerciseSimulator,
  exerciseTestServer,
} from './exercise.ts';
import { exercisePortable } from './portable.ts';

/** What the launcher and git need. */
const SYSTEM_TOOLS = ['sh', 'dirname', 'readlink', 'git', 'basename', 'sed', 'uname'];

/** Undefined: the default of `kv --test`. */
const SELF_TEST_SEEDS = SIZE === 'large' ? undefined : sized(1, 2);

const npm = shared(async ({ folder }) => join(await download('npm@12', folder), 'bin/npm-cli.js'));

export function environmentWith(fixture: Fixture, node: string): NodeJS.ProcessEnv {
  const folder = fixture.emptyFolder();
  fs.symlinkSync(node, join(folder, 'node'));
  for (const tool of SYSTEM_TOOLS) {
    fs.symlinkSync(run('sh', ['-c', `command -v ${tool}`]).trim(), join(folder, tool));
  }
  return { ...process.env, PATH: folder };
}

export interface Source {
  /** What `npm install` is given. */
  readonly spec: () => Promise<string>;
  /** Whether it has the native helper, the dashboard and the library. */
  readonly isPacked: boolean;
}

async function install(fixture: Fixture, { spec, isPacked }: Source) {
  const [cli, wanted] = await Promise.all([npm(), spec()]);
  const cwd = join(fixture.folder, 'a project');
  fs.mkdirSync(cwd);
  const env = environmentWith(fixture, process.execPath);
  const flags = ['--prefix', '.', '--ignore-scripts', '--allow-git=root', '--no-audit'];
  await start(process.execPath, [cli, 'install', ...flags, wanted], { cwd, env });
  return { command: [join(cwd, 'node_modules/.bin/kv')] as const, cwd, env, isPacked };
}

export function installTests(source: Source): void {
  const installed = shared((fixture) => install(fixture, source));

  systemTest('cluster: three nodes serve', async (fixture) =>
    exerciseCluster(fixture, await installed()),
  );
  systemTest('refusal: Node 24 is too old', async (fixture) => {
    const folder = await download(`node-linux-${process.arch}@24`, fixture.folder);
    const env = environmentWith(fixture, join(folder, 'bin/node'));
    const { cwd } = await installed();
    for (const name of ['kv', 'apex-kv']) {
      const refusal = spawnSync(join(cwd, 'node_modules/.bin', name), { env, encoding: 'utf8' });
      assert.match(refusal.stderr, /^kv: needs Node 26 or newer, found v24\./);
    }
  });
  // `kv status` waits only two seconds, so this test must not share the cores with the simulators.
  if (source.isPacked) {
    systemTest('portable: it works without the tools of Linux', async () =>
      exercisePortable(process.execPath, (await installed()).cwd),
    );
  }
  describe('side by side', { concurrency: true }, () => {
    systemTest('self-test: it passes', async () =>
      exerciseSelfTest(await installed(), SELF_TEST_SEEDS),
    );
    systemTest('simulator: it runs as in a clone, and finds a mutant', async () =>
      exerciseSimulator(await installed()),
    );
    systemTest('test-server: it serves', async () => exerciseTestServer(await installed()));
    if (!source.isPacked) return;
    systemTest("library: the manual's examples run", async () =>
      exerciseLibrary((await installed()).cwd),
    );
  });
}

/** Runs the examples of the page on testing. */
async function exerciseLibrary(cwd: string): Promise<void> {
  const page = fs.readFileSync('docs/develop/testing.md', 'utf8');
  const examples = page.matchAll(/^```ts\n(.*?)^```/gms);
  const files = [...examples].map(([, source], at) => {
    fs.writeFileSync(join(cwd, `example-${at}.mts`), source!);
    return `example-${at}.mts`;
  });
  assert.notEqual(files.length, 0);
  const types = ['--typeRoots', resolve('node_modules/@types'), '--types', 'node'];
  const settings = ['--noEmit', '--strict', '--module', 'nodenext', '--lib', 'esnext', ...types];
  await start(resolve('node_modules/.bin/tsc'), [...settings, ...files], { cwd });
  for (const file of files) await start(process.execPath, [file], { cwd, timeout: 120_000 });
}
