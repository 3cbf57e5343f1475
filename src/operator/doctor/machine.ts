/** Reads what a node depends on from its machine: file system, memory and limits. */
import { readFile, realpath, statfs } from 'node:fs/promises';
import { availableParallelism } from 'node:os';
import { freeBytesOf } from '../../runtime/disk/free-space.ts';
import { memoryLimitBytes } from '../../runtime/memory/limit.ts';
import type { MachineFacts, SyncTimes } from './types.ts';

const SYNCS_KEPT = 1000;

/** The durations of the latest syncs. */
export class RecentSyncs {
  readonly #ms = new Float32Array(SYNCS_KEPT);
  #count = 0;

  note(seconds: number): void {
    this.#ms[this.#count++ % SYNCS_KEPT] = seconds * 1000;
  }

  times(): SyncTimes | null {
    const sorted = this.#ms.slice(0, this.#count).sort();
    const count = sorted.length;
    const at = (share: number): number => Number(sorted[Math.ceil(share * count) - 1]!.toFixed(2));
    return count === 0 ? null : { count, medianMs: at(0.5), p99Ms: at(0.99) };
  }
}

/** `directory` must exist. */
export async function machineFacts(
  directory: string,
  syncs: RecentSyncs,
  limitBytes = 0,
): Promise<MachineFacts> {
  const own = (name: string) => readFile(`/proc/self/${name}`, 'utf8').catch(() => '');
  const [path, space, mounts, limits] = await Promise.all([
    realpath(directory),
    statfs(directory),
    own('mounts'),
    own('limits'),
  ]);
  const limit = (name: string): number | null => {
    const soft = new RegExp(`^Max ${name} +(\\d+)`, 'm').exec(limits)?.[1];
    return soft === undefined ? null : Number(soft);
  };
  return {
    directory: path,
    fileSystem: fileSystemOf(path, mounts),
    freeBytes: freeBytesOf(space),
    syncs: syncs.times(),
    memoryBytes: limitBytes || memoryLimitBytes(),
    cores: availableParallelism(),
    openFiles: limit('open files'),
    addressSpaceBytes: limit('address space'),
    fileSizeBytes: limit('file size'),
  };
}

/** The innermost mount above `path`. Of two at one place, the later hides the earlier. */
export function fileSystemOf(path: string, mounts: string): MachineFacts['fileSystem'] {
  let found: MachineFacts['fileSystem'] = null;
  let longest = 0;
  for (const line of mounts.split('\n')) {
    const [, escaped, type, options] = line.split(' ');
    if (escaped === undefined || type === undefined || options === undefined) continue;
    const place = escaped
      .replace(/\\([0-7]{3})/g, (_, octal) => String.fromCharCode(Number.parseInt(octal, 8)))
      .replace(/\/?$/, '/');
    if (!`${path}/`.startsWith(place) || place.length < longest) continue;
    longest = place.length;
    found = { type, options: options.split(',') };
  }
  return found;
}
