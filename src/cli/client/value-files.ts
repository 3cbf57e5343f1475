/**
 * `@file` and `-` as the value of PUT or SET. Both are also valid text, so:
 *
 * 1. With `--files` they always name a file or standard input. With `--no-files` they never do.
 * 2. Otherwise they are text in a script, whose values often come from other people.
 * 3. Otherwise they are read if there is something to read, and are text if not. A note says which
 *    happened. A missing file that is clearly a path is an error.
 */
import { closeSync, fstatSync, openSync, readSync, statSync } from 'node:fs';
import { VALUE_BYTES_MAX } from '../../core/types.ts';
import { homeFolder } from '../../terminal/home.ts';
import { type ByteString, toByteString } from '../../terminal/quoting.ts';
import { BadArguments, quoted, TEXT_ONLY, type ValueSource } from './arguments.ts';

export interface ValueFileOptions {
  readonly input: 'command' | 'prompt' | 'script';
  /** `--files` or `--no-files`; null without either. */
  readonly hasFiles: boolean | null;
  readonly note: (line: string) => void;
}

const STANDARD_INPUT = 0;
const CLEAR_PATH = /^@(?:\.{0,2}|~)\//;
const RETRY_MS = 5;

export function valueSource({ input, hasFiles, note }: ValueFileOptions): ValueSource {
  if (hasFiles === false) return TEXT_ONLY;
  return (text) => {
    const isFile = text.length > 1 && text.startsWith('@');
    if (!isFile && (text !== '-' || input !== 'command')) return null;
    if (hasFiles) return isFile ? readFile(text) : readAll(STANDARD_INPUT, 'standard input');
    if (input === 'script') return textInScript(text, note);
    const bytes = isFile ? fileIfAny(text, input, note) : standardInputIfAny(note);
    if (bytes === null) note(`nothing to read for ${quoted(text)}; the value is this text`);
    return bytes;
  };
}

type Note = ValueFileOptions['note'];

function textInScript(text: ByteString, note: Note): null {
  if (exists(text)) note(`the value is the text ${quoted(text)}; --files would read that file`);
  return null;
}

function fileIfAny(text: ByteString, input: string, note: Note): Uint8Array | null {
  if (!exists(text) && !CLEAR_PATH.test(text)) return null;
  const bytes = readFile(text);
  const remedy = input === 'prompt' ? 'quotes keep' : '--no-files keeps';
  note(`read ${bytes.length} bytes from the file ${quoted(text.slice(1))}; ${remedy} the text`);
  return bytes;
}

/** A terminal, /dev/null and a pipe without data are what programs get when nobody sends a value. */
function standardInputIfAny(note: Note): Uint8Array | null {
  const stats = fstatSync(STANDARD_INPUT);
  if (stats.isCharacterDevice()) return null;
  // Before the read, which waits until the pipe closes.
  note('reading the value from standard input; --no-files keeps the text "-"');
  const bytes = readAll(STANDARD_INPUT, 'standard input');
  return bytes.length > 0 || stats.isFile() ? bytes : null;
}

function pathOf(text: ByteString): Buffer {
  const path = text.startsWith('@~/') ? toByteString(homeFolder()) + text.slice(2) : text.slice(1);
  return Buffer.from(path, 'latin1');
}

function exists(text: ByteString): boolean {
  try {
    return !statSync(pathOf(text)).isDirectory();
  } catch {
    return false;
  }
}

function readFile(text: ByteString): Uint8Array {
  const name = `the file ${quoted(text.slice(1))}`;
  let file: number;
  try {
    file = openSync(pathOf(text), 'r');
  } catch (error) {
    throw unreadable(name, error);
  }
  try {
    return readAll(file, name);
  } finally {
    closeSync(file);
  }
}

/** Stops at the limit, so that an endless file is an error like a large one. */
function readAll(file: number, name: string): Uint8Array {
  const bytes = Buffer.allocUnsafe(VALUE_BYTES_MAX + 1);
  let length = 0;
  while (length < bytes.length) {
    try {
      const count = readSync(file, bytes, length, bytes.length - length, null);
      if (count === 0) return new Uint8Array(bytes.subarray(0, length));
      length += count;
    } catch (error) {
      if (codeOf(error) !== 'EAGAIN') throw unreadable(name, error);
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, RETRY_MS);
    }
  }
  throw new BadArguments(`${name} has over 8 MiB, the limit of a value; nothing was sent`);
}

const codeOf = (error: unknown): string => (error as NodeJS.ErrnoException).code ?? `${error}`;

const CAUSES: ReadonlyMap<string, string> = new Map([
  ['ENOENT', 'does not exist'],
  ['EISDIR', 'is a directory'],
  ['EACCES', 'cannot be read: permission denied'],
]);

function unreadable(name: string, error: unknown): BadArguments {
  const cause = CAUSES.get(codeOf(error)) ?? `cannot be read (${codeOf(error)})`;
  return new BadArguments(`${name} ${cause}; nothing was sent (--no-files keeps the text)`);
}
