/** Shows how far a cluster is behind its source, in bytes and in time. */

import { bytesBehind, type Tip } from '../../core/switch-over/marks.ts';
import type { GroupStatus } from '../../core/switch-over/status.ts';
import { type Progress, sizeText } from '../../terminal/progress.ts';

const SAMPLES_MAX = 10_000;
/** While writers run, the cluster is always a little behind. */
const CLOSE_SECONDS = 2;

interface Sample {
  readonly tips: readonly Tip[];
  readonly askedAt: number;
  readonly at: number;
}

export class Lag {
  /**
   * The cluster has all that the source had at this `performance.now()`. It is null if no such time
   * is known.
   */
  currentAt: number | null = null;
  readonly #progress: Progress;
  /** The source's earlier tips that the cluster has not reached, the oldest first. */
  readonly #samples: Sample[] = [];
  readonly #distanceText: (offsets: number) => string;
  /** The cluster was at most a moment behind at the latest call of `show`. */
  isClose = false;

  constructor(progress: Progress, distanceText = sizeText) {
    this.#distanceText = distanceText;
    this.#progress = progress;
  }

  /** `tips` is null if the source does not answer. `more` ends the line. */
  show(
    groups: readonly Pick<GroupStatus, 'marks'>[],
    tips: readonly Tip[] | null,
    askedAt: number,
    more = '',
  ): void {
    const samples = this.#samples;
    const now = performance.now();
    const behind = tips === null ? null : bytesBehind(groups, tips);
    if (behind === null) {
      this.isClose = false;
      this.#progress.show('lag: unknown', 0, 0);
      return;
    }
    const waiting = samples.length;
    // After a failover, older samples are of another history.
    while (samples.length > 0 && (bytesBehind(groups, samples[0]!.tips) ?? 0) === 0) {
      const sample = samples.shift()!;
      if (bytesBehind(groups, sample.tips) === 0) this.currentAt = sample.askedAt;
    }
    if (behind === 0) this.currentAt = askedAt;
    const seconds = (now - (samples[0]?.at ?? now)) / 1000;
    this.isClose = behind === 0 || (samples.length < waiting && seconds <= CLOSE_SECONDS);
    this.#progress.show(`lag: ${this.#distanceText(behind)}, ${seconds.toFixed(1)} s${more}`, 0, 0);
    if (samples.length < SAMPLES_MAX) samples.push({ tips: tips!, askedAt, at: now });
  }
}
