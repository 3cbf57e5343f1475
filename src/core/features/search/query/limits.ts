/** The limits of a search (docs/reference/limits.md). */

export const QUERY_BYTES_MAX = 1024 * 1024;
/** Of parentheses, negations and field names inside each other. */
export const QUERY_DEPTH_MAX = 256;
/** Words, tags and other conditions in the text of one query. */
export const QUERY_TERMS_MAX = 32_768;
/** The words and tags that all prefixes, patterns and fuzzy words of one query stand for. */
export const EXPANSIONS_MAX = 100_000;
/** Of a pattern or a fuzzy word. */
export const PATTERN_BYTES_MAX = 1024;
/** The positions that the words of one phrase, or of one clause with a slop or an order, have in one document. */
export const POSITIONS_MAX = 2_000_000;
/** Of LIMIT's offset plus its count, and of KNN's count. */
export const RESULTS_MAX = 1_000_000;
/** Of the items after PARAMS, RETURN or INFIELDS, and of the options FILTER and GEOFILTER. */
export const LIST_ITEMS_MAX = 4096;
/**
 * Of the steps of one search. A step is about the work of reading one entry of an index. Each also counts
 * one byte towards the request's limit on work. That is a little higher, so a lone search gets this error.
 */
export const SEARCH_STEPS_MAX = 120_000_000;
/** Of the sets, distances and results that one search keeps in memory at a time. */
export const SEARCH_BYTES_MAX = 256 * 1024 * 1024;
/** Of the name of a field or a parameter. */
export const NAME_BYTES_MAX = 4096;

export const unsupported = (feature: string): string => `ERR ${feature} is not supported`;

const SHOWN_BYTES_MAX = 128;

/** A name as an error repeats it. */
export const shown = (name: string): string => name.slice(0, SHOWN_BYTES_MAX);
