/**
 * Paces the handshakes that run on the event loop, so that a crowd cannot delay Raft.
 *
 * 1. A few start in each pass of the loop, and a bounded number is under way.
 * 2. One that takes long stops counting: it waits for its client, and must not block the others.
 */
const STARTS_PER_PASS = 4;
const UNDER_WAY_MAX = 32;
const COUNTS_FOR_MS = 250;

/** Starts a handshake, and calls `done` when it has ended. Returns false if its socket has gone. */
type Start = (done: () => void) => boolean;

export class HandshakeQueue {
  readonly #waiting = new Set<Start>();
  #underWay = 0;
  #isPassPending = false;

  /** Returns a function that takes it out of the queue. */
  add(start: Start): () => void {
    this.#waiting.add(start);
    this.#schedule();
    return () => void this.#waiting.delete(start);
  }

  #schedule(): void {
    if (this.#isPassPending || this.#waiting.size === 0 || this.#underWay >= UNDER_WAY_MAX) return;
    this.#isPassPending = true;
    setImmediate(() => this.#pass());
  }

  #pass(): void {
    this.#isPassPending = false;
    let starts = Math.min(STARTS_PER_PASS, UNDER_WAY_MAX - this.#underWay);
    for (const start of this.#waiting) {
      if (starts-- === 0) break;
      this.#waiting.delete(start);
      this.#run(start);
    }
    this.#schedule();
  }

  #run(start: Start): void {
    let isCounted = true;
    const done = (): void => {
      if (!isCounted) return;
      isCounted = false;
      clearTimeout(timer);
      this.#underWay--;
      this.#schedule();
    };
    const timer = setTimeout(done, COUNTS_FOR_MS).unref();
    this.#underWay++;
    if (!start(done)) done();
  }
}
