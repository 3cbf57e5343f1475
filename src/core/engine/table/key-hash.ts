/** The hash functions of tables: a keyed one for users' keys, and a plain one for the ids of pages. */
import { assert } from '../../../base/assert.ts';
import { fromHex, getU32, getU32BE } from '../../../base/bytes.ts';
import { Wyhash } from '../../../base/hash.ts';
import { PAGES, type Settings } from '../../types.ts';

/** The table's hash function. Tests replace it to force collisions. */
export interface KeyHash {
  readonly high: number;
  readonly low: number;
  hash(bytes: Uint8Array, from: number, to: number): void;
}

/** The settings that fix a cluster's hash function when it forms. */
export type HashSettings = Pick<Settings, 'tableSeed' | 'hasOwnSecrets'>;

/** The hash of keys, and of the fields and members of collections. */
export function tableHash({ tableSeed, hasOwnSecrets }: HashSettings): KeyHash {
  const bytes = fromHex(tableSeed);
  assert(bytes.length === 8, 'internal', 'table seed is not 64 bits');
  return new Wyhash(getU32BE(bytes, 0), getU32BE(bytes, 4), hasOwnSecrets);
}

/** Ids come from a counter, so one multiplication spreads them evenly. No two share a hash. */
export class PageHash implements KeyHash {
  readonly low = 0;
  #high = 0;

  static highOf(id: number): number {
    return Math.imul(id, 0x9e37_79b1) >>> 0;
  }

  get high(): number {
    return this.#high >>> 0;
  }

  hash(bytes: Uint8Array, from: number): void {
    this.#high = PageHash.highOf(getU32(bytes, from)) | 0;
  }
}

export const hashOfTable = (database: number, settings: HashSettings): KeyHash =>
  database === PAGES ? new PageHash() : tableHash(settings);
