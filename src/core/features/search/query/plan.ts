/**
 * A query in the terms of one index.
 *
 * Each part of a plan has a `size`, which is at least the number of its matches. The parts of an
 * intersection run in the order of their sizes, so that each tests only what the smaller ones have left.
 */

import type { Attribute } from '../definitions/definition.ts';
import type { Exact } from '../definitions/numbers.ts';
import type { NumberRange, Postings } from '../definitions/reader.ts';
import type { Term, VectorClause } from './syntax.ts';

/** The documents with one term of the index. */
export interface List {
  readonly size: number;
  open(): Postings;
}

/** The documents with one word or stem. It counts only in `fields`, which are positions of attributes. */
export interface WordList extends List {
  readonly fields: ReadonlySet<number> | null;
}

export interface Proximity {
  readonly slop: number;
  readonly isInOrder: boolean;
}

/** The pieces of one word of the query, and the attributes in which that word counts (spelling.ts). */
export interface Spelling {
  readonly terms: readonly Term[];
  readonly attributes: readonly Attribute[];
}

/** If a text has the `spelling` of a part, HIGHLIGHT marks that instead of the part's own words. */
export type Plan = { readonly size: number; readonly spelling?: Spelling } & (
  | { readonly kind: 'all'; readonly weight: number }
  /** `parts` is in the order of the query. */
  | { readonly kind: 'and'; readonly parts: readonly Plan[]; readonly proximity: Proximity | null }
  | { readonly kind: 'or'; readonly parts: readonly Plan[] }
  | { readonly kind: 'not' | 'optional'; readonly part: Plan }
  /** These two match the documents of any of their lists. `word` is empty for a pattern or a fuzzy word. */
  | {
      readonly kind: 'words';
      readonly lists: readonly WordList[];
      readonly weight: number;
      readonly word: string;
    }
  /** The matches of `part` whose text has the spelling. */
  | { readonly kind: 'spelled'; readonly part: Plan; readonly spelling: Spelling }
  | { readonly kind: 'lists'; readonly lists: readonly List[]; readonly weight: number }
  /** The documents with a number in one of the ranges that passes the test. */
  | {
      readonly kind: 'numbers';
      readonly attribute: Attribute;
      readonly ranges: readonly NumberRange[];
      readonly accepts: (number: Exact) => boolean;
    }
  | { readonly kind: 'keys'; readonly keys: readonly string[] }
  | {
      readonly kind: 'within';
      readonly attribute: Attribute;
      readonly clause: VectorClause;
      readonly radius: number;
    }
);

export const NOTHING: Plan = { kind: 'or', parts: [], size: 0 };

export const totalSize = (parts: readonly { readonly size: number }[]): number =>
  parts.reduce((total, { size }) => total + size, 0);

/** Null: there are no parts. */
export function intersection(parts: readonly Plan[], proximity: Proximity | null): Plan | null {
  if (parts.length <= 1) return parts[0] ?? null;
  const size = parts.reduce((least, part) => Math.min(least, part.size), parts[0]!.size);
  return { kind: 'and', parts, proximity, size };
}

/** Only an intersection has a distance between its words. */
export function withProximity(plan: Plan | null, slop: number | null, isInOrder: boolean | null) {
  if (plan?.kind !== 'and' || (slop === null && isInOrder === null)) return plan;
  const proximity = {
    slop: slop ?? plan.proximity?.slop ?? Number.POSITIVE_INFINITY,
    isInOrder: isInOrder ?? plan.proximity?.isInOrder ?? false,
  };
  return { ...plan, proximity };
}
