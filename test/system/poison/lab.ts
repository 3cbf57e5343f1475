/** Nodes and tools that run with the planted bug. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { ApexClient } from '../../../clients/js/apex_kv.mjs';
import { addressText } from '../../../src/client/address.ts';
import { Cluster } from '../harness/cluster.ts';
import { MAIN, type Program } from '../harness/node-process.ts';
import { PATIENCE_MS } from '../harness/redis-server.ts';
import { run } from '../harness/run.ts';

const WITH_BUG = ['--import', join(import.meta.dirname, 'planted-bug.ts'), MAIN];
export const BUGGY: Program = [process.execPath, ...WITH_BUG];
export const STACK = /^\s+at .*:\d+/m;

export function boot(folder: string, programs: readonly Program[], flags: readonly string[]) {
  const argsOf = (own: readonly string[]) => ['serve', ...own, '--wal-dir', folder, ...flags];
  return Cluster.boot({ name: 'poison', folder, size: programs.length, argsOf }, false, programs);
}

export const nodesOf = (cluster: Cluster): string =>
  cluster.ids.map((id) => addressText(cluster.address(id))).join(',');

export const clientOf = (cluster: Cluster, timeoutMs = PATIENCE_MS): ApexClient =>
  new ApexClient(nodesOf(cluster), { environment: false, timeoutMs });

/** Runs `kv` with the bug, and a heap that is soon exhausted. `text` has both streams. */
export async function attempt(words: readonly string[]) {
  const args = ['--max-old-space-size=96', ...WITH_BUG, ...words];
  const { status, out, complaints } = await run(process.execPath, args);
  return { status, text: out + complaints };
}

/** The same, but it must succeed. */
export async function kv(words: readonly string[]): Promise<string> {
  const { status, text } = await attempt(words);
  assert.equal(status, 0, `kv ${words.join(' ')}:\n${text}`);
  return text;
}

/** Repeats a command with each flag that its failure names. Returns the output of every run. */
export async function followingAdvice(words: readonly string[]): Promise<string[]> {
  const { status, text } = await attempt(words);
  assert.doesNotMatch(text, STACK);
  if (status === 0) return [text];
  const name = /REPLAY_FAILED .*?--skip-entry ([\d:]+)/s.exec(text)?.[1];
  assert(name !== undefined && !words.includes(name), `kv ${words.join(' ')}:\n${text}`);
  return [text, ...(await followingAdvice([...words, '--skip-entry', name]))];
}
