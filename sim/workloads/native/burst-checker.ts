/**
 * Checks the replies to one burst after it ends.
 *
 * 1. Its keys are new, and no other client writes them. A read shows a write of this burst, or
 *    nothing.
 * 2. A read sees the last acknowledged write before it, or one sent between the two. Only a stale
 *    read may see a later write (program-order).
 * 3. A write that was refused without effect is never seen. A write of unknown outcome may be seen
 *    at any time.
 */
import { violate } from '../../check/online/violate.ts';

/** 'open': there was no reply, or the reply leaves the outcome unknown. */
export type Outcome = 'open' | 'done' | 'refused';

interface Write {
  readonly key: string;
  /** Null: a removal. */
  readonly value: string | null;
  readonly position: number;
  outcome: Outcome;
}

interface Read {
  readonly key: string;
  readonly isStale: boolean;
  readonly position: number;
  /** Undefined: it was not answered. */
  shown: string | null | undefined;
}

export class BurstChecker {
  readonly #writes: Write[] = [];
  readonly #reads: Read[] = [];
  #positions = 0;

  write(key: string, value: string | null): Write {
    const write: Write = { key, value, position: this.#positions++, outcome: 'open' };
    this.#writes.push(write);
    return write;
  }

  read(key: string, isStale: boolean): Read {
    const read: Read = { key, isStale, position: this.#positions++, shown: undefined };
    this.#reads.push(read);
    return read;
  }

  check(): void {
    for (const read of this.#reads) if (read.shown !== undefined) this.#checkRead(read);
  }

  #checkRead(read: Read): void {
    const { key, shown, position, isStale } = read;
    const writes = this.#writes.filter((write) => write.key === key);
    const before = writes.filter((write) => write.position < position && write.outcome === 'done');
    const floor = isStale ? -1 : (before.at(-1)?.position ?? -1);
    if (floor < 0 && shown === null) return;
    const isRight = ({ value, outcome, position: at }: Write): boolean =>
      value === shown &&
      outcome !== 'refused' &&
      (at >= floor || outcome === 'open') &&
      (at < position || isStale);
    if (writes.some(isRight)) return;
    violate('program-order', `request ${position} of a burst shows ${shown} at ${key}`);
  }
}

export type { Read, Write };
