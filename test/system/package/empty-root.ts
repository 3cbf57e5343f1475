/** A read-only root with one program, /proc, /dev and a data directory that is mounted noexec. */
import { cpSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';

/** $0 is the root and $1 the data directory. Only the devices are bound, so there is no /dev/shm. */
const ENTER = `data=$1; shift
  mount --bind -o ro "$0" "$0"
  mount -t proc proc "$0/proc"
  mount --bind /dev "$0/dev" && mount -o remount,bind,ro "$0/dev"
  mount --bind -o noexec "$data" "$0$data"
  exec unshare --root="$0" --wd="$PWD" /kv "$@"`;

/**
 * Fills `root`, and returns the command that runs `program` in it. `data` has the same path inside,
 * and the command must start in or below it. Needs root.
 */
export function emptyRoot(program: string, root: string, data: string): [string, ...string[]] {
  for (const folder of ['proc', 'dev', data]) mkdirSync(join(root, folder), { recursive: true });
  mkdirSync(data, { recursive: true });
  cpSync(program, join(root, 'kv'));
  return ['unshare', '--mount', 'sh', '-ec', ENTER, root, data];
}
