/** Packs the clients with their languages' own tools. */
import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pack, run } from './run.ts';

interface ClientPackage {
  readonly folder: string;
  /** The file that states the version. Null: a tag does. */
  readonly manifest: string | null;
  readonly tool: string;
  pack(version: string, output: string): unknown;
}

const CLIENTS: readonly ClientPackage[] = [
  {
    folder: 'clients/js',
    manifest: 'package.json',
    tool: 'npm',
    pack: (_, output) => pack(['./clients/js'], output),
  },
  {
    folder: 'clients/python',
    manifest: 'pyproject.toml',
    tool: 'python3',
    pack: (_, output) =>
      run('python3', ['-m', 'pip', 'wheel', '--no-deps', '-w', output, './clients/python']),
  },
  {
    folder: 'clients/rust',
    manifest: 'Cargo.toml',
    tool: 'cargo',
    pack(version, output) {
      run('cargo', ['package', '--target-dir', 'target'], { cwd: 'clients/rust' });
      const crate = `apex-kv-${version}.crate`;
      cpSync(`clients/rust/target/package/${crate}`, join(output, crate));
    },
  },
  {
    folder: 'clients/go',
    manifest: null,
    tool: 'tar',
    pack: (version, output) =>
      archive('clients', 'go', join(output, `apex-kv-go-v${version}.tar.gz`)),
  },
];

export const presentClients = () => CLIENTS.filter(({ folder }) => existsSync(folder));

/** Replaces the first version in a JSON or TOML manifest. */
export function setVersion(manifest: string, version: string): void {
  const text = readFileSync(manifest, 'utf8');
  const line = /^(\s*"version": |version = )"[^"]*"/m;
  if (!line.test(text)) throw new Error(`${manifest} states no version`);
  writeFileSync(manifest, text.replace(line, `$1"${version}"`));
}

/** Archives the folder `name` of `parent`, without the builder's user and in a fixed order. */
export function archive(parent: string, name: string, output: string): void {
  run('tar', ['-czf', output, '--sort=name', '--owner=0', '--group=0', '-C', parent, name]);
}
