/** The bodies of /api/v1/search. The dashboard imports this file. */

export const MATCHES_PER_PAGE = 20;

export interface SearchAttribute {
  readonly name: string;
  /** A field of a hash, or a path. */
  readonly identifier: string;
  /** TAG, NUMERIC, TEXT, GEO or VECTOR. */
  readonly type: string;
}

export interface SearchIndex {
  /** Percent-encoded, as the prefixes are. */
  readonly name: string;
  /** HASH or JSON. */
  readonly keyType: string;
  readonly prefixes: readonly string[];
  readonly attributes: readonly SearchAttribute[];
  readonly documents: number;
  /** What it counts towards the quota. */
  readonly bytes: number;
  /** How far its build is, from 0 to 1. */
  readonly builtShare: number;
  /** The keys that it leaves out because of a value of the wrong type. */
  readonly failures: number;
}

export interface SearchIndexes {
  readonly indexes: readonly SearchIndex[];
}

export interface SearchMatches {
  readonly total: number;
  /** The names of the attributes but the vectors. */
  readonly columns: readonly string[];
  /** Keys and values are percent-encoded. A value is cut to 256 bytes, and null if it is missing. */
  readonly matches: readonly { readonly key: string; readonly values: (string | null)[] }[];
}
