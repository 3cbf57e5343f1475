/** The free space of a file system. */
import type { StatsFs } from 'node:fs';

/**
 * The blocks are counted in `frsize`. `bsize` is only the best size of a transfer, and 256 times as
 * large on virtiofs. Where Node or the file system gives no `frsize`, the two are taken to be equal.
 */
export const freeBytesOf = ({ bavail, frsize, bsize }: StatsFs): number =>
  bavail * (frsize || bsize);
