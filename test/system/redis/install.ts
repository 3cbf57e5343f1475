/** Installs the libraries of test/redis-clients, and builds its Go programs. */
import { copyFileSync, existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { output } from '../harness/programs.ts';

export const CLIENTS = fileURLToPath(new URL('../../redis-clients', import.meta.url));

let installing: Promise<void> | null = null;

/** Tests that run side by side share one installation. */
export function installPackages(): Promise<void> {
  installing ??= installFromLock();
  return installing;
}

async function installFromLock(): Promise<void> {
  const lock = join(CLIENTS, 'package-lock.json');
  const copy = join(CLIENTS, 'node_modules/.installed-lock.json');
  if (existsSync(copy) && readFileSync(copy).equals(readFileSync(lock))) return;
  await output(['npm', 'ci', '--ignore-scripts'], { cwd: CLIENTS });
  copyFileSync(lock, copy);
}

/** Installs exactly the Python packages in the file `pins`, unless the folder has them already. */
export async function installPinned(
  pins: string,
  folder: string,
  flags: readonly string[] = [],
  python = 'python3',
): Promise<void> {
  const copy = join(folder, 'requirements.txt');
  if (existsSync(copy) && readFileSync(copy).equals(readFileSync(pins))) return;
  rmSync(folder, { recursive: true, force: true });
  const pip = [python, '-m', 'pip', 'install', '--quiet', '--no-deps', ...flags];
  await output([...pip, '--target', folder, '-r', pins]);
  copyFileSync(pins, copy);
}

export interface Installed {
  /** For PYTHONPATH. */
  readonly python: string;
  readonly goWriter: string;
  readonly goCounter: string;
  readonly goLogin: string;
  readonly goFailover: string;
}

export async function install(folder: string): Promise<Installed> {
  const [python, go] = [join(folder, 'python'), join(folder, 'go/')];
  const pip = ['-m', 'pip', 'install', '--quiet', '--target', python, '-r', 'requirements.txt'];
  const build = ['build', '-buildvcs=false', '-ldflags=-s -w', '-o', go, './...'];
  await Promise.all([
    installPackages(),
    output(['python3', ...pip], { cwd: CLIENTS }),
    output(['go', ...build], { cwd: join(CLIENTS, 'go') }),
  ]);
  return {
    python,
    goWriter: `${go}redis-clients`,
    goCounter: `${go}counter`,
    goLogin: `${go}login`,
    goFailover: `${go}failover`,
  };
}
