/**
 * The records of a group's libraries. They lie in its catalog, so that SCRIPT FLUSH leaves them, and
 * snapshots and the digest need no code for them. docs/internals/formats/catalog.md has the
 * rules.
 *
 *   `libraries`       a line for each library, by name: NAME FUNCTIONS SIZE
 *   `library NAME`    SHA-1 of the source · JSON [name, [[function, flags, description] …]] · LF · source
 *   `function name`   the name as it was registered, its flags and its library. The key is in lower case
 *   `adopted`         outside group 0: the revision of group 0's `libraries` that this group has copied
 */

import { concatBytes } from '../../../../base/bytes.ts';
import { asciiBytes } from '../../../../base/text.ts';
import { latin1, latin1Bytes } from '../../../commands/arguments.ts';
import type { LibraryFunction, Script } from '../../../commands/script-engine.ts';
import { isName, NAME_BYTES_MAX } from '../../../commands/shebang.ts';
import { SHA_BYTES } from '../forms.ts';

export const LIBRARIES_RECORD = asciiBytes('libraries');
export const ADOPTED_RECORD = asciiBytes('adopted');

export const libraryKey = (name: string): Uint8Array => latin1Bytes(`library ${name}`);
export const functionKey = (name: string): Uint8Array =>
  latin1Bytes(`function ${name.toLowerCase()}`);

const LF = 10;
/** What a function counts towards the size of its library, beyond its part of the record. */
const FUNCTION_BYTES = 128;

export interface StoredLibrary {
  readonly name: string;
  readonly functions: readonly LibraryFunction[];
  readonly record: Uint8Array;
}

/** A line of `libraries`. */
export interface Listed {
  readonly functions: number;
  readonly size: number;
}

export const listedOf = ({ functions, record }: StoredLibrary): Listed => ({
  functions: functions.length,
  size: record.length + FUNCTION_BYTES * functions.length,
});

export function readList(record: Uint8Array): Map<string, Listed> {
  const lines = latin1(record).split('\n').slice(0, -1);
  return new Map(
    lines.map((line) => {
      const [name, functions, size] = line.split(' ');
      return [name!, { functions: Number(functions), size: Number(size) }];
    }),
  );
}

export function encodeList(list: ReadonlyMap<string, Listed>): Uint8Array {
  const lines = [...list].map(([name, { functions, size }]) => `${name} ${functions} ${size}\n`);
  return latin1Bytes(lines.sort().join(''));
}

export function storedOf(
  name: string,
  functions: readonly LibraryFunction[],
  { sha, source }: Script,
): StoredLibrary {
  const rows = functions.map((it) => [it.name, it.flags, it.description]);
  const head = latin1Bytes(`${sha}${JSON.stringify([name, rows])}\n`);
  return { name, functions, record: concatBytes([head, source]) };
}

export const sourceIn = (record: Uint8Array): Uint8Array => record.subarray(record.indexOf(LF) + 1);

export const scriptIn = (record: Uint8Array): Script => ({
  sha: latin1(record.subarray(0, SHA_BYTES)),
  source: sourceIn(record),
});

type Row = [name: string, flags: number, description: string | null];

const isStorable = (name: unknown): name is string =>
  typeof name === 'string' && isName(name) && name.length <= NAME_BYTES_MAX;

const isRow = (row: unknown): row is Row =>
  Array.isArray(row) &&
  isStorable(row[0]) &&
  Number.isInteger(row[1]) &&
  (row[2] === null || typeof row[2] === 'string');

/** Null: the bytes are no such record. */
export function readLibrary(record: Uint8Array): StoredLibrary | null {
  const text = latin1(record.subarray(SHA_BYTES, Math.max(0, record.indexOf(LF))));
  const head = isShallow(text) ? parsed(text) : null;
  const [name, rows] = Array.isArray(head) ? head : [];
  if (!isStorable(name) || !Array.isArray(rows) || !rows.every(isRow)) return null;
  const functions = rows.map(([name, flags, description]) => ({ name, flags, description }));
  return { name, functions, record };
}

/** How deep JSON may nest depends on the engine, so that must not decide. */
function isShallow(text: string): boolean {
  let [depth, isInString] = [0, false];
  for (let at = 0; at < text.length && depth <= 3; at++) {
    const letter = text[at];
    if (letter === '\\') at++;
    else if (letter === '"') isInString = !isInString;
    else if (!isInString && (letter === '[' || letter === '{')) depth++;
    else if (!isInString && letter === ']') depth--;
  }
  return depth === 0;
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}

export interface StoredFunction {
  readonly name: string;
  readonly flags: number;
  readonly library: string;
}

export const encodeFunction = ({ name, flags }: LibraryFunction, library: string): Uint8Array =>
  latin1Bytes(`${name} ${flags} ${library}`);

export function readFunction(record: Uint8Array): StoredFunction {
  const [name, flags, library] = latin1(record).split(' ');
  return { name: name!, flags: Number(flags), library: library! };
}
