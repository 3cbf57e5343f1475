/** Progress on stderr: one line that is rewritten on a terminal, and a line now and then elsewhere. */
import { escapeControls } from '../client/quoting.ts';

const PROGRESS_MS = { terminal: 100, log: 2000 };

export const keysText = (count: number): string => `${count} ${count === 1 ? 'key' : 'keys'}`;

export class ProgressLine {
  #shownAt = performance.now();
  readonly #isTerminal = process.stderr.isTTY === true;

  /** Shows the line if it is time for one. */
  show(line: () => string): void {
    const now = performance.now();
    if (now - this.#shownAt < PROGRESS_MS[this.#isTerminal ? 'terminal' : 'log']) return;
    this.#shownAt = now;
    this.erase();
    const text = escapeControls(line());
    const width = (process.stderr.columns || 80) - 1;
    process.stderr.write(this.#isTerminal ? text.slice(0, width) : `${text}\n`);
  }

  erase(): void {
    if (this.#isTerminal) process.stderr.write('\r\x1b[K');
  }

  /** A line that stays. */
  say(line: string): void {
    this.erase();
    process.stderr.write(`${escapeControls(line)}\n`);
  }
}
