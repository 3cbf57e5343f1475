/** What clients asked and what the cluster did, as lines of text. It holds no real time or port. */
import { durationText } from './durations.ts';

const LINES_MAX = 2000;
const WORD_LENGTH_MAX = 48;
const WORDS_MAX = 16;

export interface Line {
  readonly atMs: number;
  /** The number of a connection. 0: the cluster. */
  readonly client: number;
  text: string;
  /** How often it came in a row, as from a client that spins on a lock. */
  times: number;
}

export class Story {
  readonly #title: string;
  readonly #elapsedMs: () => number;
  #lines: Line[] = [];
  #omitted = 0;

  constructor(title: string, elapsedMs: () => number) {
    this.#title = title;
    this.#elapsedMs = elapsedMs;
  }

  tell(text: string, client = 0): Line {
    const line = { atMs: this.#elapsedMs(), client, text, times: 1 };
    this.#lines.push(line);
    if (this.#lines.length === 2 * LINES_MAX) {
      this.#lines = this.#lines.slice(LINES_MAX);
      this.#omitted += LINES_MAX;
    }
    return line;
  }

  /** An answer joins its request's line, unless something has happened in between. */
  answer(request: Line, answer: string): void {
    const isAtOnce = request === this.#lines.at(-1) && request.atMs === this.#elapsedMs();
    if (!isAtOnce) {
      this.tell(`${request.text.split(' ', 2).join(' ')} ... -> ${answer}`, request.client);
      return;
    }
    request.text += ` -> ${answer}`;
    const last = this.#lines.at(-2);
    if (last?.text !== request.text || last.client !== request.client) return;
    last.times++;
    this.#lines.pop();
  }

  toString(): string {
    const shown = this.#lines.slice(-LINES_MAX);
    const omitted = this.#omitted + this.#lines.length - shown.length;
    const rows = shown.map(({ atMs, client, text, times }) => {
      const who = client === 0 ? '**' : `#${client}`;
      const count = times > 1 ? ` (${times} times)` : '';
      return `${durationText(atMs).padStart(12)}  ${who.padEnd(3)} ${text}${count}`;
    });
    const gap = omitted > 0 ? [`(${omitted} earlier lines are left out)`] : [];
    return `${[this.#title, ...gap, ...rows].join('\n')}\n`;
  }
}

/** Shortened, on one line, and quoted if it has anything but printable ASCII. */
export function wordText(word: Uint8Array): string {
  const text = Buffer.from(word.subarray(0, WORD_LENGTH_MAX)).toString();
  const rest = word.length > WORD_LENGTH_MAX ? '...' : '';
  if (/^[!#-~]+$/.test(text)) return text + rest;
  return JSON.stringify(text + rest).replace(/\p{C}/gu, '?');
}

export function listText<Item>(items: readonly Item[], show: (item: Item) => string, gap = ' ') {
  const rest = items.length > WORDS_MAX ? [`(${items.length - WORDS_MAX} more)`] : [];
  return [...items.slice(0, WORDS_MAX).map(show), ...rest].join(gap);
}
