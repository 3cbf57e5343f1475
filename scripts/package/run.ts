/** Runs the tools that packaging needs. */
import { type SpawnSyncOptions, spawnSync } from 'node:child_process';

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

/** Writes to standard error, because `npm pack` prints the tarball's name on standard output. */
export function say(line: string): void {
  process.stderr.write(`${line}\n`);
}
