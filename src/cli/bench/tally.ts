/** A benchmark's results per operation. Tallies of several threads can be added. */
import { Histogram, type HistogramCopy } from './histogram.ts';
import { OPERATIONS } from './plan.ts';

/** A tally's fields, which is what another thread receives. */
export type TallyCopy = Pick<Tally, 'misses' | 'errors' | 'reasons'> & {
  readonly latencies: readonly HistogramCopy[];
};

/** Arrays are indexed like OPERATIONS. */
export class Tally {
  readonly latencies = OPERATIONS.map(() => new Histogram());
  /** Missing keys. They count as successes. */
  readonly misses = OPERATIONS.map(() => 0);
  readonly errors = OPERATIONS.map(() => 0);
  /** How often each error code, or other reason, was seen. */
  readonly reasons = new Map<string, number>();

  succeed(operation: number, micros: number, isMiss: boolean): void {
    this.latencies[operation]!.record(micros);
    if (isMiss) this.misses[operation]!++;
  }

  fail(operation: number, reason: string): void {
    this.errors[operation]!++;
    this.note(reason);
  }

  note(reason: string, times = 1): void {
    this.reasons.set(reason, (this.reasons.get(reason) ?? 0) + times);
  }

  add({ latencies, misses, errors, reasons }: TallyCopy): void {
    for (const [at, latency] of latencies.entries()) {
      this.latencies[at]!.add(latency);
      this.misses[at]! += misses[at]!;
      this.errors[at]! += errors[at]!;
    }
    for (const [reason, times] of reasons) this.note(reason, times);
  }

  /** All operations together. */
  total(): { readonly latency: Histogram; readonly errors: number } {
    const latency = new Histogram();
    for (const each of this.latencies) latency.add(each);
    return { latency, errors: this.errors.reduce((sum, each) => sum + each, 0) };
  }
}
