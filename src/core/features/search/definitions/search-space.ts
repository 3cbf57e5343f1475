/** The search indexes of a group, as a running command sees them. The store has them in features/search/index. */

import type { Job } from '../../../budget/job.ts';
import type { SearchCatalog } from './catalog.ts';
import type { Definition } from './definition.ts';
import type { IndexReader } from './reader.ts';

/** A search indexes by itself what the build has not reached, if that is no more than this. */
export const UNBUILT = { DOCUMENTS_MAX: 10_000, KEYS_MAX: 1_000_000 } as const;

/** Only `documents` includes the request's own writes. Sizes are those that the quota counts. */
export interface IndexStatus {
  readonly documents: number;
  /** How far the build has come, from 0 to 1. */
  readonly builtShare: number;
  /** The build waits, because the quota is full. */
  readonly isStalled: boolean;
  /** One more than the highest stored document. */
  readonly documentLimit: number;
  /** The entries of all words, stems, tags and numbers, and their bytes. */
  readonly entries: number;
  readonly entryBytes: number;
  readonly documentBytes: number;
  readonly keyBytes: number;
  readonly vectorBytes: number;
  /** The keys that cannot be indexed, and the first of them. */
  readonly failures: number;
  readonly failure: { readonly key: string; readonly reason: string } | null;
}

export interface SearchSpace {
  readonly catalog: SearchCatalog;
  /** An id that no index has, or has had when the request began. */
  readonly freeId: number;
  /** FT.DROPINDEX DD deletes up to so many keys in its own request. Later entries delete a larger index. */
  readonly deletedAtOnceMax: number;
  /** False: the record would be too large, and nothing has changed. Dropping an index never fails. */
  change(catalog: SearchCatalog): boolean;
  /** A number is the `builtShare` of an index whose build is too far from its end. */
  open(definition: Definition): Job<IndexReader | number>;
  status(definition: Definition): Job<IndexStatus>;
  /** Only with USES_RIGHTS: whether the caller has this ACCESS to all keys with the prefix. */
  allows(access: number, prefix: string): boolean;
}
