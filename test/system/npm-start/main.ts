/**
 * Runs `npm start` on free ports and in a temporary folder. It must print where to connect, serve a
 * write from one node at another, and leave no process after Ctrl-C.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { freePorts, HOST } from '../../../src/runtime/testing/ports.ts';

const READY_WITHIN_MS = 60_000;
const STOP_WITHIN_MS = 15_000;

const run = promisify(execFile);
const folder = mkdtempSync(join(tmpdir(), 'apex-kv-start-'));
const first = await freePorts(3, new Set());

function start(): ChildProcess {
  const env = { ...process.env, APEX_DEV_PORT: `${first}`, APEX_DEV_FOLDER: folder };
  // A separate process group, because Ctrl-C signals the whole group.
  return spawn('npm', ['start'], { env, detached: true, stdio: ['ignore', 'pipe', 'inherit'] });
}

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
  const { stdout } = await run('build/kv', ['client', `${HOST}:${port}`, ...words]);
  return stdout.trim();
}

async function untilGone(): Promise<void> {
  const deadline = performance.now() + STOP_WITHIN_MS;
  const isThere = () => fetch(`http://${HOST}:${first + 2000}/livez`).then(Boolean, () => false);
  while (await isThere()) {
    demand(performance.now() < deadline, 'a node is still running');
    await sleep(100);
  }
}

function demand(holds: boolean, promise: string): void {
  if (!holds) throw new Error(promise);
}

const child = start();
const ended = once(child, 'exit', { signal: AbortSignal.timeout(READY_WITHIN_MS * 2) });
try {
  await untilPrinted(child, `Talk to it:  ./build/kv --client ${HOST}:${first}`);
  demand((await client(first, 'PUT', 'key', 'a value')) === 'OK', 'PUT is not answered by OK');
  demand((await client(first + 1, 'GET', 'key')) === 'a value', 'another node has no such value');
  process.kill(-child.pid!, 'SIGINT');
  const timer = setTimeout(() => process.kill(-child.pid!, 'SIGKILL'), STOP_WITHIN_MS);
  const [status, signal] = await ended;
  clearTimeout(timer);
  // npm re-raises SIGINT on itself.
  demand(status === 0 || signal === 'SIGINT', `Ctrl-C ended it with ${status ?? signal}`);
  await untilGone();
} finally {
  if (child.exitCode === null && child.signalCode === null) process.kill(-child.pid!, 'SIGTERM');
  rmSync(folder, { recursive: true, force: true });
}
