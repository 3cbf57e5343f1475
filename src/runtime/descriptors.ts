/** How a node divides its limit of open files. Clients must not take those of the disk: a file that cannot be opened fails the node. */
import fs from 'node:fs';
import { attempt } from '../base/attempt.ts';

const SOCKETS_WANTED = 16_384;
const RESERVE_WANTED = 768;
/** The part of the reserve for the disk's 64 open files, and for those of Node itself. */
const FIXED = 128;

/** The limit at which every share has its full size. */
export const OPEN_FILES_WANTED = SOCKETS_WANTED + RESERVE_WANTED;

/** The most descriptors for clients and peers, for HTTP's connections, and for reading value files. */
export function descriptorShares(limit: number) {
  const reserve = Math.min(RESERVE_WANTED, Math.floor(limit / 2));
  const share = Math.max(8, Math.min(256, Math.floor((reserve - FIXED) / 2)));
  return { sockets: Math.min(SOCKETS_WANTED, limit - reserve), http: share, valueFiles: share };
}

function ownLimit(): number {
  const limits = attempt(() => fs.readFileSync('/proc/self/limits', 'utf8')) ?? '';
  return Number(/^Max open files +([0-9]+)/m.exec(limits)?.[1] ?? OPEN_FILES_WANTED);
}

export const DESCRIPTORS = descriptorShares(ownLimit());
