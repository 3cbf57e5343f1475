/**
 * The catalog's record of a group's search indexes and their aliases.
 * docs/internals/formats/search.md has its bytes.
 */
import { assert } from '../../../../base/assert.ts';
import { asciiBytes } from '../../../../base/text.ts';
import { latin1, latin1Bytes } from '../../../commands/arguments.ts';
import { type Definition, FORMAT } from './definition.ts';
import { readDefinition } from './schema.ts';

export const SEARCH_RECORD = asciiBytes('search');
export const SEARCH_RECORD_BYTES_MAX = 4 * 1024 * 1024;

/** It never changes. A command makes a new one. */
export interface SearchCatalog {
  /** In the order of their creation. */
  readonly indexes: readonly Definition[];
  /** Dropped indexes whose keys the store is still deleting. No command finds them. */
  readonly dropping: readonly Definition[];
  /** From an alias to the name of its index. */
  readonly aliases: ReadonlyMap<string, string>;
}

export const NO_INDEXES: SearchCatalog = { indexes: [], dropping: [], aliases: new Map() };

export const isEmptyCatalog = ({ indexes, dropping }: SearchCatalog): boolean =>
  indexes.length === 0 && dropping.length === 0;

export const indexNamed = ({ indexes }: SearchCatalog, name: string): Definition | null =>
  indexes.find((index) => index.name === name) ?? null;

const lineOf = (words: readonly string[]): string =>
  `${words.map((word) => `${word.length}:${word}`).join('')}\n`;

/** It follows the kind of a line whose index has the format PACKED. */
const PACKED = '-packed';

const wordsOf = (kind: string, { id, format, words }: Definition): string[] => [
  format === FORMAT.PACKED ? kind + PACKED : kind,
  `${id}`,
  ...words,
];

export function writeSearchCatalog({ indexes, dropping, aliases }: SearchCatalog): Uint8Array {
  const lines = [
    ...indexes.map((index) => wordsOf('index', index)),
    ...dropping.map((index) => wordsOf('dropping', index)),
    ...[...aliases].map((pair) => ['alias', ...pair]),
  ];
  return latin1Bytes(lines.map(lineOf).join(''));
}

function* linesIn(text: string): Generator<string[], void, void> {
  for (let at = 0; at < text.length; at++) {
    const words: string[] = [];
    while (text[at] !== '\n') {
      const from = text.indexOf(':', at) + 1;
      assert(from > 0, 'internal', 'the record of search indexes is damaged');
      at = from + Number(text.slice(at, from - 1));
      words.push(text.slice(from, at));
    }
    yield words;
  }
}

/** A group without indexes may have no record. */
export function readSearchCatalog(record: Uint8Array | undefined): SearchCatalog {
  if (record === undefined) return NO_INDEXES;
  const indexes: Definition[] = [];
  const dropping: Definition[] = [];
  const aliases = new Map<string, string>();
  for (const [kind, first, ...words] of linesIn(latin1(record))) {
    if (kind === 'alias') {
      aliases.set(first!, words[0]!);
      continue;
    }
    const format = kind!.endsWith(PACKED) ? FORMAT.PACKED : FORMAT.PLAIN;
    const definition = readDefinition(Number(first), words, format);
    assert(typeof definition !== 'string', 'internal', 'a stored index has invalid words');
    (kind!.startsWith('index') ? indexes : dropping).push(definition);
  }
  return { indexes, dropping, aliases };
}

/** The commands that give an empty cluster these indexes and aliases, if they run in this order. */
export const commandsOfCatalog = ({ indexes, aliases }: SearchCatalog): string[][] => [
  ...indexes.map(({ words }) => ['FT.CREATE', ...words]),
  ...[...aliases].map((pair) => ['FT.ALIASADD', ...pair]),
];
