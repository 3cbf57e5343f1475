/** The options that FT.SEARCH and FT.AGGREGATE share. They decide which documents match, and their scores. */

import { refuse } from '../../../budget/refusal.ts';
import { SINCE } from '../../../capabilities.ts';
import type { Arguments } from '../../../commands/arguments.ts';
import type { Synonyms } from '../definitions/catalog.ts';
import { FORMAT, formatAt } from '../definitions/definition.ts';
import { type Language, languageNamed, unknownLanguage } from '../text/languages.ts';
import { LIST_ITEMS_MAX, NAME_BYTES_MAX, unsupported } from './limits.ts';
import type { Dialect } from './parser.ts';
import type { Profile } from './profile.ts';
import { SCORERS, type ScorerName } from './scores.ts';
import type { Clause } from './syntax.ts';

export class QueryOptions {
  readonly parameters = new Map<string, Uint8Array>();
  dialect: Dialect = 1;
  /** Dialects 3 and 4 have the syntax of 2, and return a path as a JSON array of all its matches. */
  returnsAllMatches = false;
  scorer: ScorerName = 'BM25STD';
  tanhFactor = 4;
  /** The language in which the query's words are stemmed. Null: that of the index. */
  language: Language | null = null;
  /** A word does not match other words with its stem. */
  isVerbatim = false;
  /** The query's stop words are not dropped. */
  keepsStopWords = false;
  /** These two apply to every intersection of words. Null: any number of words may lie between. */
  slop: number | null = null;
  isInOrder = false;
  /** The only text fields, and the only keys, that can match. Null: all. */
  fields: string[] | null = null;
  keys: string[] | null = null;
  /** Further conditions, from FILTER and GEOFILTER. */
  readonly filters: Clause[] = [];
  /** After EXPANDER SYNONYM, a word matches its synonyms, but no other words with its stem or its sound. */
  hasOnlySynonyms = false;
  /** The synonyms of the index, once it is found. Null: it has none. */
  synonyms: Synonyms | null = null;
  /** Only FT.PROFILE has one. */
  profile: Profile | null = null;
  /** The group's feature level. */
  readonly level: number;

  constructor(level: number) {
    this.level = level;
  }
}

/** The words of a command, from left to right. Its methods may refuse. */
export class OptionReader {
  readonly args: Arguments;
  word: number;
  /** The option that is being read, for errors. */
  #option = '';

  constructor(args: Arguments, word: number) {
    this.args = args;
    this.word = word;
  }

  get hasMore(): boolean {
    return this.word < this.args.count;
  }

  /** Moves past the option, if it comes next. */
  take(option: string): boolean {
    if (!this.args.is(this.word, option)) return false;
    this.#option = option;
    this.word++;
    return true;
  }

  fail(reason: string): never {
    refuse(`Bad arguments for ${this.#option}: ${reason}`);
  }

  /** Moves past the next word, and returns its number. */
  next(): number {
    if (!this.hasMore) this.fail('Expected an argument, but none provided');
    return this.word++;
  }

  name(bytesMax = NAME_BYTES_MAX): string {
    const word = this.next();
    if (this.args.bytes[word]! > bytesMax) this.fail(`A name has at most ${bytesMax} bytes`);
    return this.args.text(word);
  }

  integer(least = 0): number {
    const number = this.args.integer(this.next());
    if (number === null) this.fail('Could not convert argument to expected type');
    if (number < least) this.fail('Value is outside acceptable bounds');
    return number;
  }

  /** Reads the length of a list, and returns the word that follows the list. */
  listEnd(itemsMax = LIST_ITEMS_MAX): number {
    const count = this.integer();
    if (count > itemsMax) this.fail(`The list has at most ${itemsMax} items`);
    if (this.word + count > this.args.count) this.fail('Expected an argument, but none provided');
    return this.word + count;
  }
}

function readParameters(reader: OptionReader, { parameters }: QueryOptions): void {
  if (parameters.size > 0)
    refuse('Multiple PARAMS are not allowed. Parameters can be defined only once');
  const end = reader.listEnd();
  if ((end - reader.word) % 2 !== 0) refuse('Parameters must be specified in PARAM VALUE pairs');
  while (reader.word < end) {
    const name = reader.name();
    if (parameters.has(name))
      refuse(`Duplicate parameter \`${reader.args.quoted(reader.word - 1)}\``);
    parameters.set(name, reader.args.view(reader.next()));
  }
}

function readDialect(reader: OptionReader, options: QueryOptions): Dialect {
  const dialect = reader.integer(1);
  options.returnsAllMatches = options.level >= SINCE.fullerSearch && [3, 4].includes(dialect);
  if (options.returnsAllMatches) return 2;
  if (dialect === 1 || dialect === 2) return dialect;
  refuse(`${unsupported(`DIALECT ${dialect}`)}. Use DIALECT 2.`);
}

function readScorer(reader: OptionReader): ScorerName {
  const word = reader.next();
  const { args } = reader;
  const scorer = args.oneOf(word, SCORERS);
  if (scorer !== null) return scorer;
  refuse(`${unsupported(`SCORER ${args.quoted(word)}`)}. Use one of ${SCORERS.join(', ')}.`);
}

function readLanguage(reader: OptionReader, level: number): Language {
  const word = reader.next();
  if (reader.args.is(word, 'ENGLISH')) return 'english';
  const name = reader.args.quoted(word);
  if (formatAt(level) !== FORMAT.PLAIN) return languageNamed(name) ?? refuse(unknownLanguage(name));
  refuse(`${unsupported(`LANGUAGE ${name}`)}. Words are stemmed as English.`);
}

/** False: no shared option comes next. */
export function takeQueryOption(reader: OptionReader, options: QueryOptions): boolean {
  if (reader.take('PARAMS')) readParameters(reader, options);
  else if (reader.take('DIALECT')) options.dialect = readDialect(reader, options);
  else if (reader.take('SCORER')) options.scorer = readScorer(reader);
  else if (reader.take('BM25STD_TANH_FACTOR')) options.tanhFactor = reader.integer(1);
  else if (reader.take('VERBATIM')) options.isVerbatim = true;
  else if (reader.take('NOSTOPWORDS')) options.keepsStopWords = true;
  else if (reader.take('INORDER')) options.isInOrder = true;
  else if (reader.take('LANGUAGE')) options.language = readLanguage(reader, options.level);
  // In Redis a search returns what it has found when the time is up. Here it is always complete.
  else if (reader.take('TIMEOUT')) reader.integer();
  else if (reader.take('SLOP')) {
    const slop = reader.integer(-1);
    options.slop = slop < 0 ? null : slop;
  } else return false;
  return true;
}
