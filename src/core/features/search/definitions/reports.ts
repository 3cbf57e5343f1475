/** The commands that describe indexes: FT.INFO, FT._LIST, FT._DEFINITIONS and FT.TAGVALS. */

import { formatDouble } from '../../../../base/double.ts';
import { ACCESS } from '../../../access/rights.ts';
import { WORK } from '../../../budget/budget.ts';
import type { Job } from '../../../budget/job.ts';
import type { Arguments } from '../../../commands/arguments.ts';
import type { KeySpace } from '../../../commands/key-space.ts';
import type { RespWriter } from '../../../commands/writer.ts';
import { searchSpaceOf } from '../index/search-indexes.ts';
import type { IndexStatus } from '../index/status.ts';
import { vectorInfo } from '../vectors/attribute.ts';
import { commandsOfCatalog } from './catalog.ts';
import { definitionAt, mayAccess, maySee, missingIndex, NOT_ALL_KEYS } from './changes.ts';
import { ATTRIBUTE_FLAGS, type Attribute, attributeNamed, type Definition } from './definition.ts';
import { openIndex } from './open.ts';
import { NO_DOCUMENT } from './reader.ts';

const MEBIBYTE = 1024 * 1024;
/** The work of writing the figures of FT.INFO. */
const FIGURES_WORK = 64 * WORK.KEY;

/** A function writes its value itself. */
type Value = string | number | null | readonly string[] | ((out: RespWriter) => void);
type Pairs = readonly (readonly [string, Value])[];

function writeValue(out: RespWriter, value: Value): void {
  if (value === null) out.null();
  else if (typeof value === 'string') out.string(value);
  else if (typeof value === 'number') out.integer(value);
  else if (typeof value === 'function') value(out);
  else {
    out.array(value.length);
    for (const text of value) out.string(text);
  }
}

const map =
  (pairs: Pairs): Value =>
  (out) => {
    out.map(pairs.length);
    for (const value of pairs.flat()) writeValue(out, value);
  };

const double =
  (number: number): Value =>
  (out) =>
    out.double(formatDouble(number));

const mebibytes = (bytes: number): Value => double(bytes / MEBIBYTE);

const ratio = (part: number, whole: number): Value => double(whole === 0 ? 0 : part / whole);

function writeAttribute(out: RespWriter, attribute: Attribute): void {
  const { identifier, name, type, weight, phonetic, separator, vector } = attribute;
  const flags = ATTRIBUTE_FLAGS.filter((flag) => attribute.flags.has(flag));
  const pairs: (readonly [string, Value])[] = [
    ['identifier', identifier],
    ['attribute', name],
    ['type', type],
  ];
  if (type === 'TEXT') pairs.push(['WEIGHT', double(weight)]);
  if (phonetic !== null) pairs.push(['PHONETIC', phonetic]);
  if (type === 'TAG') pairs.push(['SEPARATOR', separator]);
  if (vector !== null) pairs.push(...vectorInfo(vector));
  if (out.isResp3) writeValue(out, map([...pairs, ['flags', flags]]));
  else {
    out.array(2 * pairs.length + flags.length);
    for (const value of [...pairs.flat(), ...flags]) writeValue(out, value);
  }
}

function describe(definition: Definition): Pairs {
  const { name, options, keyType, prefixes, language, languageField, score, attributes } =
    definition;
  const rule: Pairs = [
    ['key_type', keyType],
    ['prefixes', prefixes],
    ...(language === 'english' ? [] : [['default_language', language] as const]),
    ...(languageField === null ? [] : [['language_field', languageField] as const]),
    ['default_score', double(score)],
  ];
  const writeAttributes = (out: RespWriter): void => {
    out.array(attributes.length);
    for (const attribute of attributes) writeAttribute(out, attribute);
  };
  return [
    ['index_name', name],
    ['index_options', options],
    ['index_definition', map(rule)],
    ['attributes', writeAttributes],
  ];
}

/** Null stands for a figure of Redis that is not counted here. */
function sizesOf(status: IndexStatus): Pairs {
  const { documents, entries, entryBytes, documentBytes, keyBytes, vectorBytes } = status;
  return [
    ['num_docs', documents],
    ['max_doc_id', status.documentLimit],
    ['num_terms', null],
    ['num_records', entries],
    ['inverted_sz_mb', mebibytes(entryBytes)],
    ['vector_index_sz_mb', mebibytes(vectorBytes)],
    // Positions lie in the entries, and have no structure of their own. Clients need numbers here.
    ['offset_vectors_sz_mb', double(0)],
    ['doc_table_size_mb', mebibytes(documentBytes)],
    ['key_table_size_mb', mebibytes(keyBytes)],
    ['total_index_memory_sz_mb', mebibytes(entryBytes + documentBytes + keyBytes + vectorBytes)],
    ['records_per_doc_avg', ratio(entries, documents)],
    ['bytes_per_record_avg', ratio(entryBytes, entries)],
    ['offsets_per_term_avg', double(0)],
    ['offset_bits_per_record_avg', double(0)],
  ];
}

function progressOf({ failures, failure, builtShare, isStalled }: IndexStatus): Pairs {
  const errors: Pairs = [
    ['indexing failures', failures],
    ['last indexing error', failure?.reason ?? 'N/A'],
    ['last indexing error key', failure?.key ?? 'N/A'],
    ['background indexing status', isStalled ? 'waiting, because the quota is full' : 'OK'],
  ];
  return [
    ['hash_indexing_failures', failures],
    ['indexing', Number(builtShare < 1)],
    ['percent_indexed', double(builtShare)],
    ['Index Errors', map(errors)],
  ];
}

export function* info(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const definition = definitionAt(keys, args);
  if (definition === null) return out.error(missingIndex(keys, args));
  if (!maySee(keys, definition)) return out.error(NOT_ALL_KEYS);
  const status = yield* searchSpaceOf(keys).status(definition);
  const failure = mayAccess(keys, ACCESS.READ, definition) ? status.failure : null;
  const pairs = [
    ...describe(definition),
    ...sizesOf(status),
    ...progressOf({ ...status, failure }),
  ];
  if (definition.hasOwnStopWords) pairs.push(['stopwords_list', [...definition.stopWords]]);
  keys.spend(FIGURES_WORK + WORK.KEY * definition.attributes.length);
  writeValue(out, map(pairs));
}

const visibleIndexes = (keys: KeySpace): Definition[] =>
  searchSpaceOf(keys).catalog.indexes.filter((index) => maySee(keys, index));

export function* listIndexes(_: Arguments, keys: KeySpace, out: RespWriter): Job {
  const indexes = keys.database === 0 ? visibleIndexes(keys) : [];
  out.set(indexes.length);
  for (const { name } of indexes) {
    // Redis sends simple strings, which cannot hold a line break.
    if (/[\r\n]/.test(name)) out.string(name);
    else out.raw(`+${name}\r\n`);
    if (keys.isDue) yield;
  }
}

export function* listDefinitions(_: Arguments, keys: KeySpace, out: RespWriter): Job {
  const names = new Set(visibleIndexes(keys).map(({ name }) => name));
  const commands = commandsOfCatalog(searchSpaceOf(keys).catalog).filter((words) =>
    names.has(words[words[0] === 'FT.ALIASADD' ? 2 : 1]!),
  );
  out.array(commands.length);
  for (const words of commands) {
    writeValue(out, words);
    if (keys.isDue) yield;
  }
}

export function* tagValues(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const definition = definitionAt(keys, args);
  if (definition === null) return out.error(missingIndex(keys, args));
  if (!mayAccess(keys, ACCESS.READ, definition)) return out.error(NOT_ALL_KEYS);
  keys.spend(args.bytes[2]!);
  const attribute = attributeNamed(definition, args.text(2));
  if (attribute === null) return out.error('No such field');
  if (attribute.type !== 'TAG') return out.error('Not a tag field');
  const index = yield* openIndex(keys, definition);
  if (typeof index === 'string') return out.error(index);
  const error = index.whyPartial(attribute, keys);
  if (error !== null) return out.error(error);
  const { mark } = out;
  let count = 0;
  for (const tag of index.tags(attribute, '')) {
    if (index.areSizesExact || index.tag(attribute, tag).next() !== NO_DOCUMENT) {
      out.string(tag);
      count++;
    }
    if (keys.isDue) yield;
  }
  out.insertHeader(mark, 'set', count);
}
