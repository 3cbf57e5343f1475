/** Names the platform that a prebuilt native helper must fit, such as `linux-x64-glibc`. */

import { readFileSync } from 'node:fs';
import { attempt } from '../../base/attempt.ts';

export function platformName(): string {
  return `${process.platform}-${process.arch}-${usesMusl() ? 'musl' : 'glibc'}`;
}

/** Asks what this process has loaded, because a machine may have both C libraries. */
function usesMusl(): boolean {
  // Without /proc, assume the usual library. A helper that does not fit fails to load.
  return attempt(() => readFileSync('/proc/self/maps', 'utf8'))?.includes('/ld-musl-') ?? false;
}
