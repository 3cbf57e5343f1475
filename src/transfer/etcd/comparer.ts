/** Compares all keys of a followed etcd once, while the importer streams (follow/contents.ts). */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ComparisonState } from '../../core/switch-over/marks.ts';
import { isFollowing } from '../../core/switch-over/status.ts';
import { countText, Progress } from '../../terminal/progress.ts';
import { unlessPassing } from '../failure.ts';
import { LINES_MAX } from '../follow/contents.ts';
import type { Comparer } from '../follow/loop.ts';
import { EtcdComparison } from './compare.ts';
import type { Sides } from './leases.ts';

const RETRY_MS = 500;
const LINE_LENGTH_MAX = 200;

export class EtcdComparer implements Comparer {
  hasScanned = false;
  readonly #sides: Sides;
  readonly #signal: AbortSignal;
  readonly #onDifference: (cause: string) => void;
  #comparison: EtcdComparison | null = null;
  #lines: string[] = [];

  constructor(sides: Sides, signal: AbortSignal, onDifference: (cause: string) => void) {
    this.#sides = sides;
    this.#signal = signal;
    this.#onDifference = onDifference;
  }

  get state(): ComparisonState {
    const { keys = 0, heldKeys = 0, differing = 0 } = this.#comparison ?? {};
    const left = this.hasScanned ? 0 : Math.max(1, heldKeys - keys);
    return { left, done: keys, differing, lines: this.#lines };
  }

  async run(): Promise<never> {
    while (!(await this.#compare())) await sleep(RETRY_MS, null, { signal: this.#signal });
    const { differing, lines } = this.state;
    // If the target was opened meanwhile, its clients may have changed it.
    if (differing > 0 && (await this.#sides.fence.statuses()).every(isFollowing))
      this.#onDifference(`the copy differs in ${countText(differing, 'key')}, such as ${lines[0]}`);
    this.hasScanned = true;
    return await new Promise(() => {});
  }

  /** Returns whether every key is decided. */
  async #compare(): Promise<boolean> {
    const lines: string[] = [];
    const keep = (line: string): void => {
      const text = line.trimEnd().replace('\t', ': ').slice(-LINE_LENGTH_MAX);
      if (lines.length < LINES_MAX) lines.push(text);
    };
    // The importer's own line shows the progress. This one only ends the comparison with the attempt.
    const silent = new Progress({ write: () => this.#signal.throwIfAborted() }, { write: keep });
    const comparison = new EtcdComparison(this.#sides.client, this.#sides.fence, silent);
    [this.#comparison, this.#lines] = [comparison, lines];
    const isRead = (await comparison.runOnContents().catch(unlessPassing)) !== null;
    return isRead && comparison.undecided === 0;
  }
}
