/**
 * Installs an npm package and uses it (docs/internals/releasing.md).
 *
 * An install uses npm 12 without scripts, in an empty folder, with no compiler on the PATH. The
 * short size installs only on the oldest Node.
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

const nodeOf = (major: number) =>
  shared(async ({ folder }) =>
    join(await download(`node-linux-${process.arch}@${major}`, folder), 'bin/node'),
  );

const [tooOldNode, oldestNode] = [nodeOf(20), nodeOf(24)];
const ownNode = async () => process.execPath;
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

const installedOn = (nodeAt: () => Promise<string>, { spec, isPacked }: Source) =>
  shared(async (fixture) => {
    const [node, cli, wanted] = await Promise.all([nodeAt(), npm(), spec()]);
    const cwd = join(fixture.folder, 'a project');
    fs.mkdirSync(cwd);
    const env = environmentWith(fixture, node);
    const flags = ['--prefix', '.', '--ignore-scripts', '--allow-git=root', '--no-audit'];
    await start(node, [cli, 'install', ...flags, wanted], { cwd, env });
    return { node, command: [join(cwd, 'node_modules/.bin/kv')] as const, cwd, env, isPacked };
  });

export function installTests(source: Source): void {
  const oldest = installedOn(oldestNode, source);
  const installs = new Map([['Node 24', oldest]]);
  if (SIZE !== 'short') installs.set("the project's Node", installedOn(ownNode, source));

  for (const [name, installed] of installs) {
    systemTest(`cluster: three nodes serve on ${name}`, async (fixture) =>
      exerciseCluster(fixture, await installed()),
    );
  }
  systemTest('refusal: Node 20 is too old', async (fixture) => {
    const env = environmentWith(fixture, await tooOldNode());
    const refusal = spawnSync((await oldest()).command[0], { env, encoding: 'utf8' });
    assert.match(refusal.stderr, /^kv: needs Node 24 or newer, found v20\./);
  });
  // `kv status` waits only two seconds, so this test must not share the cores with the simulators.
  if (source.isPacked) {
    systemTest('portable: it works without the tools of Linux', async () => {
      const { node, cwd } = await oldest();
      await exercisePortable(node, cwd);
    });
  }
  describe('side by side', { concurrency: true }, () => {
    for (const [name, installed] of installs) {
      systemTest(`self-test: it passes on ${name}`, async () =>
        exerciseSelfTest(await installed(), SELF_TEST_SEEDS),
      );
      systemTest(`simulator: it runs as in a clone, and finds a mutant, on ${name}`, async () =>
        exerciseSimulator(await installed()),
      );
      systemTest(`test-server: it serves on ${name}`, async () =>
        exerciseTestServer(await installed()),
      );
      if (!source.isPacked) continue;
      systemTest(`library: the manual's examples run on ${name}`, async () => {
        const { node, cwd } = await installed();
        await exerciseLibrary(node, cwd, installed === oldest);
      });
    }
  });
}

/** Runs the examples of the page on testing. Their types do not depend on the Node. */
async function exerciseLibrary(node: string, cwd: string, checksTypes: boolean): Promise<void> {
  const page = fs.readFileSync('docs/develop/testing.md', 'utf8');
  const examples = page.matchAll(/^```ts\n(.*?)^```/gms);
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
