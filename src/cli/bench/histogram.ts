/**
 * Counts latencies in microseconds, like an HDR histogram. A bucket's width is at most 1/128 of its
 * value: exact below 256 µs, within 0.8 % above. The maximum is exact.
 */
import { bucketOf, upperEdge } from '../../base/histograms/log-buckets.ts';

const SUB_BUCKETS = 128;
/** native/load/histogram.h uses the same buckets. */
export const BUCKETS = 32 * SUB_BUCKETS;

/** A histogram's fields, which is what another thread receives. */
export type HistogramCopy = Readonly<Pick<Histogram, 'counts' | 'total' | 'maximum'>>;

export class Histogram {
  readonly counts: Float64Array = new Float64Array(BUCKETS);
  total = 0;
  maximum = 0;

  record(micros: number): void {
    const whole = Math.max(0, Math.round(micros));
    this.counts[Math.min(BUCKETS - 1, bucketOf(whole, SUB_BUCKETS))]!++;
    this.total++;
    if (whole > this.maximum) this.maximum = whole;
  }

  /** The upper edge of the bucket at this rank; 0 if the histogram is empty. */
  quantile(fraction: number): number {
    const wanted = Math.ceil(this.total * fraction);
    let seen = 0;
    for (let bucket = 0; bucket < BUCKETS; bucket++) {
      seen += this.counts[bucket]!;
      if (seen >= wanted && seen > 0) return Math.min(this.maximum, upperEdge(bucket, SUB_BUCKETS));
    }
    return this.maximum;
  }

  add({ counts, total, maximum }: HistogramCopy): void {
    for (let bucket = 0; bucket < BUCKETS; bucket++) this.counts[bucket]! += counts[bucket]!;
    this.total += total;
    this.maximum = Math.max(this.maximum, maximum);
  }
}
