/** The releases: their sources from the repository's history, and data that they wrote. */
import { createHash } from 'node:crypto';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { SERVED_LEVEL_MIN } from '../../../src/core/capabilities.ts';
import type { Program } from '../harness/node-process.ts';
import { output, REPOSITORY, run, succeed } from '../harness/programs.ts';
import { Skipped } from '../harness/verdict.ts';

export interface Release {
  readonly commit: string;
  /** The highest feature level that it knows. Its clusters form at this level. */
  readonly featureLevel: number;
}

/** Each has testdata/COMMIT-data.tar.xz: three stopped nodes with a snapshot and a log after it. */
export const RELEASES: readonly Release[] = [
  { commit: 'ed10ee5', featureLevel: 2 },
  { commit: '199d320', featureLevel: 3 },
  { commit: '9fba6f63', featureLevel: 4 },
  { commit: 'f759585b', featureLevel: 5 },
  { commit: '2a6426e5', featureLevel: 6 },
  { commit: 'ccd55bc7', featureLevel: 7 },
  { commit: '0e688ae8', featureLevel: 8 },
];

/** The release from which a cluster is upgraded node by node. */
export const LATEST = RELEASES.at(-1)!;

export const needsRaise = ({ featureLevel }: Release): boolean => featureLevel < SERVED_LEVEL_MIN;

/** The flags with which this version opens the release's data. */
export const flagsToOpen = (release: Release): string[] =>
  needsRaise(release) ? ['--raise-level'] : [];

export const releaseOf = (commit: string): Release => RELEASES.find((it) => it.commit === commit)!;

/** A file that the release wrote, such as `groups.tar.xz`. */
export const releasedFile = ({ commit }: Release, name: string): string =>
  fileURLToPath(new URL(`testdata/${commit}-${name}`, import.meta.url));

/** The keys and values in the data of every release, in base64. */
const KEYS = fileURLToPath(new URL('testdata/released-keys.json.xz', import.meta.url));

const BUNDLER = join(REPOSITORY, 'scripts/package/bundle.ts');
const BUNDLES = join(REPOSITORY, 'build/releases');

/**
 * Puts the release's sources into `folder`/release, and returns their bundle, which starts faster.
 * The release runs with today's packages, and without its native helper.
 */
export async function unpackRelease({ commit }: Release, folder: string): Promise<Program> {
  const found = await run(['git', '-C', REPOSITORY, 'cat-file', '-e', `${commit}^{commit}`]);
  if (found.status !== 0) {
    throw new Skipped(`this clone lacks commit ${commit}; git fetch --unshallow brings it`);
  }
  const sources = join(folder, 'release');
  const archive = `${sources}.tar`;
  mkdirSync(sources);
  await succeed(['git', '-C', REPOSITORY, 'archive', '-o', archive, commit]);
  await succeed(['tar', '-xf', archive, '-C', sources]);
  symlinkSync(join(REPOSITORY, 'node_modules'), join(sources, 'node_modules'));
  const bundle = join(sources, 'bundle');
  await addBundle(commit, bundle);
  return [process.execPath, join(bundle, 'kv.js')];
}

/** A bundle finds its sources by relative paths, so one build serves each copy of a release. */
async function addBundle(commit: string, bundle: string): Promise<void> {
  const bundlerHash = createHash('sha256').update(readFileSync(BUNDLER)).digest('hex');
  const cached = join(BUNDLES, `${commit}-${bundlerHash.slice(0, 8)}`);
  if (existsSync(cached)) return cpSync(cached, bundle, { recursive: true });

  const code = `process.chdir(process.argv[1]);
    await (await import(process.argv[2])).bundleRelease('${basename(bundle)}')`;
  await succeed([process.execPath, '-e', code, dirname(bundle), BUNDLER]);
  // The cached folder appears whole. Of two processes that build at once, the first one fills it.
  mkdirSync(BUNDLES, { recursive: true });
  const draft = mkdtempSync(`${cached}.`);
  cpSync(bundle, draft, { recursive: true });
  try {
    renameSync(draft, cached);
  } catch (error) {
    rmSync(draft, { recursive: true });
    if (!existsSync(cached)) throw error;
  }
}

export async function unpackReleasedData(
  release: Release,
  folder: string,
  name = 'data',
): Promise<void> {
  const data = releasedFile(release, `${name}.tar.xz`);
  await succeed(['tar', '-xJf', data, '--no-same-owner', '--strip-components=1', '-C', folder]);
}

export async function releasedKeys(): Promise<[key: Buffer, value: Buffer][]> {
  const keys: Record<string, string> = JSON.parse(await output(['xz', '-dc', KEYS]));
  return Object.entries(keys).map(([key, value]) => [
    Buffer.from(key, 'base64'),
    Buffer.from(value, 'base64'),
  ]);
}
