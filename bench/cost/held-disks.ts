/**
 * The native disks, one submission at a time and only when asked. Their threads would otherwise race
 * with the sockets. These functions stand between the node and the addon, so they allocate nothing.
 */
import type { Addon } from '../../src/runtime/native/addon.ts';

type Submission = Parameters<Addon['diskSubmit']>;

const HELD_MAX = 256;
/** The nodes branch on these, so they must not be this machine's. */
const FREE_BYTES = 1e12;
const SYNC_SECONDS = 0.00015;
/** In the first row of results. It is negative if the operation had no sync. */
const SYNC_COLUMN = 4;

export class HeldDisks {
  readonly addon: Addon;
  readonly #real: Addon;
  readonly #handles = Array<Submission[0] | null>(HELD_MAX).fill(null);
  readonly #operations = Array<Submission[1] | null>(HELD_MAX).fill(null);
  #held = 0;
  #started = 0;
  #completed: () => void = () => {};

  constructor(real: Addon) {
    this.#real = real;
    const diskOpen: Addon['diskOpen'] = (directory, hiddenFile, results, deliver) =>
      real.diskOpen(directory, hiddenFile, results, (count, files) => {
        if (results[SYNC_COLUMN]! >= 0) results[SYNC_COLUMN] = SYNC_SECONDS;
        deliver(count, files);
        this.#completed();
      });
    const diskSubmit: Addon['diskSubmit'] = (handle, operations) => {
      if (this.#held - this.#started === HELD_MAX) throw new Error('too many disk operations');
      this.#handles[this.#held % HELD_MAX] = handle;
      this.#operations[this.#held++ % HELD_MAX] = operations;
    };
    this.addon = Object.create(real, {
      diskOpen: { value: diskOpen },
      diskSubmit: { value: diskSubmit },
      diskFreeBytes: { value: () => FREE_BYTES },
    });
  }

  get isIdle(): boolean {
    return this.#held === this.#started;
  }

  /** Starts the oldest submission. Calls back when its node has got the completion. */
  startNext(completed: () => void): void {
    const at = this.#started++ % HELD_MAX;
    this.#completed = completed;
    this.#real.diskSubmit(this.#handles[at]!, this.#operations[at]!);
  }
}
