/** Runs the tools that packaging needs. */
import { type SpawnSyncOptions, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Returns the standard output. On failure, throws with all output. */
export function run(program: string, args: readonly string[], options?: SpawnSyncOptions): string {
  const ended = spawnSync(program, args, { maxBuffer: 2 ** 26, ...options, encoding: 'utf8' });
  if (ended.status === 0) return ended.stdout;
  const cause = ended.error?.message ?? `${ended.stdout}${ended.stderr}`;
  throw new Error(`${program} ${args.join(' ')} failed:\n${cause}`);
}

export function isInstalled(program: string): boolean {
  return spawnSync(program, ['--version']).error === undefined;
}

/** Runs `npm pack ARGS` and returns the tarball's path, which is in `folder`. */
export function npmPack(args: readonly string[], folder: string): string {
  const printed = run('npm', ['pack', ...args, '--pack-destination', folder]);
  return join(folder, printed.trim().split('\n').at(-1)!);
}

/** Unpacks a package of the registry below `parent`, whatever its platform. Returns its folder. */
export function download(spec: string, parent: string): string {
  const folder = join(parent, spec);
  mkdirSync(folder);
  run('tar', ['-xzf', npmPack([spec], parent), '-C', folder, '--strip-components=1']);
  return folder;
}

export const temporaryFolder = () => mkdtempDisposableSync(join(tmpdir(), 'apex-kv-package-'));

/** Writes to standard error, because `npm pack` prints the tarball's name on standard output. */
export function say(line: string): void {
  process.stderr.write(`${line}\n`);
}
