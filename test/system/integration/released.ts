/** The releases: their sources from the repository's history, and data that they wrote. */
import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Program } from '../harness/node-process.ts';
import { run } from '../harness/run.ts';
import { demand, Skipped } from '../harness/verdict.ts';

export interface Release {
  readonly commit: string;
  /** The highest feature level that it knows. Its clusters form at this level. */
  readonly featureLevel: number;
  readonly hasRedisProtocol: boolean;
}

/** Each has testdata/COMMIT-data.tar.xz: three stopped nodes with a snapshot and a log after it. */
export const RELEASES: readonly Release[] = [
  { commit: 'ed10ee5', featureLevel: 2, hasRedisProtocol: false },
  { commit: '199d320', featureLevel: 3, hasRedisProtocol: true },
  { commit: '9fba6f63', featureLevel: 4, hasRedisProtocol: true },
  { commit: 'f759585b', featureLevel: 5, hasRedisProtocol: true },
];

export const releaseOf = (commit: string): Release => RELEASES.find((it) => it.commit === commit)!;

/** A file that the release wrote, such as `groups.tar.xz`. */
export const releasedFile = ({ commit }: Release, name: string): string =>
  fileURLToPath(new URL(`testdata/${commit}-${name}`, import.meta.url));

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
/** The keys and values in the data of every release, in base64. */
const KEYS = fileURLToPath(new URL('testdata/released-keys.json.xz', import.meta.url));

/** The release runs with today's packages, and without its native helper. */
export async function unpackRelease({ commit }: Release, folder: string): Promise<Program> {
  const found = await run('git', ['-C', ROOT, 'cat-file', '-e', `${commit}^{commit}`]);
  if (found.status !== 0) {
    throw new Skipped(`this clone lacks commit ${commit}; git fetch --unshallow brings it`);
  }
  const sources = join(folder, 'release');
  const archive = `${sources}.tar`;
  mkdirSync(sources);
  await succeed('git', ['-C', ROOT, 'archive', '-o', archive, commit]);
  await succeed('tar', ['-xf', archive, '-C', sources]);
  symlinkSync(join(ROOT, 'node_modules'), join(sources, 'node_modules'));
  return [process.execPath, join(sources, 'src', 'main.ts')];
}

export async function unpackReleasedData(
  release: Release,
  folder: string,
  name = 'data',
): Promise<void> {
  const data = releasedFile(release, `${name}.tar.xz`);
  await succeed('tar', ['-xJf', data, '--no-same-owner', '--strip-components=1', '-C', folder]);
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
