/**
 * `@file` and `-` as the value of PUT or SET, or as a script. Both are also valid values, which often
 * come from other people. So they name a file and standard input only with `--files`. No script begins
 * with `@`, so a script's file needs no flag.
 */
import { closeSync, openSync, readSync } from 'node:fs';
import { STRING_BYTES_MAX } from '../../core/protocol/wire.ts';
import { homeFolder } from '../../terminal/home.ts';
import { type ByteString, toByteString } from '../../terminal/quoting.ts';
import { BadArguments, quoted, TEXT_ONLY, type ValueSource } from './arguments.ts';

export interface ValueFileOptions {
  readonly input: 'command' | 'prompt' | 'script';
  /** `--files` or `--no-files`; null without either, which reads only the files of scripts. */
  readonly hasFiles: boolean | null;
  readonly note: (line: string) => void;
}

const STANDARD_INPUT = 0;
const CHUNK_BYTES = 64 * 1024;
const RETRY_MS = 5;

export function valueSource({ input, hasFiles, note }: ValueFileOptions): ValueSource {
  if (hasFiles === false) return TEXT_ONLY;
  let hasNoted = false;
  return (text, kind) => {
    const isFile = text.length > 1 && text.startsWith('@');
    if (!isFile && (text !== '-' || input !== 'command')) return null;
    if (isFile && (hasFiles || kind === 'script')) return readFile(text);
    if (hasFiles) return readAll(STANDARD_INPUT, 'standard input');
    // The note must not depend on the file, or it would tell the text's author which files exist.
    const origin = isFile ? 'a file' : 'standard input';
    if (!hasNoted) note(`${quoted(text)} is taken as text; with --files it names ${origin}`);
    hasNoted = true;
    return null;
  };
}

function pathOf(text: ByteString): Buffer {
  const path = text.startsWith('@~/') ? toByteString(homeFolder()) + text.slice(2) : text.slice(1);
  return Buffer.from(path, 'latin1');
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
  let bytes = new ArrayBuffer(CHUNK_BYTES);
  let length = 0;
  while (length <= STRING_BYTES_MAX) {
    if (length === bytes.byteLength)
      bytes = bytes.transfer(Math.min(4 * length, STRING_BYTES_MAX + 1));
    try {
      const count = readSync(file, new Uint8Array(bytes, length));
      if (count === 0) return new Uint8Array(bytes.transfer(length));
      length += count;
    } catch (error) {
      if (codeOf(error) !== 'EAGAIN') throw unreadable(name, error);
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, RETRY_MS);
    }
  }
  throw new BadArguments(`${name} has over 512 MiB, the limit of a value; nothing was sent`);
}

const codeOf = (error: unknown): string => (error as NodeJS.ErrnoException).code ?? `${error}`;

const CAUSES: ReadonlyMap<string, string> = new Map([
  ['ENOENT', 'does not exist'],
  ['EISDIR', 'is a directory'],
  ['EACCES', 'cannot be read: permission denied'],
]);

function unreadable(name: string, error: unknown): BadArguments {
  const cause = CAUSES.get(codeOf(error)) ?? `cannot be read (${codeOf(error)})`;
  return new BadArguments(`${name} ${cause}; nothing was sent`);
}
