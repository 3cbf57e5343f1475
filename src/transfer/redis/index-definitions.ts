/**
 * Reads the definitions of a running Redis' search indexes. No command returns them as they were given,
 * so they are put together from FT.INFO. What a cluster does not support stays in the words, so that
 * it is refused by name.
 */
import { EXIT } from '../../base/exit.ts';
import { codeOf } from '../../client/refusals.ts';
import { latin1Bytes } from '../../core/commands/arguments.ts';
import { type Declaration, declarationsIn } from '../../core/features/search/declarations.ts';
import { type RespReply, textOf } from '../../core/protocol/resp/client.ts';
import { escapeControls, printable } from '../../terminal/quoting.ts';
import { TransferFailure } from '../failure.ts';
import type { Send } from '../search-indexes.ts';

export interface RedisIndexes {
  readonly declarations: readonly Declaration[];
  /** What Redis did not tell, as a sentence. Null: the declarations are complete. */
  readonly gap: string | null;
}

const NO_ALIASES = 'Redis does not list the aliases of search indexes. Add them with FT.ALIASADD';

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

/** The other options of a vector have the same name in FT.INFO and in FT.CREATE. */
const VECTOR_OPTIONS = new Map([['data_type', 'TYPE']]);

export async function indexesOfRedis(send: Send): Promise<RedisIndexes> {
  const names = await send(['FT._LIST']);
  if (names.kind === '-') {
    const gap = `search indexes are not copied, if Redis has any. It refused FT._LIST: ${errorIn(names)}`;
    return { declarations: [], gap: codeOf(names) === 'UNKNOWN_COMMAND' ? null : gap };
  }
  if (names.items.length === 0) return { declarations: [], gap: null };
  // Another cluster of ours has this command.
  const exact = await send(['FT._DEFINITIONS']);
  if (exact.kind !== '-') return { declarations: declarationsIn(exact), gap: null };
  const declarations: Declaration[] = [];
  let gap: string | null = null;
  for (const name of textsIn(names).sort()) {
    const bytes = latin1Bytes(name);
    const info = await send(['FT.INFO', bytes]);
    if (info.kind === '-') {
      const message = `Redis refused FT.INFO ${printable(bytes)}: ${errorIn(info)}`;
      throw new TransferFailure(EXIT.ERROR, message);
    }
    declarations.push(declarationOf(name, info));
    const aliases = await send(['FT.ALIASLIST', bytes]);
    if (aliases.kind === '-') gap = NO_ALIASES;
    for (const alias of textsIn(aliases).sort()) declarations.push(['FT.ALIASADD', alias, name]);
  }
  return { declarations, gap };
}

const errorIn = (reply: RespReply): string => escapeControls(textOf(reply)!);

const textsIn = (reply: RespReply | undefined): string[] =>
  reply?.items.map((item) => textOf(item) ?? '') ?? [];

function entriesIn(reply: RespReply | undefined): Map<string, RespReply> {
  const [items, entries] = [reply?.items ?? [], new Map<string, RespReply>()];
  for (let at = 0; at + 1 < items.length; at += 2)
    entries.set(textOf(items[at]!) ?? '', items[at + 1]!);
  return entries;
}

const counted = (words: readonly string[]): string[] => [`${words.length}`, ...words];

/** `reply` is that of FT.INFO in RESP2. */
function declarationOf(name: string, reply: RespReply): Declaration {
  const info = entriesIn(reply);
  const rule = entriesIn(info.get('index_definition'));
  const textAt = (entry: string): string => (rule.has(entry) && textOf(rule.get(entry)!)) || '';
  const words = ['FT.CREATE', name];
  for (const [entry, option, usual] of RULE_OPTIONS) {
    if (![usual, ''].includes(textAt(entry))) words.push(option, textAt(entry));
  }
  if (textAt('indexes_all') === 'true') words.push('INDEXALL', 'ENABLE');
  words.push('PREFIX', ...counted(textsIn(rule.get('prefixes'))));
  words.push(...textsIn(info.get('index_options')));
  const stopWords = info.get('stopwords_list');
  if (stopWords !== undefined) words.push('STOPWORDS', ...counted(textsIn(stopWords).sort()));
  const attributes = info.get('attributes')?.items ?? [];
  return [...words, 'SCHEMA', ...attributes.flatMap((it) => attributeWords(textsIn(it)))];
}

/** An attribute has `identifier`, `attribute` and `type` with their values, then options, then flags. */
function attributeWords([
  ,
  identifier = '',
  ,
  name = '',
  ,
  type = '',
  ...rest
]: string[]): string[] {
  const head = [identifier, ...(name === identifier ? [] : ['AS', name]), type];
  if (type === 'VECTOR') return [...head, ...vectorWords(rest)];
  // A tag in JSON has no separator unless one was given.
  const hasNoSeparator = rest[0] === 'SEPARATOR' && ['', '\0'].includes(rest[1]!);
  return [...head, ...rest.slice(hasNoSeparator ? 2 : 0)];
}

function vectorWords([, algorithm = '', ...rest]: string[]): string[] {
  const flagsAt = rest.findIndex((word, at) => at % 2 === 0 && word.startsWith('INDEX'));
  const pairs = flagsAt < 0 ? rest : rest.slice(0, flagsAt);
  const options = pairs.map((word, at) =>
    at % 2 === 0 ? (VECTOR_OPTIONS.get(word) ?? word.toUpperCase()) : word,
  );
  return [algorithm, ...counted(options), ...rest.slice(pairs.length)];
}
