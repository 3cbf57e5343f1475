/** Joins the lines of a Lua script whose quote is still open. */
import { closingOf, openQuoteOf, scriptStartOf } from '../../client/command-text.ts';
import { VALUE_BYTES_MAX } from '../../core/types.ts';
import { type ByteString, printable, toBytes } from '../../terminal/quoting.ts';
import type { ValueSource } from './arguments.ts';
import { malformed, type Parsed, parseLine } from './grammar.ts';

export class ScriptLines {
  /** The last command of several lines, written as one line. */
  asOneLine: string | null = null;
  readonly #source: ValueSource;
  #text: ByteString = '';
  #quote: string | null = null;
  #isWhole = true;

  constructor(source: ValueSource) {
    this.#source = source;
  }

  get isOpen(): boolean {
    return this.#quote !== null;
  }

  /** The command that `line` completes; null: it needs more lines. */
  add(line: ByteString): Parsed | null {
    this.asOneLine = null;
    if (this.#quote === null) {
      this.#quote = openQuoteOf(line);
      this.#text = this.isOpen ? line : '';
      this.#isWhole = true;
      return this.isOpen ? null : parseLine(line, this.#source);
    }
    if (this.#text.length + line.length > VALUE_BYTES_MAX) this.spoil();
    if (this.#isWhole) this.#text += `\n${line}`;
    if (closingOf(line, this.#quote) < 0) return null;
    this.#quote = null;
    if (!this.#isWhole) return malformed('the script is too long or unreadable; nothing was sent');
    const text = this.#text.replaceAll('\r\n', '\n');
    const parsed = parseLine(text, this.#source);
    this.asOneLine = oneLineOf(text, parsed);
    return parsed;
  }

  /** A line was lost, so an open script must not run. */
  spoil(): void {
    this.#isWhole = false;
  }

  /** Drops the open script, and returns the error to show. */
  cancel(): Parsed {
    const quote = this.#quote;
    this.#quote = null;
    return malformed(`the script has no closing ${quote}; nothing was sent`);
  }
}

function oneLineOf(text: ByteString, { name, action }: Parsed): string | null {
  if (action.kind !== 'call') return null;
  const start = scriptStartOf(text);
  const head = /REPLACE[ \t]+$/i.test(text.slice(0, start)) ? `${name} REPLACE` : name;
  const script = action.words[head.split(' ').length] as Uint8Array;
  const tail = text.slice(closingOf(text, text[start]!, start + 1) + 1);
  return `${head} ${printable(script)}${Buffer.from(toBytes(tail))}`;
}
