/** Shows how far a cluster is behind its source, in bytes and in time. */
import { type Progress, sizeText } from '../../terminal/progress.ts';
import type { GroupStatus } from './fence.ts';
import { bytesBehind, type Tip } from './origin.ts';

const SAMPLES_MAX = 10_000;

export class Lag {
  readonly #progress: Progress;
  /** The source's earlier tips that the cluster has not reached, the oldest first. */
  readonly #samples: { readonly tips: readonly Tip[]; readonly at: number }[] = [];
  #hasCaughtUp = false;

  constructor(progress: Progress) {
    this.#progress = progress;
  }

  /** `tips` is null if the source does not answer. */
  show(groups: readonly Pick<GroupStatus, 'marks'>[], tips: readonly Tip[] | null): void {
    const samples = this.#samples;
    const now = performance.now();
    const behind = tips === null ? null : bytesBehind(groups, tips);
    if (behind === null) {
      this.#progress.show('lag: unknown', 0, 0);
      return;
    }
    const hadSamples = samples.length > 0;
    // After a failover, older samples are of another history.
    while (samples.length > 0 && (bytesBehind(groups, samples[0]!.tips) ?? 0) === 0)
      samples.shift();
    if (!this.#hasCaughtUp && (behind === 0 || (hadSamples && samples.length === 0))) {
      this.#hasCaughtUp = true;
      this.#progress.say('caught up; next come --compare and --cut-over');
    }
    const seconds = (now - (samples[0]?.at ?? now)) / 1000;
    this.#progress.show(`lag: ${sizeText(behind)}, ${seconds.toFixed(1)} s`, 0, 0);
    if (samples.length < SAMPLES_MAX) samples.push({ tips: tips!, at: now });
  }
}
