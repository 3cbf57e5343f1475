/** Runs the tools of the four ecosystems. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
/** Programs, virtual environments and caches that later runs reuse. */
export const BUILT = join(ROOT, 'build/clients');

export const isInstalled = (program: string): boolean =>
  spawnSync('sh', ['-c', 'command -v "$0"', program]).status === 0;

/**
 * Runs a shell script and returns its standard output. It sees `$ROOT`, `$BUILT` and `variables`.
 * Throws with the end of its output if it fails.
 */
export async function sh(
  script: string,
  cwd = ROOT,
  variables: Record<string, string> = {},
): Promise<string> {
  const env = { ...process.env, ROOT, BUILT, ...variables };
  const child = spawn('sh', ['-ec', script], { cwd, env, stdio: ['ignore', 'pipe', 'pipe'] });
  let stdout = '';
  let both = '';
  child.stdout.setEncoding('utf8').on('data', (text) => {
    stdout += text;
    both += text;
  });
  child.stderr.setEncoding('utf8').on('data', (text) => {
    both += text;
  });
  const [status] = await once(child, 'close');
  if (status !== 0) throw new Error(`exit ${status} in ${cwd}: ${script}\n${both.slice(-4000)}`);
  return stdout;
}
