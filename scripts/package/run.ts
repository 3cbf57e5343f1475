/** Runs the tools that packaging needs. */
import {
  type ExecFileOptions,
  execFile,
  type SpawnSyncOptions,
  spawnSync,
} from 'node:child_process';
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

/** The same, beside other work. */
export function start(program: string, args: readonly string[], options?: ExecFileOptions) {
  return new Promise<string>((resolve, reject) => {
    const all = { maxBuffer: 2 ** 26, ...options, encoding: 'utf8' } as const;
    const child = execFile(program, args, all, (error, stdout) => {
      if (error === null) resolve(stdout);
      else reject(new Error(`${error.message}${stdout}`));
    });
    child.stdin!.end();
  });
}

export function isInstalled(program: string): boolean {
  return spawnSync(program, ['--version']).error === undefined;
}

/** Runs `npm pack ARGS` and returns the tarball's path, which is in `folder`. */
export async function pack(args: readonly string[], folder: string): Promise<string> {
  const printed = await start('npm', ['pack', ...args, '--pack-destination', folder]);
  return join(folder, printed.trim().split('\n').at(-1)!);
}

/** Unpacks a package of the registry below `parent`, whatever its platform. Returns its folder. */
export async function download(spec: string, parent: string): Promise<string> {
  const folder = join(parent, spec);
  mkdirSync(folder);
  await start('tar', ['-xzf', await pack([spec], parent), '-C', folder, '--strip-components=1']);
  return folder;
}

export const temporaryFolder = () => mkdtempDisposableSync(join(tmpdir(), 'apex-kv-package-'));

/** Writes to standard error, because `npm pack` prints the tarball's name on standard output. */
export function say(line: string): void {
  process.stderr.write(`${line}\n`);
}
