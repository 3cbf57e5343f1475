/**
 * What the kernel says about the memory that this process may use.
 *
 * The kernel enforces the hard limit of the process's cgroup and of each ancestor. It kills no process
 * at a soft limit, such as `docker --memory-reservation` or systemd's MemoryHigh, so those do not count.
 */
import { readFileSync } from 'node:fs';
import { freemem, totalmem } from 'node:os';
import { attempt } from '../../base/attempt.ts';

/** Returns the text of a file, or an empty one. */
type Read = (path: string) => string;

const textOf: Read = (path) => attempt(() => readFileSync(path, 'latin1')) ?? '';

const VERSION_1 = {
  membership: /^\d+:(?:[^:]*,)?memory(?:,[^:]*)?:(.*)/m,
  mount: '/sys/fs/cgroup/memory',
  hard: 'memory.limit_in_bytes',
  soft: 'memory.soft_limit_in_bytes',
  used: 'memory.usage_in_bytes',
  cache: /^total_(?:in)?active_file (\d+)/gm,
};

const VERSION_2 = {
  membership: /^0::(.*)/m,
  mount: '/sys/fs/cgroup',
  hard: 'memory.max',
  soft: 'memory.high',
  used: 'memory.current',
  cache: /^(?:in)?active_file (\d+)/gm,
};

/** A missing file and the word `max` mean that there is no limit. */
const limitIn = (text = ''): number => Number.parseInt(text, 10) || Number.POSITIVE_INFINITY;

/** The cgroup of this process and its ancestors. It reads their limits again each time, because they can change. */
export class Cgroups {
  readonly #read: Read;
  readonly #files: typeof VERSION_1;
  /** The folders of the cgroups, from the outermost that is mounted to the process's own. */
  readonly #folders: readonly string[];

  constructor(read = textOf) {
    const groups = read('/proc/self/cgroup');
    const files = VERSION_1.membership.test(groups) ? VERSION_1 : VERSION_2;
    const path = `${files.membership.exec(groups)?.[1] ?? ''}/`;
    // A container without a namespace of its own has its cgroup mounted in place of the root.
    const mounts = read('/proc/self/mountinfo')
      .split('\n')
      .map((line) => line.split(' '));
    const root = mounts.findLast((fields) => fields[4] === files.mount)?.[3] ?? '/';
    const below = path.startsWith(`${root}/`) ? path.slice(root.length) : path;
    const names = [files.mount, ...below.split('/').filter((name) => name !== '')];
    this.#read = read;
    this.#files = files;
    this.#folders = names.map((_, depth) => names.slice(0, depth + 1).join('/'));
  }

  /** The least hard limit, or Infinity. */
  limitBytes(): number {
    return Math.min(...this.#folders.map((folder) => this.#limitOf(folder)));
  }

  isSoftLimit(bytes: number): boolean {
    return this.#folders.some((it) => limitIn(this.#read(`${it}/${this.#files.soft}`)) === bytes);
  }

  /** The least room in a cgroup whose limit is below `machineBytes`. Other processes may share an ancestor. */
  spareBytes(machineBytes: number): number {
    let least = Number.POSITIVE_INFINITY;
    for (const folder of this.#folders) {
      const limitBytes = this.#limitOf(folder);
      if (limitBytes >= machineBytes) continue;
      // A cgroup counts the file cache as used, although the kernel drops it in time.
      const rows = [...this.#read(`${folder}/memory.stat`).matchAll(this.#files.cache)];
      const cacheBytes = rows.reduce((sum, row) => sum + Number(row[1]), 0);
      const usedBytes = Number(this.#read(`${folder}/${this.#files.used}`));
      if (rows.length > 0) least = Math.min(least, limitBytes - usedBytes + cacheBytes);
    }
    return least;
  }

  #limitOf(folder: string): number {
    const own = limitIn(this.#read(`${folder}/${this.#files.hard}`));
    if (this.#files === VERSION_2 || folder !== this.#folders[0]) return own;
    // Version 1 also tells the limit of the ancestors that a container cannot see.
    const stat = this.#read(`${folder}/memory.stat`);
    return Math.min(own, limitIn(/^hierarchical_memory_limit (\d+)/m.exec(stat)?.[1]));
  }
}

let ownCgroups: Cgroups | null = null;
const cgroups = (): Cgroups => (ownCgroups ??= new Cgroups());

/** The default of `--memory-limit`. `nodes` is how many are known to run on this machine. */
export function memoryLimitBytes(nodes = 1): number {
  // Node reads only the process's own cgroup, and prefers a soft limit. Without any, it reports 0 or nearly 2^64.
  const reported = process.constrainedMemory() || Number.POSITIVE_INFINITY;
  const ownBytes = cgroups().isSoftLimit(reported) ? Number.POSITIVE_INFINITY : reported;
  return Math.min(ownBytes, cgroups().limitBytes(), Math.floor(totalmem() / nodes));
}

/** How much more the process can take before it reaches its limit, or its container or machine is full. */
export function spareMemoryBytes(limitBytes: number): number {
  const ownBytes = limitBytes - process.memoryUsage.rss();
  // Other systems do not count their file cache as available.
  if (process.platform !== 'linux') return ownBytes;
  return Math.min(ownBytes, cgroups().spareBytes(totalmem()), freemem());
}
