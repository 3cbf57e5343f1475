/**
 * A query as the parser returns it. Parameters are already filled in, but fields are only names.
 * Strings have one character for each byte.
 */

import type { Position } from '../../geo/public.ts';
import type { NumberRange } from '../definitions/reader.ts';

/** A field as the query names it. Errors report the offset. */
export interface FieldName {
  readonly name: string;
  readonly offset: number;
}

/** What a word or a tag of a document must look like. The text is unescaped, but not folded. */
export type Term =
  | { readonly kind: 'exact'; readonly text: string }
  /** The text has ANY_RUN or ANY_CHARACTER (patterns.ts). */
  | { readonly kind: 'pattern'; readonly text: string }
  | { readonly kind: 'fuzzy'; readonly text: string; readonly distanceMax: number };

export interface Circle {
  readonly center: Position;
  readonly radiusMeters: number;
}

/** What KNN and VECTOR_RANGE have in common. */
export interface VectorClause {
  readonly field: FieldName;
  readonly vector: Uint8Array;
  /** The name under which results show their distance. */
  distanceName: string | null;
}

export type Clause =
  | { readonly kind: 'all' }
  | { readonly kind: 'and' | 'or'; readonly parts: Clause[] }
  | { readonly kind: 'not' | 'optional'; readonly part: Clause }
  /** The words of `part` must be in one of these fields. */
  | { readonly kind: 'fields'; readonly fields: readonly FieldName[]; readonly part: Clause }
  | ({ readonly kind: 'attributes'; readonly part: Clause } & Attributes)
  /** A name keeps its case, and has no stem. A piece is part of a longer word, so its pattern may be of any length. */
  | { readonly kind: 'word' | 'name' | 'piece'; readonly term: Term }
  /** `terms` are all pieces of a word, with its stop words. A match of `part` must have them in a row if the kind is `spelled`. */
  | {
      readonly kind: 'spelled' | 'compound';
      readonly part: Clause;
      readonly terms: readonly Term[];
    }
  /** Folded words that must follow each other. Without any, it asks for an empty text. */
  | { readonly kind: 'phrase'; readonly words: readonly string[] }
  | { readonly kind: 'tags'; readonly field: FieldName; readonly terms: readonly Term[] }
  | { readonly kind: 'numbers'; readonly field: FieldName; readonly range: NumberRange }
  | { readonly kind: 'places'; readonly field: FieldName; readonly circle: Circle }
  | { readonly kind: 'missing'; readonly field: FieldName }
  | ({ readonly kind: 'within'; readonly radius: number } & VectorClause);

export interface Attributes {
  /** It multiplies the clause's score. */
  weight: number;
  /** How many other words may lie between the clause's words. Null: any number. */
  slop: number | null;
  isInOrder: boolean | null;
  /** Whether its words also match by their sound. Null: the enclosing clause or the schema decides. */
  isPhonetic: boolean | null;
}

export interface Nearest extends VectorClause {
  readonly count: number;
}

export interface Query {
  readonly filter: Clause;
  /** The KNN clause, which chooses among the matches of the filter. */
  readonly nearest: Nearest | null;
}
