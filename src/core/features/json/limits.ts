/** The bounds of JSON commands. All are replicated behaviour. */

/** The size of a document's compact text at the highest settings. meter.ts has the limit in force. */
export const DOCUMENT_BYTES_MAX = 256 * 1024 * 1024;
/** How many arrays and objects may enclose each other. Redis has the same limit. */
export const DEPTH_MAX = 128;
export const NUMBER_BYTES_MAX = 1024;
export const PATH_BYTES_MAX = 16 * 1024;
/** How deeply the filters and parentheses of a path, or the groups of a pattern, may be nested. */
export const NESTING_MAX = 32;
/** How many values a path may match after each of its steps. */
export const MATCHES_MAX = 1_000_000;
/** At how many places one command may change a document. */
export const EDITS_MAX = 100_000;
/** The size of a regular expression, after its counted repetitions have been written out. */
export const PATTERN_STATES_MAX = 4096;

export const tooLarge = (bytesMax: number): string =>
  `ERR the JSON document would be larger than ${bytesMax} bytes`;
export const TOO_DEEP = `ERR the JSON document would be nested deeper than ${DEPTH_MAX} levels`;
