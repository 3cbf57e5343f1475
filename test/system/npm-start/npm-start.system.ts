/**
 * Runs `npm start` on free ports and in a temporary folder. It must print where to connect, serve a
 * write from one node at another, and leave no process after Ctrl-C.
 */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { freePorts, HOST } from '../../../src/runtime/testing/ports.ts';
import { until } from '../harness/cluster.ts';
import { systemTest } from '../harness/fixture.ts';
import { output } from '../harness/programs.ts';

const READY_WITHIN_MS = 60_000;
const STOP_WITHIN_MS = 15_000;

async function untilPrinted(child: ChildProcess, word: string): Promise<void> {
  const giveUp = AbortSignal.timeout(READY_WITHIN_MS);
  let said = '';
  while (!said.includes(word)) {
    const [chunk] = await once(child.stdout!, 'data', { signal: giveUp });
    said += `${chunk}`;
    process.stdout.write(chunk);
  }
  child.stdout!.resume();
}

async function client(port: number, ...words: string[]): Promise<string> {
  return (await output(['build/kv', 'client', `${HOST}:${port}`, ...words])).trim();
}

systemTest('npm start: three nodes serve, and Ctrl-C ends them', async ({ folder, defer }) => {
  const first = await freePorts(3, new Set());
  const env = { ...process.env, APEX_DEV_PORT: `${first}`, APEX_DEV_FOLDER: folder };
  // A separate process group, because Ctrl-C signals the whole group.
  const child = spawn('npm', ['start'], {
    env,
    detached: true,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const ended = once(child, 'exit');
  const end = async (signal: NodeJS.Signals) => {
    process.kill(-child.pid!, signal);
    const timer = setTimeout(() => process.kill(-child.pid!, 'SIGKILL'), STOP_WITHIN_MS);
    return await ended.finally(() => clearTimeout(timer));
  };
  defer(() => child.exitCode === null && child.signalCode === null && end('SIGTERM'));

  await untilPrinted(child, `Talk to it:  ./build/kv --client ${HOST}:${first}`);
  assert.equal(await client(first, 'PUT', 'key', 'a value'), 'OK');
  assert.equal(await client(first + 1, 'GET', 'key'), 'a value');
  const [status, signal] = await end('SIGINT');
  // npm re-raises SIGINT on itself.
  assert(status === 0 || signal === 'SIGINT', `Ctrl-C ended it with ${status ?? signal}`);
  await until('the node has ended', STOP_WITHIN_MS, () =>
    fetch(`http://${HOST}:${first + 2000}/livez`).then(
      () => false,
      () => true,
    ),
  );
});
