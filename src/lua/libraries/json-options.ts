/** The options of one `cjson` table, as offsets into a list of integers. */
export const OPTION = {
  SPARSE_CONVERT: 0,
  SPARSE_RATIO: 1,
  SPARSE_SAFE: 2,
  ENCODE_DEPTH: 3,
  DECODE_DEPTH: 4,
  PRECISION: 5,
  /** It changes no result, in Redis either. */
  KEEP_BUFFER: 6,
  /** 0 refuses NaN and infinities, 1 spells them and 2 writes null. */
  ENCODE_INVALID: 7,
  DECODE_INVALID: 8,
} as const;

export const DEFAULT_OPTIONS = [0, 2, 10, 1000, 1000, 14, 1, 0, 1];
