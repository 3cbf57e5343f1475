/** The bodies of /api/v1/search. The dashboard imports this file. */
import type { ElementWord } from '../collections/types.ts';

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
  /** Only those under which the caller may read some key. */
  readonly prefixes: readonly string[];
  readonly attributes: readonly SearchAttribute[];
  /** How far its build is, from 0 to 1. */
  readonly builtShare: number;
  /** Null: the caller may not read all keys that these figures count. */
  readonly figures: {
    readonly documents: number;
    /** What the index counts towards the quota. */
    readonly bytes: number;
    /** The keys that it leaves out because of a value of the wrong type. */
    readonly failures: number;
  } | null;
}

export interface SearchIndexes {
  readonly indexes: readonly SearchIndex[];
}

export interface SearchMatches {
  readonly total: number;
  /** The names of the attributes but the vectors. */
  readonly columns: readonly string[];
  /** Keys are percent-encoded. A value is null if it is missing, and several are joined by commas. */
  readonly matches: readonly { readonly key: string; readonly values: (ElementWord | null)[] }[];
}
