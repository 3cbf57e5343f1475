/**
 * Buckets of a logarithmic histogram, as in HDR histograms: `sub` buckets per power of two.
 *
 * Integers only. Each value below `2 * sub` has its own bucket. Above that, a bucket's width is at
 * most 1/sub of its values.
 */

/** Halves `value` until it is below `2 * sub`. */
export function bucketOf(value: number, sub: number): number {
  let halvings = 0;
  let rest = value;
  while (rest >= 2 * sub) {
    rest = Math.floor(rest / 2);
    halvings++;
  }
  return halvings * sub + rest;
}

/** The greatest value that belongs to the bucket. */
export function upperEdge(bucket: number, sub: number): number {
  const halvings = Math.max(0, Math.floor(bucket / sub) - 1);
  return (bucket - halvings * sub + 1) * 2 ** halvings - 1;
}
