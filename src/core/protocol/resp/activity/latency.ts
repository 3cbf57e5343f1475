/** What LATENCY reports: spikes, and a histogram for each command. Both are off at first. */

/** As in Redis. */
const SPIKES_MAX = 160;
/** Bucket n counts the times of at most 2^n microseconds, and the last one all that are longer. */
const BUCKETS = 32;

export interface Spike {
  /** Unix time. */
  readonly second: number;
  readonly ms: number;
}

export class Latency {
  /** A command that takes as long is a spike. 0: none is. */
  thresholdMs = 0;
  /** Oldest first, and only the longest of each second. */
  readonly spikes: Spike[] = [];
  /** Since the last reset. */
  longestMs = 0;
  isTracking = false;
  /** By the command's number in counts.ts. */
  readonly histograms = new Map<number, Float64Array>();

  addSpike(wallMs: number, ms: number): void {
    const { spikes } = this;
    const second = Math.floor(wallMs / 1000);
    const before = spikes.at(-1)?.second === second ? spikes.pop()!.ms : 0;
    if (spikes.push({ second, ms: Math.max(before, ms) }) > SPIKES_MAX) spikes.shift();
    this.longestMs = Math.max(this.longestMs, ms);
  }

  resetSpikes(): void {
    this.spikes.length = 0;
    this.longestMs = 0;
  }

  track(command: number, micros: number, calls: number): void {
    const histogram = this.histograms.get(command) ?? new Float64Array(BUCKETS);
    this.histograms.set(command, histogram);
    const below = Math.min(Math.max(Math.ceil(micros) - 1, 0), 0x7fff_ffff);
    histogram[32 - Math.clz32(below)]! += calls;
  }
}
