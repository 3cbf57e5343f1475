// Writes the launcher ./build/kv and builds the native helper (native.mjs). npm runs this after
// every install (package.json, postinstall).
//
// The launcher is POSIX sh. It finds the repository from its own path, through symlinks. It runs
// src/main.ts with the Node from the npm package `node`, or else with the machine's Node.
//
// It enables Node's compile cache, because stripping types and compiling take half of the startup
// time. Node ignores a cache that it cannot write.
//
// A node starts with the heap size that it needs under load. Grown from the default, the heap gets
// six full collections per second (docs/adr/0011-batched-hashing.md). Other commands keep the default; the
// launcher recognizes --client, --bench and --test by their first letter.
//
// This file runs on Node 20 and imports nothing that has to be installed first.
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

import { buildNativeOrWarn } from './native.mjs';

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
  buildNativeOrWarn();
}
