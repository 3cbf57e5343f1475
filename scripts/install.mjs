// Writes the launcher ./build/kv and builds the native helper (native.mjs). npm runs this after every
// install (package.json, postinstall).
//
// The launcher is POSIX sh: it finds the repository from its own place, through symlinks, and runs
// src/main.ts under the Node that the npm package `node` brought, else under the machine's own.
// Node keeps there what it has compiled: half of a start is stripping types and compiling. Where it
// may not write, it goes on without. A node's heap begins as large as it becomes under load: grown
// from the engine's own beginning it is collected whole six times a second (docs/adr/0011-scout.md).
// What is no node is told apart by its first letter: --client, --bench, --test, and commands.
// Runs on Node 20 and imports nothing that has to be installed first.
import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

import { buildNativeOrSay } from './native.mjs';

const root = dirname(dirname(fileURLToPath(import.meta.url)));

export const NODE_MAJOR_MIN = 24;
export const packagedNode = join(root, 'node_modules', '.bin', 'node');

const launcherPath = join(root, 'build', 'kv');

export const launcher = `#!/bin/sh
# Written by scripts/install.mjs.
self=$0
while [ -L "$self" ]; do
  target=$(readlink "$self")
  case $target in
    /*) self=$target ;;
    *) self=$(dirname "$self")/$target ;;
  esac
done
root=$(CDPATH= cd "$(dirname "$self")/.." && pwd -P) || exit 1
node=$root/node_modules/.bin/node
if ! "$node" --version >/dev/null 2>&1; then
  node=node
  version=$(node --version 2>/dev/null) || version=none
  major=\${version%%.*}
  if ! [ "\${major#v}" -ge ${NODE_MAJOR_MIN} ] 2>/dev/null; then
    echo "kv: needs Node ${NODE_MAJOR_MIN} or newer, found $version. Install it, or run 'npm ci --include=dev' in $root" >&2
    exit 1
  fi
fi
: "\${NODE_COMPILE_CACHE:=$root/node_modules/.cache/kv}"
export NODE_COMPILE_CACHE
heap='--initial-heap-size=128 --min-semi-space-size=16 --heap-growing-percent=300'
case \${1-} in
  serve | --[!cbt]*) set -- $heap "$root/src/main.ts" "$@" ;;
  *) set -- "$root/src/main.ts" "$@" ;;
esac
exec "$node" "$@"
`;

/** Replaces an outdated launcher by a rename, because a shell may be reading it. */
export function writeLauncher() {
  if (existsSync(launcherPath) && readFileSync(launcherPath, 'utf8') === launcher) return;
  const draft = `${launcherPath}.${process.pid}`;
  mkdirSync(dirname(launcherPath), { recursive: true });
  writeFileSync(draft, launcher);
  chmodSync(draft, 0o755);
  renameSync(draft, launcherPath);
}

/**
 * The packaged Node needs a recent glibc. Where it cannot run, its link hides the machine's Node
 * from every npm script. So package.json starts this code with npm's own Node.
 */
export function unlinkBrokenNode() {
  if (!existsSync(packagedNode) || spawnSync(packagedNode, ['--version']).status === 0) return;
  rmSync(packagedNode, { force: true });
  process.stderr.write(
    "apex-kv: the npm package `node` does not run here; using the machine's Node\n",
  );
}

if (realpathSync(process.argv[1]) === fileURLToPath(import.meta.url)) {
  unlinkBrokenNode();
  writeLauncher();
  buildNativeOrSay();
}
