/** Installs this repository's HEAD by a git URL, and uses it. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { download } from '../../../scripts/package/run.ts';
import { systemTest } from '../harness/fixture.ts';
import { output, REPOSITORY, succeed } from '../harness/programs.ts';
import { environmentWith, installTests } from './installs.ts';

const HEAD = (await output(['git', 'rev-parse', 'HEAD'])).trim();
const SPEC = `git+${pathToFileURL(REPOSITORY)}#${HEAD}`;

for (const major of [11, 12]) {
  systemTest(`global: the line of the manual installs it with npm ${major}`, async (fixture) => {
    const page = readFileSync(join(REPOSITORY, 'docs/operate/install.md'), 'utf8');
    const words = /^npm (install .*) git\+https:/m.exec(page)![1]!.split(' ');
    const [cwd, env] = [fixture.emptyFolder(), environmentWith(fixture, process.execPath)];
    const npm = join(await download(`npm@${major}`, cwd), 'bin/npm-cli.js');
    await succeed([process.execPath, npm, ...words, '--prefix', cwd, SPEC], { cwd, env });
    assert.match(await output([join(cwd, 'bin/kv'), '--help'], { env }), /^Usage: kv/);
  });
}

installTests({ spec: async () => SPEC, isPacked: false });
