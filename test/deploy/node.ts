/** A real single node for one test. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';
import { removeDirectory, temporaryDirectory } from '../../src/runtime/testing/cluster.ts';
import { freePort } from '../../src/runtime/testing/ports.ts';

export const ROOT = join(import.meta.dirname, '../..');

export function kv(...args: string[]) {
  const child = spawn(process.execPath, [join(ROOT, 'src/main.ts'), ...args]);
  const streams = [text(child.stdout), text(child.stderr)] as const;
  const ended = Promise.all([once(child, 'close'), ...streams]).then(
    ([[status], stdout, stderr]) => ({ status, stdout, stderr }),
  );
  onTestFinished(async () => {
    child.kill('SIGKILL');
    await ended;
  });
  return { child, ended };
}

/** Resolves when the node is ready. */
export async function startNode(...flags: string[]) {
  const directory = await temporaryDirectory();
  onTestFinished(() => removeDirectory(directory));
  const port = await freePort(new Set());
  const args = ['serve', '--port', `${port}`, '--wal-dir', directory, ...flags];
  const node = kv(...args);
  const address = `127.0.0.1:${port}`;
  const { status, stderr } = await kv('healthcheck', '--wait', '100s', address).ended;
  if (status !== 0) throw new Error(stderr);
  return { ...node, args, address };
}
