/** Progress on stderr: a bar on a terminal, and a line now and then elsewhere. */
import { withTarget } from './advice.ts';
import { escapeControls } from './quoting.ts';

const EVERY_MS = { terminal: 100, log: 5000 };
const BAR_WIDTH = 24;
const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];

export interface Output {
  readonly isTTY?: boolean;
  readonly columns?: number;
  write(text: string): unknown;
}

export function sizeText(bytes: number): string {
  const unit = Math.min(Math.floor(Math.log2(Math.max(1, bytes)) / 10), UNITS.length - 1);
  return `${(bytes / 1024 ** unit).toFixed(unit === 0 ? 0 : 1)} ${UNITS[unit]}`;
}

export const leasedText = (count: number): string =>
  `note: leases lose their holders and their keys, and stay taken for the time that they had left; there ${count === 1 ? 'is' : 'are'} ${count}`;

export const countText = (count: number, one: string, many = `${one}s`): string =>
  `${count} ${count === 1 ? one : many}`;

export class Progress {
  readonly #notes: Output;
  readonly #results: Output;
  #shownAt = performance.now();
  #isShown = false;

  constructor(notes: Output = process.stderr, results: Output = process.stdout) {
    this.#notes = notes;
    this.#results = results;
  }

  /** A total of 0 is unknown. */
  show(label: string, done: number, total: number, text: (count: number) => string = String): void {
    const { isTTY, columns } = this.#notes;
    const now = performance.now();
    if (now - this.#shownAt < EVERY_MS[isTTY ? 'terminal' : 'log']) return;
    this.#shownAt = now;
    const share = Math.min(1, done / total);
    const bar = isTTY
      ? `[${'#'.repeat(Math.round(share * BAR_WIDTH) || 0).padEnd(BAR_WIDTH)}] `
      : '';
    const figures = `${bar}${Math.floor(100 * share)} %, ${text(done)} of ${text(total)}`;
    const line = total === 0 ? label : `${label}: ${figures}`;
    this.#notes.write(isTTY ? `\r\x1b[K${line.slice(0, (columns || 80) - 1)}` : `${line}\n`);
    this.#isShown = isTTY === true;
  }

  erase(): void {
    if (this.#isShown) this.#notes.write('\r\x1b[K');
    this.#isShown = false;
  }

  /** A line on stderr. */
  say(line: string): void {
    this.erase();
    this.#notes.write(`${escapeControls(withTarget(line))}\n`);
  }

  /** A line on stdout, which the caller has made printable. */
  print(line: string): void {
    this.erase();
    this.#results.write(`${line}\n`);
  }
}
