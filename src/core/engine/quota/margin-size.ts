/** The margin for draining a queue is this share of the limit, up to this size. */
export const MARGIN_SHARE = 16;
export const MARGIN_BYTES_MAX = 16 * 1024 * 1024;

export const marginOf = (limitBytes: number): number =>
  Math.min(Math.floor(limitBytes / MARGIN_SHARE), MARGIN_BYTES_MAX);
