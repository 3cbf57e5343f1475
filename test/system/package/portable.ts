/**
 * Uses the npm package without what macOS or Windows lack: the native helper, /proc, /sys, /dev/shm,
 * a shell and the system's programs. A mount namespace of its own hides them from each process.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { join } from 'node:path';
import { start } from '../../../scripts/package/run.ts';
import { exerciseTestServer } from './exercise.ts';

/** `mount` is in the last one. */
const HIDDEN = 'node_modules/apex-kv/native /sys /dev/shm /proc /bin/';
const HIDE = `for it in ${HIDDEN}; do mount -t tmpfs none $it || exit; done; exec "$@"`;
const LAUNCHER = 'node_modules/.bin/apex-kv';

const TOOLS = [
  'client $ SET greeting hello',
  'status --http $',
  'export keys.jsonl --nodes $',
  'client $ FLUSHALL',
  'import keys.jsonl --nodes $',
  'client $ GET greeting',
];

/** It runs below `kv test-server --`, which sets APEX_NODES. */
const SUITE = `
const { execFileSync } = require('node:child_process');
const { APEX_NODES } = process.env;
require('node:assert')(!['/proc/self', '/bin/sh'].some(require('node:fs').existsSync));
const run = (args, env) => execFileSync(process.execPath, args, { stdio: 'inherit', env });
for (const line of ${JSON.stringify(TOOLS)}) run(['${LAUNCHER}', ...line.replace('$', APEX_NODES).split(' ')]);
run(['portable-0.mts'], { APEX_TEST_SERVER: APEX_NODES });
`;

export async function exercisePortable(node: string, cwd: string): Promise<void> {
  assert.match(await start(node, [LAUNCHER, '--help'], { cwd }), /^Usage: kv/);
  const asRoot = process.getuid?.() === 0 ? [] : ['--map-root-user'];
  const bare = [...asRoot, '--mount', 'sh', '-c', HIDE, 'sh', node];
  const runBare = (...args: string[]) =>
    start('unshare', [...bare, ...args], { cwd, timeout: 120_000 });
  const page = fs.readFileSync('docs/develop/testing.md', 'utf8');
  const simulated = page.split('\n## A real node\n')[0]!;
  for (const [at, [, source]] of [...simulated.matchAll(/^```ts\n(.*?)^```/gms)].entries()) {
    fs.writeFileSync(join(cwd, `portable-${at}.mts`), source!);
    assert.match(await runBare(`portable-${at}.mts`), /pass 1/);
  }
  const command = ['unshare', ...bare, LAUNCHER] as const;
  await exerciseTestServer({ command, cwd, env: process.env, isPacked: true });
  assert.match(
    await runBare(LAUNCHER, 'test-server', '--', node, '-e', SUITE),
    /^hello$.*pass 1/ms,
  );
}
