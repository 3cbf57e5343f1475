/** The estimated work of a connection's unanswered requests, by the piece of input that brought them. */
export class Charges {
  /** Pairs of the slot after a piece's requests and their work, oldest first. It keeps its length. */
  readonly #pairs: number[] = [];
  #used = 0;

  add(endSlot: number, work: number): void {
    this.#pairs[this.#used++] = endSlot;
    this.#pairs[this.#used++] = work;
  }

  /** Removes the pieces whose requests all lie before `slot`. Returns their work. */
  settle(slot: number): number {
    const pairs = this.#pairs;
    let work = 0;
    let settled = 0;
    for (; settled < this.#used && pairs[settled]! <= slot; settled += 2)
      work += pairs[settled + 1]!;
    if (settled === 0) return 0;
    this.#used -= settled;
    for (let at = 0; at < this.#used; at++) pairs[at] = pairs[settled + at]!;
    return work;
  }

  clear(): void {
    this.#used = 0;
  }
}
