/** The connections that sent MONITOR, and the lines that they get at the end of the turn. */
import { Excerpt } from './excerpt.ts';

/** If a turn's lines exceed this, no monitor can keep up, and all are closed. */
const TURN_BYTES_MAX = 16 * 1024 * 1024;

const ESCAPES: Readonly<Record<string, string>> = {
  '\\': '\\\\',
  '"': '\\"',
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
  '\x07': '\\a',
  '\b': '\\b',
};

const escaped = (character: string): string =>
  ESCAPES[character] ?? `\\x${character.charCodeAt(0).toString(16).padStart(2, '0')}`;

const quoted = (word: string): string => `"${word.replace(/[^ -~]|["\\]/g, escaped)}"`;

export class Monitors {
  readonly connections = new Set<number>();
  /** Escaping whole values would stall the node. */
  readonly excerpt = new Excerpt({ words: 256, wordBytes: 1024 });
  #lines: string[] = [];
  #bytes = 0;

  get hasLines(): boolean {
    return this.#bytes > 0;
  }

  /** Adds a line for the words in `excerpt`. */
  add(database: number, address: string): void {
    if (this.#bytes > TURN_BYTES_MAX) return;
    const line = `[${database} ${address}] ${this.excerpt.words().map(quoted).join(' ')}\r\n`;
    this.#lines.push(line);
    this.#bytes += line.length;
  }

  /** The lines as status replies. Null: there were too many. */
  take(wallMs: number): string | null {
    const lines = this.#bytes > TURN_BYTES_MAX ? null : this.#lines;
    this.#lines = [];
    this.#bytes = 0;
    const start = `+${Math.floor(wallMs / 1000)}.${`${Math.floor(wallMs % 1000)}`.padStart(3, '0')}000 `;
    return lines === null ? null : start + lines.join(start);
  }
}
