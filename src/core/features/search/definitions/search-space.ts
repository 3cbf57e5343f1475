/** What commands learn of the state of a search index. */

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
