/** The last lines of the log, kept in memory for /api/v1/logs. Their number and size are bounded. */

export const RECENT_LINES_MAX = 500;
const TEXT_LENGTH_MAX = 2000;

export type LogLevel = 'debug' | 'info' | 'warn' | 'error' | 'fatal';

export interface RecentLine {
  /** Counts the lines of this process, from 1. */
  readonly number: number;
  /** Milliseconds since 1970. */
  readonly time: number;
  readonly level: LogLevel;
  readonly component: string;
  readonly event: string;
  readonly message: string;
}

interface Fields {
  readonly component: string;
  readonly event: string;
  readonly err?: unknown;
}

export class RecentLines {
  readonly #lines: RecentLine[] = [];
  #count = 0;

  add(level: LogLevel, { component, event, err }: Fields, text: string): void {
    const whole = err instanceof Error ? `${text}: ${err.message}` : text;
    const message = whole.length > TEXT_LENGTH_MAX ? `${whole.slice(0, TEXT_LENGTH_MAX)}…` : whole;
    this.#lines.push({ number: ++this.#count, time: Date.now(), level, component, event, message });
    if (this.#lines.length > RECENT_LINES_MAX) this.#lines.shift();
  }

  /** The lines after line `number`, oldest first. */
  after(number: number): RecentLine[] {
    return this.#lines.filter((line) => line.number > number);
  }
}
