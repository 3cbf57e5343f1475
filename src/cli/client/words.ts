/**
 * The arguments of a command, from a typed line or from the shell.
 *
 * A line is split at spaces, except inside `"…"` or `'…'`, and in a last argument that is the rest of
 * the line. Shell arguments are already split and are used unchanged, quotes included. A last
 * argument of several words is joined with spaces.
 */
import { closingOf } from '../../client/command-text.ts';
import { type ByteString, type Quoted, readQuoted } from '../../terminal/quoting.ts';

export interface Word {
  readonly text: ByteString;
  readonly isQuoted: boolean;
}

/**
 * Where in a word `'` opens a quoted text. For redis-cli it does so anywhere. `unspaced` is the
 * same, except that a quote inside a word must close before the next blank.
 */
export type SingleQuotes = 'anywhere' | 'unspaced' | 'leading' | 'nowhere';

export interface Words {
  /** The next word; null: there is none. A string is an error message. */
  next(quotes?: SingleQuotes): Word | string | null;
  /** Everything that is left, as one argument. */
  rest(): Word | string | null;
  /** The next word, which may also stand unchanged in `…`. */
  script(): Word | string | null;
}

const BLANKS = /[ \t]*/y;
const BARE = /[^ \t]+/y;
const UNTIL_QUOTE = /[^ \t'"]*/y;

/** Reads the text in the single quotes or backticks that open at `at`. Null: they do not close. */
function readLiteral(line: ByteString, at: number): Quoted | null {
  const closing = closingOf(line, line[at]!, at + 1);
  if (closing < 0) return null;
  const text = line.slice(at + 1, closing);
  return { text: line[at] === "'" ? text.replaceAll("\\'", "'") : text, end: closing + 1 };
}

export class LineWords implements Words {
  readonly #line: ByteString;
  #at = 0;

  constructor(line: ByteString) {
    this.#line = line;
  }

  next(quotes: SingleQuotes = 'anywhere'): Word | string | null {
    this.#skipBlanks();
    if (this.#at === this.#line.length) return null;
    if (this.#line[this.#at] === '"') return this.#quoted();
    if (this.#line[this.#at] === "'" && quotes !== 'nowhere') return this.#literal();
    if (quotes === 'leading' || quotes === 'nowhere') return this.#bare();
    return this.#withQuotedEnd(quotes) ?? this.#bare();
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
    return this.#line[this.#at] === '`' ? this.#literal() : this.next('leading');
  }

  #bare(): Word {
    BARE.lastIndex = this.#at;
    const [text] = BARE.exec(this.#line)!;
    this.#at = BARE.lastIndex;
    return { text, isQuoted: false };
  }

  /** Reads a word like `name='a b'`. Null also for `O'Brien`, which redis-cli would refuse. */
  #withQuotedEnd(quotes: SingleQuotes): Word | null {
    UNTIL_QUOTE.lastIndex = this.#at;
    const [start] = UNTIL_QUOTE.exec(this.#line)!;
    const at = this.#at + start.length;
    const quoted = this.#line[at] === "'" ? readLiteral(this.#line, at) : null;
    if (quoted === null || !this.#isWordEnd(quoted.end)) return null;
    if (quotes === 'unspaced' && /[ \t]/.test(quoted.text)) return null;
    this.#at = quoted.end;
    return { text: start + quoted.text, isQuoted: false };
  }

  #literal(): Word | string {
    const quoted = readLiteral(this.#line, this.#at);
    return quoted === null ? 'the closing quote is missing' : this.#take(quoted);
  }

  #quoted(): Word | string {
    const quoted = readQuoted(this.#line, this.#at);
    return typeof quoted === 'string' ? quoted : this.#take(quoted);
  }

  #take({ text, end }: Quoted): Word | string {
    const quote = this.#line[this.#at];
    this.#at = end;
    if (this.#isWordEnd(end)) return { text, isQuoted: true };
    return `a space is missing after ${quote}…${quote}`;
  }

  #isWordEnd(at: number): boolean {
    return at === this.#line.length || /[ \t]/.test(this.#line[at]!);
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
