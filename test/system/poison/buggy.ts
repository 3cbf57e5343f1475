/** Nodes and tools that run with the planted bug. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { MAIN, type Program } from '../harness/node-process.ts';
import { run, succeed } from '../harness/programs.ts';

const WITH_BUG = ['--import', join(import.meta.dirname, 'planted-bug.ts'), MAIN];
export const BUGGY: Program = [process.execPath, ...WITH_BUG];
export const STACK = /^\s+at .*:\d+/m;

/** `kv` with the bug, and a heap that is soon exhausted. */
const TOOL = [process.execPath, '--max-old-space-size=96', ...WITH_BUG];

export const attempt = (words: readonly string[]) => run([...TOOL, ...words]);

/** It must succeed. Returns both of its streams. */
export async function kv(words: readonly string[]): Promise<string> {
  return (await succeed([...TOOL, ...words])).output;
}

/** Repeats a command with each flag that its failure names. Returns the output of every run. */
export async function followingAdvice(words: readonly string[]): Promise<string[]> {
  const { status, output: text } = await attempt(words);
  assert.doesNotMatch(text, STACK);
  if (status === 0) return [text];
  const name = /REPLAY_FAILED .*?--skip-entry ([\d:]+)/s.exec(text)?.[1];
  assert(name !== undefined && !words.includes(name), `kv ${words.join(' ')}:\n${text}`);
  return [text, ...(await followingAdvice([...words, '--skip-entry', name]))];
}
