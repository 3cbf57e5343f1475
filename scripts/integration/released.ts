/** The first release: its sources from the repository's history, and data that it wrote. */
import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Program } from './node-process.ts';
import { run } from './run.ts';
import { demand, Skipped } from './verdict.ts';

export const RELEASE = 'ed10ee5';
const ROOT = fileURLToPath(new URL('../..', import.meta.url));
/** Three stopped nodes, each with a snapshot and a log after it. */
const DATA = fileURLToPath(new URL('testdata/released-data.tar.xz', import.meta.url));
/** Their keys and values in base64. */
const KEYS = fileURLToPath(new URL('testdata/released-keys.json.xz', import.meta.url));

/** The release runs with today's packages, and without its native helper. */
export async function unpackRelease(folder: string): Promise<Program> {
  const found = await run('git', ['-C', ROOT, 'cat-file', '-e', `${RELEASE}^{commit}`]);
  if (found.status !== 0) {
    throw new Skipped(`this clone lacks commit ${RELEASE}; git fetch --unshallow brings it`);
  }
  const sources = join(folder, 'release');
  const archive = `${sources}.tar`;
  mkdirSync(sources);
  await succeed('git', [
    '-C',
    ROOT,
    'archive',
    '-o',
    archive,
    RELEASE,
    'src',
    'sim',
    'package.json',
  ]);
  await succeed('tar', ['-xf', archive, '-C', sources]);
  symlinkSync(join(ROOT, 'node_modules'), join(sources, 'node_modules'));
  return [process.execPath, join(sources, 'src', 'main.ts')];
}

export async function unpackReleasedData(folder: string): Promise<void> {
  await succeed('tar', ['-xJf', DATA, '--no-same-owner', '--strip-components=1', '-C', folder]);
}

export async function releasedKeys(): Promise<[key: Buffer, value: Buffer][]> {
  const keys: Record<string, string> = JSON.parse(await succeed('xz', ['-dc', KEYS]));
  return Object.entries(keys).map(([key, value]) => [
    Buffer.from(key, 'base64'),
    Buffer.from(value, 'base64'),
  ]);
}

async function succeed(file: string, args: readonly string[]): Promise<string> {
  const { status, out, complaints } = await run(file, args);
  demand(status === 0, `${file} ${args.join(' ')} failed: ${complaints}`);
  return out;
}
