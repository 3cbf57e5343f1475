/** A progress line that is updated in place, on a terminal only. */

export class Progress {
  readonly #isWatched = process.stderr.isTTY === true;

  show(text: string): void {
    if (this.#isWatched) process.stderr.write(`\r${text}\x1b[K`);
  }

  /** Erases the line before other output is printed. */
  clear(): void {
    if (this.#isWatched) process.stderr.write('\r\x1b[K');
  }
}
