/**
 * Reads the definitions of a running Redis' search indexes. No command returns them as they were given,
 * so they are put together from FT.INFO. What a cluster does not support stays in the words, so that
 * it is refused by name.
 */
import { codeOf } from '../../client/refusals.ts';
import { latin1Bytes } from '../../core/commands/arguments.ts';
import { SEARCH_DECLARATIONS } from '../../core/features/search/holding.ts';
import { type Declaration, declarationsIn } from '../../core/features/search/public.ts';
import { type RespReply, textOf } from '../../core/protocol/resp/client.ts';
import { escapeControls, printable } from '../../terminal/quoting.ts';
import type { Account } from '../account.ts';
import type { Send } from '../search-indexes.ts';
import { infoIn } from './survey.ts';

export interface RedisIndexes {
  readonly declarations: readonly Declaration[];
  /** What the declarations lack, or may lack. Each is a sentence. */
  readonly gaps: readonly string[];
  /** Valkey has indexes in each database. Redis lists those of database 0 in all. */
  readonly areOfDatabase: boolean;
}

const NO_ALIASES =
  'Redis does not list the aliases of search indexes. If it has any, add them with FT.ALIASADD';

/** Each entry of `index_definition` with its option in FT.CREATE, and the value that needs no option. */
const RULE_OPTIONS = [
  ['key_type', 'ON', ''],
  ['filter', 'FILTER', ''],
  ['default_language', 'LANGUAGE', 'english'],
  ['language_field', 'LANGUAGE_FIELD', '__language'],
  ['default_score', 'SCORE', '1'],
  ['score_field', 'SCORE_FIELD', '__score'],
  ['payload_field', 'PAYLOAD_FIELD', '__payload'],
] as const;

/** Valkey's options for text: the entry in FT.INFO, the option, and the value that needs no option. */
const TEXT_OPTIONS = [
  ['punctuation', 'PUNCTUATION', ',.<>{}[]"\':;!@#$%^&*()-+=~/\\|?'],
  ['with_offsets', 'NOOFFSETS', '1'],
  ['min_stem_size', 'MINSTEMSIZE', '4'],
  ['language', 'LANGUAGE', 'english'],
] as const;

/** The options of an attribute that have another name in FT.CREATE than in FT.INFO. */
const RENAMED = new Map([
  ['data_type', 'TYPE'],
  ['dimensions', 'DIM'],
  ['WITH_SUFFIX_TRIE', 'WITHSUFFIXTRIE'],
  ['NO_STEM', 'NOSTEM'],
]);
const optionOf = (entry: string): string => RENAMED.get(entry) ?? entry.toUpperCase();

/** The entries of Valkey's attributes that are measurements, and no options. */
const FIGURES = ['user_indexed_memory', 'size', 'capacity'];
/** Valkey gives these flags a value of 0 or 1. */
const FLAGS = ['CASESENSITIVE', 'WITHSUFFIXTRIE', 'NOSTEM', 'SORTABLE', 'UNF'];

const HEAD_WORDS = 6;

const RIGHTS = '+ft._list +ft.info +ft.explain +ft.syndump +ft.aliaslist';

/** What an index counts towards the quota, beside its vectors (docs/develop/search.md). */
const INDEX_BYTES = { DOCUMENT: 90, RECORD: 50 };

/** Reads those of the selected database. */
export async function indexesOfRedis(send: Send): Promise<RedisIndexes> {
  const found = { declarations: [] as Declaration[], gaps: [] as string[], areOfDatabase: false };
  const names = await send(['FT._LIST']);
  if (codeOf(names) === 'UNKNOWN_COMMAND') return found;
  const total = infoIn(await send(['INFO', 'everything'])).get('search_number_of_indexes');
  if (names.kind === '-' && total !== '0')
    found.gaps.push(`Redis may have search indexes. It refused FT._LIST: ${errorIn(names)}`);
  else if (Number(total) > names.items.length)
    found.gaps.push(
      'Redis has search indexes in other databases, and a cluster only in database 0',
    );
  if (names.items.length === 0) return found;
  // Another cluster of ours has this command.
  const exact = await send(['FT._DEFINITIONS']);
  if (exact.kind !== '-') return { ...found, declarations: declarationsIn(exact) };
  for (const name of textsIn(names).sort()) {
    const bytes = latin1Bytes(name);
    const info = await send(['FT.INFO', bytes]);
    if (info.kind === '-') {
      found.gaps.push(`Redis refused FT.INFO ${printable(bytes)}: ${errorIn(info)}`);
      continue;
    }
    const [entries, subject] = [entriesIn(info), `the search index ${printable(bytes)}`];
    const isValkey = entries.has('state');
    found.areOfDatabase = isValkey;
    const attributes = entries.get('attributes')?.items.map(asInRedis) ?? [];
    const refusal = isValkey ? null : await addPhonetics(send, bytes, attributes);
    if (refusal !== null)
      found.gaps.push(`${subject} may use PHONETIC. Redis refused FT.EXPLAIN: ${errorIn(refusal)}`);
    found.declarations.push(declarationOf(name, entries, attributes));
    // FT.INFO does not show TEMPORARY. But Redis collects no garbage in such an index.
    if (entries.has('cursor_stats') && !entries.has('gc_stats'))
      found.gaps.push(`${subject} is TEMPORARY, unless Redis has NOGC. Its copy never expires`);
    const aliases = await send(['FT.ALIASLIST', bytes]);
    const synonyms = await send(['FT.SYNDUMP', bytes]);
    for (const alias of textsIn(aliases).sort())
      found.declarations.push(['FT.ALIASADD', alias, name]);
    // Redis had aliases before it could list them. Valkey has neither aliases nor synonyms.
    if (codeOf(aliases) === 'FORBIDDEN')
      found.gaps.push(
        `${subject} may have aliases. Redis refused FT.ALIASLIST: ${errorIn(aliases)}`,
      );
    else if (aliases.kind === '-' && !isValkey && !found.gaps.includes(NO_ALIASES))
      found.gaps.push(NO_ALIASES);
    for (const group of groupsIn(synonyms))
      found.declarations.push(['FT.SYNUPDATE', name, ...group]);
    if (synonyms.kind === '-' && codeOf(synonyms) !== 'UNKNOWN_COMMAND')
      found.gaps.push(
        `${subject} may have synonyms. Redis refused FT.SYNDUMP: ${errorIn(synonyms)}`,
      );
  }
  return found;
}

/**
 * FT.INFO does not show PHONETIC either. But Redis accepts `$phonetic` only in a query on such an attribute,
 * and treats all matchers alike. Returns the reply if Redis has refused to tell.
 */
async function addPhonetics(send: Send, index: Uint8Array, attributes: readonly string[][]) {
  for (const words of attributes) {
    const [, , , name = '', , type] = words;
    if (type !== 'TEXT' || words.includes('PHONETIC', HEAD_WORDS)) continue;
    const query = `@${name.replace(/[^\w\x80-\xff]/g, '\\$&')}:(apexkv)=>{$phonetic:true}`;
    const reply = await send(['FT.EXPLAIN', index, latin1Bytes(query)]);
    if (reply.kind !== '-') words.splice(HEAD_WORDS, 0, 'PHONETIC', 'dm:en');
    else if (codeOf(reply) !== 'UNKNOWN_COMMAND' && !textOf(reply)!.includes('support phonetics'))
      return reply;
  }
  return null;
}

/** Estimates what the index would count in a cluster, from the numbers of its documents and terms. */
export async function indexBytesOf(send: Send, declaration: Declaration): Promise<number> {
  const info = entriesIn(await send(['FT.INFO', latin1Bytes(declaration[1]!)]));
  const numberAt = (entry: string): number =>
    (info.has(entry) && Number(textOf(info.get(entry)!))) || 0;
  let documentBytes = INDEX_BYTES.DOCUMENT;
  for (const options of declaration.join(' ').split(' VECTOR ').slice(1)) {
    const [bits, dimensions] = [/ TYPE \D+(\d+)/, / DIM (\d+)/].map((it) => it.exec(options)?.[1]);
    documentBytes += (Number(bits) / 8) * Number(dimensions) || 0;
  }
  return numberAt('num_docs') * documentBytes + numberAt('num_records') * INDEX_BYTES.RECORD;
}

export function reportIndexGaps({ gaps }: RedisIndexes, account: Account): void {
  for (const text of gaps) account.miss({ part: SEARCH_DECLARATIONS, text, count: null });
}

const errorIn = (reply: RespReply): string =>
  escapeControls(textOf(reply)!) +
  (codeOf(reply) === 'FORBIDDEN' ? `. The user needs ~* ${RIGHTS}` : '');

const textsIn = (reply: RespReply | undefined): string[] =>
  reply?.items.map((item) => textOf(item) ?? '') ?? [];

function entriesIn(reply: RespReply | undefined): Map<string, RespReply> {
  const [items, entries] = [reply?.items ?? [], new Map<string, RespReply>()];
  for (let at = 0; at + 1 < items.length; at += 2)
    entries.set(textOf(items[at]!) ?? '', items[at + 1]!);
  return entries;
}

/** Returns the name and the terms of each group in a reply to FT.SYNDUMP. */
function groupsIn(dump: RespReply): string[][] {
  const groups = new Map<string, string[]>();
  for (const [term, ids] of entriesIn(dump)) {
    for (const id of textsIn(ids)) groups.getOrInsert(id, []).push(term);
  }
  return [...groups.keys()].sort().map((id) => [id, ...groups.get(id)!.sort()]);
}

const counted = (words: readonly string[]): string[] => [`${words.length}`, ...words];

/** `info` is the reply to FT.INFO in RESP2. */
function declarationOf(
  name: string,
  info: ReadonlyMap<string, RespReply>,
  attributes: readonly string[][],
): Declaration {
  const rule = entriesIn(info.get('index_definition'));
  const textAt = (entry: string): string => (rule.has(entry) && textOf(rule.get(entry)!)) || '';
  const words = ['FT.CREATE', name];
  for (const [entry, option, usual] of RULE_OPTIONS) {
    if (![usual, ''].includes(textAt(entry))) words.push(option, textAt(entry));
  }
  if (textAt('indexes_all') === 'true') words.push('INDEXALL', 'ENABLE');
  words.push('PREFIX', ...counted(textsIn(rule.get('prefixes'))));
  words.push(...textsIn(info.get('index_options')));
  for (const [entry, option, usual] of TEXT_OPTIONS) {
    const text = info.has(entry) ? textOf(info.get(entry)!)! : usual;
    if (text.toLowerCase() !== usual) words.push(option, text);
  }
  const stopWords = info.get('stopwords_list') ?? info.get('stop_words');
  if (stopWords !== undefined) words.push('STOPWORDS', ...counted(textsIn(stopWords).sort()));
  return [...words, 'SCHEMA', ...attributes.flatMap(attributeWords)];
}

/** Returns an attribute's words as Redis reports them. Valkey adds figures, and nests a vector's options. */
function asInRedis({ items }: RespReply): string[] {
  const words: string[] = [];
  let algorithm: string[] = [];
  const add = (entries: readonly RespReply[]): void => {
    for (let at = 0; at < entries.length; at += 2) {
      const [entry, value] = [textOf(entries[at]!) ?? '', entries[at + 1]];
      const text = (value && textOf(value)) ?? '';
      if (value?.kind === '*') add(value.items);
      else if (entry === 'name' || entry === 'algorithm') algorithm = ['algorithm', text];
      else if (FLAGS.includes(optionOf(entry)) && ['0', '1'].includes(text))
        words.push(...(text === '1' ? [optionOf(entry)] : []));
      else if (value === undefined || FLAGS.includes(entry) || /^(NO)?INDEX/.test(entry)) {
        words.push(entry);
        at--;
      } else if (!FIGURES.includes(entry)) words.push(entry, text);
    }
  };
  add(items);
  return words.toSpliced(HEAD_WORDS, 0, ...algorithm);
}

/** An attribute has `identifier`, `attribute` and `type` with their values, then options, then flags. */
function attributeWords(words: string[]): string[] {
  const [, identifier = '', , name = '', , type = '', ...rest] = words;
  const head = [identifier, ...(name === identifier ? [] : ['AS', name]), type];
  if (type === 'VECTOR') return [...head, ...vectorWords(rest)];
  // A tag in JSON has no separator unless one was given.
  const hasNoSeparator = rest[0] === 'SEPARATOR' && ['', '\0'].includes(rest[1]!);
  return [...head, ...rest.slice(hasNoSeparator ? 2 : 0)];
}

function vectorWords([, algorithm = '', ...rest]: string[]): string[] {
  const flagsAt = rest.findIndex((word, at) => at % 2 === 0 && word.startsWith('INDEX'));
  const pairs = flagsAt < 0 ? rest : rest.slice(0, flagsAt);
  const options = pairs.map((word, at) => (at % 2 === 0 ? optionOf(word) : word));
  return [algorithm, ...counted(options), ...rest.slice(pairs.length)];
}
