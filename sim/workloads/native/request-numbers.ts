/** The `seq` numbers of a client's frames. They wrap around at 32 bits. */
const LAST = 2 ** 32 - 1;
/** An old client starts here, so it soon wraps around. */
const LATE = LAST - 100;

export class RequestNumbers {
  #next: number;

  constructor(isOld: boolean) {
    this.#next = isOld ? LATE : 0;
  }

  take(): number {
    const seq = this.#next;
    this.#next = seq === LAST ? 0 : seq + 1;
    return seq;
  }
}
