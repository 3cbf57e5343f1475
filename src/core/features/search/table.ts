/** The commands of search indexes (ADR 0120). */
import { SINCE } from '../../capabilities.ts';
import {
  COMMAND,
  type Command,
  commands,
  FREES,
  GROWS,
  NO_KEY,
  SLOW,
  SPANS_KEYS,
} from '../../commands/row.ts';
import { alter, create, deleteAlias, dropIndex, setAlias } from './definitions/changes.ts';
import { info, listDefinitions, listIndexes, tagValues } from './definitions/reports.ts';
import { BY_INDEX, READS_INDEX } from './definitions/rows.ts';
import { dumpSynonyms, updateSynonyms } from './definitions/synonyms.ts';
import { QUERY_COMMANDS } from './queries.ts';

const DEFINES = COMMAND.USES_RIGHTS | SLOW;
const OF_ALL_GROUPS = { split: 'to-all', merge: 'join' } as const;

// biome-ignore format: a table
const DEFINITION_COMMANDS = commands('search', SINCE.search, [
  ['FT.CREATE index [ON <HASH | JSON>] [PREFIX count prefix [prefix ...]] [SCORE score] ' +
    '[LANGUAGE language] [LANGUAGE_FIELD field] ' +
    '[STOPWORDS count word [word ...]] SCHEMA field field-type [field field-type ...]', -3, GROWS | DEFINES, NO_KEY, create,
    'Creates a search index over the hashes or JSON keys with some prefixes', BY_INDEX],
  ['FT.ALTER index SCHEMA ADD field field-type [field field-type ...]', -6, GROWS | DEFINES, NO_KEY, alter,
    'Adds attributes to a search index', BY_INDEX],
  ['FT.DROPINDEX index [DD]', -2, FREES | SPANS_KEYS | DEFINES | COMMAND.DROPS | COMMAND.AUDITED, NO_KEY, dropIndex,
    'Drops a search index, and with DD deletes its keys', BY_INDEX],
  ['FT.ALIASADD alias index', 3, GROWS | DEFINES, NO_KEY, setAlias(false),
    'Gives a search index another name', BY_INDEX],
  ['FT.ALIASUPDATE alias index', 3, GROWS | DEFINES, NO_KEY, setAlias(true),
    'Adds an alias, or moves it to another index', BY_INDEX],
  ['FT.ALIASDEL alias', 2, FREES | DEFINES, NO_KEY, deleteAlias, 'Deletes an alias', BY_INDEX],
  ['FT.INFO index', 2, READS_INDEX, NO_KEY, info,
    'Returns the definition of a search index, its size and the progress of its build', BY_INDEX],
  ['FT.TAGVALS index attribute', 3, READS_INDEX, NO_KEY, tagValues,
    'Returns the different tags of an attribute', { ...BY_INDEX, isPostponable: true }],
  ['FT._LIST', 1, READS_INDEX, NO_KEY, listIndexes,
    'Returns the names of the search indexes', { ...OF_ALL_GROUPS, scope: 'index' }],
  ['FT._DEFINITIONS', 1, READS_INDEX, NO_KEY, listDefinitions,
    'Returns the commands that would create all search indexes, aliases and synonyms again', OF_ALL_GROUPS],
]);

// biome-ignore format: a table
const SYNONYM_COMMANDS = commands('search', SINCE.fullerSearch, [
  ['FT.SYNUPDATE index group [SKIPINITIALSCAN] term [term ...]', -4, GROWS | DEFINES, NO_KEY, updateSynonyms,
    'Adds terms to a group of synonyms of a search index'],
  ['FT.SYNDUMP index', 2, READS_INDEX, NO_KEY, dumpSynonyms,
    'Returns the synonyms of a search index, each with its groups'],
], BY_INDEX);

export const SEARCH_COMMANDS: readonly Command[] = [
  ...DEFINITION_COMMANDS,
  ...SYNONYM_COMMANDS,
  ...QUERY_COMMANDS,
];
