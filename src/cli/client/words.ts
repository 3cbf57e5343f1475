/**
 * The arguments of a command, from a typed line or from the shell.
 *
 * A line is split at spaces, except inside `"…"` and in the last argument, which is the rest of the
 * line. Shell arguments are already split and are used unchanged, quotes included. A last argument
 * of several words is joined with spaces.
 */
import { closingOf } from '../../client/command-text.ts';
import { type ByteString, type Quoted, readQuoted } from '../../terminal/quoting.ts';

export interface Word {
  readonly text: ByteString;
  readonly isQuoted: boolean;
}

export interface Words {
  /** The next word; null: there is none. A string is an error message. */
  next(): Word | string | null;
  /** Everything that is left, as one argument. */
  rest(): Word | string | null;
  /** The next word, which may also be in '…' as for redis-cli, or unchanged in `…`. */
  script(): Word | string | null;
}

const BLANKS = /[ \t]*/y;
const BARE = /[^ \t]+/y;

export class LineWords implements Words {
  readonly #line: ByteString;
  #at = 0;

  constructor(line: ByteString) {
    this.#line = line;
  }

  next(): Word | string | null {
    this.#skipBlanks();
    if (this.#at === this.#line.length) return null;
    if (this.#line[this.#at] === '"') return this.#quoted();
    BARE.lastIndex = this.#at;
    const [text] = BARE.exec(this.#line)!;
    this.#at = BARE.lastIndex;
    return { text, isQuoted: false };
  }

  rest(): Word | string | null {
    this.#skipBlanks();
    if (this.#at === this.#line.length) return null;
    if (this.#line[this.#at] === '"') return this.#lastQuoted();
    const text = this.#line.slice(this.#at);
    this.#at = this.#line.length;
    return { text, isQuoted: false };
  }

  script(): Word | string | null {
    this.#skipBlanks();
    const quote = this.#line[this.#at];
    if (quote !== "'" && quote !== '`') return this.next();
    const closing = closingOf(this.#line, quote, this.#at + 1);
    if (closing < 0) return 'the closing quote is missing';
    const text = this.#line.slice(this.#at + 1, closing);
    return this.#take({
      text: quote === "'" ? text.replaceAll("\\'", "'") : text,
      end: closing + 1,
    });
  }

  #quoted(): Word | string {
    const quoted = readQuoted(this.#line, this.#at);
    return typeof quoted === 'string' ? quoted : this.#take(quoted);
  }

  #take(quoted: Quoted): Word | string {
    this.#at = quoted.end;
    const isApart = this.#at === this.#line.length || /[ \t]/.test(this.#line[this.#at]!);
    return isApart ? { text: quoted.text, isQuoted: true } : 'a space is missing after "…"';
  }

  #lastQuoted(): Word | string {
    const word = this.#quoted();
    if (typeof word === 'string') return word;
    this.#skipBlanks();
    if (this.#at === this.#line.length) return word;
    return 'nothing may follow "…"; a value that begins with a quote is written "\\"…"';
  }

  #skipBlanks(): void {
    BLANKS.lastIndex = this.#at;
    BLANKS.exec(this.#line);
    this.#at = BLANKS.lastIndex;
  }
}

export class ShellWords implements Words {
  readonly #words: readonly ByteString[];
  #at = 0;

  constructor(words: readonly ByteString[]) {
    this.#words = words;
  }

  next(): Word | null {
    const text = this.#words[this.#at++];
    return text === undefined ? null : { text, isQuoted: false };
  }

  script(): Word | null {
    return this.next();
  }

  rest(): Word | null {
    if (this.#at >= this.#words.length) return null;
    const text = this.#words.slice(this.#at).join(' ');
    this.#at = this.#words.length;
    return { text, isQuoted: false };
  }
}
