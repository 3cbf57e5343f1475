/**
 * Reads a YAML file as a list of keys with their lines.
 *
 * Every value stays the text that was written, and the key's own parser gives it a meaning. So
 * `"7001"` equals `7001`, and a zone may be called `no` or `01`. Errors never quote the file,
 * because it may hold a password.
 */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import type * as Yaml from 'yaml';
import { CommandError } from '../../client/access.ts';
import { savedTextOf } from '../../client/saved-text.ts';

export interface TextFile {
  readonly path: string;
  /** It has no byte-order mark, and its lines end with a line feed. */
  readonly text: string;
}

export interface Entry {
  readonly line: number;
  /** The key of a nested mapping is `parent.child`. */
  readonly key: string;
  /** Null: the key has no value. */
  readonly value: string | readonly string[] | null;
}

/** A node is bundled into one file, so an import would load the library at every start. */
export const loadYaml = (): typeof Yaml => createRequire(import.meta.url)('yaml');

export const lineError = (path: string, line: number, cause: string): CommandError =>
  new CommandError('BAD_CONFIG', `${path}:${line}: ${cause}`);

/** Throws BAD_CONFIG. */
export function readTextFile(path: string): TextFile {
  const file = readPossiblyEmptyFile(path);
  // A failed `command > kv.yaml` leaves such a file, and it would start an open node.
  if (file.text.trim() === '')
    throw lineError(path, 1, 'the file is empty. Add a key or a comment');
  return file;
}

/** Throws BAD_CONFIG. */
export function readPossiblyEmptyFile(path: string): TextFile {
  let bytes: Buffer;
  try {
    bytes = readFileSync(path);
  } catch (error) {
    throw new CommandError('BAD_CONFIG', `cannot read ${path}: ${(error as Error).message}`);
  }
  const saved = savedTextOf(bytes);
  if (saved.fault !== null) throw lineError(path, 1, saved.fault);
  return { path, text: saved.text.replace(/\r\n?/g, '\n') };
}

export function entriesIn({ path, text }: TextFile): Entry[] {
  const { LineCounter, parseDocument, isAlias, isMap, isScalar, isSeq } = loadYaml();
  const lineCounter = new LineCounter();
  const document = parseDocument(text, { lineCounter, prettyErrors: false });
  const fail = (offset: number, cause: string): never => {
    throw lineError(path, lineCounter.linePos(offset).line, cause);
  };
  const [error] = [...document.errors, ...document.warnings];
  if (error !== undefined) {
    fail(error.pos[0], CAUSES[error.code] ?? `this is not YAML: ${error.message.split(': ')[0]}`);
  }
  const resolved = (node: unknown) => (isAlias(node) ? node.resolve(document) : node);
  const textOf = (node: unknown, offset: number): string => {
    if (!isScalar(node)) return fail(offset, NEEDS_QUOTES);
    const source = `${node.source}`;
    if (source.includes('\ufffd')) fail(offset, 'the text is not UTF-8');
    return node.type?.startsWith('BLOCK') ? source.trimEnd() : source;
  };
  const entriesOf = (map: Yaml.YAMLMap.Parsed, prefix: string): Entry[] =>
    map.items.flatMap((pair): Entry | Entry[] => {
      const [offset] = pair.key.range;
      const key = prefix + textOf(pair.key, offset);
      if (isMap(pair.value) && pair.value.items.length > 0) return entriesOf(pair.value, `${key}.`);
      const node = resolved(pair.value);
      const { line } = lineCounter.linePos(offset);
      if (isSeq(node)) {
        return { line, key, value: node.items.map((item) => textOf(resolved(item), offset)) };
      }
      const isNull = node === null || (isScalar(node) && node.value === null);
      return { line, key, value: isNull ? null : textOf(node, offset) };
    });
  const { contents } = document;
  if (contents === null || (isScalar(contents) && contents.value === null)) return [];
  return isMap(contents) ? entriesOf(contents, '') : fail(contents.range[0], NO_PAIR);
}

const NEEDS_QUOTES = 'YAML does not read this value as a text. Put it in quotes';
const NO_PAIR = 'expected "key: value", with a space after the colon';
const CAUSES: Partial<Record<Yaml.ErrorCode, string>> = {
  BLOCK_AS_IMPLICIT_KEY:
    'a value that ends with a colon needs quotes, and all keys need the same indentation',
  DUPLICATE_KEY: 'an earlier line has the same key',
  MULTILINE_IMPLICIT_KEY: NO_PAIR,
  MULTIPLE_DOCS: 'a second YAML document begins here',
  TAG_RESOLVE_FAILED: NEEDS_QUOTES,
};
