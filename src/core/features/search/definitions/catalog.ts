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

/** From the name of a group of synonyms to its terms, which are folded and sorted. */
export type Synonyms = ReadonlyMap<string, readonly string[]>;

/** It never changes. A command makes a new one. */
export interface SearchCatalog {
  /** In the order of their creation. */
  readonly indexes: readonly Definition[];
  /** Dropped indexes whose keys the store is still deleting. No command finds them. */
  readonly dropping: readonly Definition[];
  /** From an alias to the name of its index. */
  readonly aliases: ReadonlyMap<string, string>;
  /** From the name of an index to its synonyms, if it has any. */
  readonly synonyms: ReadonlyMap<string, Synonyms>;
}

export const NO_INDEXES: SearchCatalog = {
  indexes: [],
  dropping: [],
  aliases: new Map(),
  synonyms: new Map(),
};

export const isEmptyCatalog = ({ indexes, dropping }: SearchCatalog): boolean =>
  indexes.length === 0 && dropping.length === 0;

export const indexNamed = ({ indexes }: SearchCatalog, name: string): Definition | null =>
  indexes.find((index) => index.name === name) ?? null;

/** Only a cache. */
const GROUPS_OF_TERMS = new WeakMap<Synonyms, Map<string, string[]>>();

/** Returns a map from each term to the groups that have it. */
export function groupsOfTerms(synonyms: Synonyms): ReadonlyMap<string, readonly string[]> {
  return GROUPS_OF_TERMS.getOrInsertComputed(synonyms, () => {
    const groups = new Map<string, string[]>();
    for (const [group, terms] of synonyms) {
      for (const term of terms) groups.getOrInsert(term, []).push(group);
    }
    return groups;
  });
}

const lineOf = (words: readonly string[]): string =>
  `${words.map((word) => `${word.length}:${word}`).join('')}\n`;

/** It follows the kind of a line whose index has the format PACKED. */
const PACKED = '-packed';

const wordsOf = (kind: string, { id, format, words }: Definition): string[] => [
  format === FORMAT.PACKED ? kind + PACKED : kind,
  `${id}`,
  ...words,
];

/** Returns the index, the group and the terms of each group. */
const synonymWords = (synonyms: SearchCatalog['synonyms']): string[][] =>
  [...synonyms].flatMap(([index, groups]) => [...groups].map((it) => [index, ...it.flat()]));

export function writeSearchCatalog({
  indexes,
  dropping,
  aliases,
  synonyms,
}: SearchCatalog): Uint8Array {
  const lines = [
    ...indexes.map((index) => wordsOf('index', index)),
    ...dropping.map((index) => wordsOf('dropping', index)),
    ...[...aliases].map((pair) => ['alias', ...pair]),
    ...synonymWords(synonyms).map((words) => ['synonyms', ...words]),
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
  const synonyms = new Map<string, Map<string, string[]>>();
  for (const [kind, first, ...words] of linesIn(latin1(record))) {
    if (kind === 'synonyms') {
      synonyms.getOrInsertComputed(first!, () => new Map()).set(words[0]!, words.slice(1));
      continue;
    }
    if (kind === 'alias') {
      aliases.set(first!, words[0]!);
      continue;
    }
    const format = kind!.endsWith(PACKED) ? FORMAT.PACKED : FORMAT.PLAIN;
    const definition = readDefinition(Number(first), words, format);
    assert(typeof definition !== 'string', 'internal', 'a stored index has invalid words');
    (kind!.startsWith('index') ? indexes : dropping).push(definition);
  }
  return { indexes, dropping, aliases, synonyms };
}

/** The commands that give an empty cluster these indexes, aliases and synonyms, if they run in this order. */
export const commandsOfCatalog = ({ indexes, aliases, synonyms }: SearchCatalog): string[][] => [
  ...indexes.map(({ words }) => ['FT.CREATE', ...words]),
  ...[...aliases].map((pair) => ['FT.ALIASADD', ...pair]),
  ...synonymWords(synonyms).map((words) => ['FT.SYNUPDATE', ...words]),
];
