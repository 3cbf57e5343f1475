/** A real single node for one test. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';
import { addressText } from '../../src/client/address.ts';
import { removeDirectory, temporaryDirectory } from '../../src/runtime/testing/cluster.ts';
import { MAIN } from '../../src/runtime/testing/main-file.ts';
import { Cluster } from '../system/harness/cluster.ts';

export const ROOT = join(import.meta.dirname, '../..');
export const KV = [process.execPath, MAIN] as const;

export function kv(...args: string[]) {
  const child = spawn(process.execPath, [MAIN, ...args]);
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
export async function startNode(flags: readonly string[] = [], env = process.env) {
  const folder = await temporaryDirectory();
  onTestFinished(() => removeDirectory(folder));
  const argsOf = (own: readonly string[]) => ['serve', ...own, '--wal-dir', folder, ...flags];
  const plan = { name: 'deploy', folder, size: 1, env, argsOf };
  const cluster = await Cluster.boot(plan, false, [KV]);
  onTestFinished(() => cluster.close());
  return { cluster, address: addressText(cluster.address(1)) };
}
