/** /api/v1/search: the search indexes, and a page of a query's matches. keys.ts checks their errors. */
import {
  type ApexClient,
  ApexError,
  type RawReply,
  type Word,
} from '../../../clients/js/apex_kv.mjs';
import { ACCESS, type Rights } from '../../core/access/rights.ts';
import { latin1 } from '../../core/commands/arguments.ts';
import { jsonWords } from '../../terminal/json-outline.ts';
import { toByteString } from '../../terminal/quoting.ts';
import { wordOf } from '../collections/reading.ts';
import { type Answer, json, malformed, refusal } from '../http/answer.ts';
import { bytesParameter, decodeKey, encodeKey } from '../http/key-text.ts';
import type { KeyExchange } from '../keys/keys.ts';
import {
  MATCHES_PER_PAGE,
  type SearchIndex,
  type SearchIndexes,
  type SearchMatches,
} from './types.ts';

const MIB = 1024 * 1024;
/** Only this start of a value is split into its parts, so that a page takes a bounded time. */
const SPLIT_BYTES_MAX = 16 * 1024;
/** A JSON string up to its closing quote, or up to an escape that is cut off. */
const STRING_START = /^"(?:[^"\\]|\\u.{4}|\\[^u])*/;

const call = (client: ApexClient, ...words: Word[]) => client.call(words, { raw: true });

/** A map of RESP3, by the text of its names. */
const fieldsOf = (reply: RawReply | undefined): Map<string, RawReply> =>
  new Map([...(reply as Map<RawReply, RawReply>)].map(([name, value]) => [`${name}`, value]));

/** Turns an error with such a text into null, and throws any other. */
const nullIf = (text: RegExp) => (error: unknown) => {
  if (error instanceof ApexError && text.test(error.detail)) return null;
  throw error;
};

export async function search({ query, search, connector, caller }: KeyExchange): Promise<Answer> {
  const { client } = connector;
  const describe = (name: Word) => describeIndex(client, caller.user.rights, name);
  const name = bytesParameter(search, 'index');
  if (name === null) {
    const names = [...((await call(client, 'FT._LIST')) as Iterable<string | Buffer>)];
    const indexes = (await Promise.all(names.map(describe))).filter((index) => index !== null);
    return json(200, { indexes } satisfies SearchIndexes);
  }
  const from = query.get('from') ?? '0';
  if (!/^\d{1,9}$/.test(from)) return malformed('from is a whole number');
  const index = await describe(name);
  if (index === null) return refusal(404, 'NOT_FOUND', 'no such index');
  return json(200, await findMatches(client, index, { text: query.get('query') ?? '*', from }));
}

/** Null: there is no such index, or the caller may read none of its keys. */
async function describeIndex(
  client: ApexClient,
  rights: Rights,
  name: Word,
): Promise<SearchIndex | null> {
  const reply = await call(client, 'FT.INFO', name).catch(nullIf(/no such index|index covers/i));
  if (reply === null) return null;
  const info = fieldsOf(reply);
  const definition = fieldsOf(info.get('index_definition'));
  const prefixes = definition.get('prefixes') as Buffer[];
  const readable = prefixes.filter((prefix) => rights.readsSomeKey(0, latin1(prefix)));
  if (readable.length === 0) return null;
  const readsAll = prefixes.every((prefix) => rights.allowsKeys(ACCESS.READ, 0, latin1(prefix)));
  const attributes = (info.get('attributes') as RawReply[]).map(fieldsOf).map((fields) => ({
    name: `${fields.get('attribute')}`,
    identifier: `${fields.get('identifier')}`,
    type: `${fields.get('type')}`,
  }));
  const figures = {
    documents: Number(info.get('num_docs')),
    bytes: Math.round(MIB * Number(info.get('total_index_memory_sz_mb'))),
    failures: Number(info.get('hash_indexing_failures')),
  };
  return {
    name: encodeKey(info.get('index_name') as Buffer),
    keyType: `${definition.get('key_type')}`,
    prefixes: readable.map(encodeKey),
    attributes,
    builtShare: Number(info.get('percent_indexed')),
    figures: readsAll ? figures : null,
  };
}

async function findMatches(
  client: ApexClient,
  index: SearchIndex,
  { text, from }: { readonly text: string; readonly from: string },
): Promise<SearchMatches> {
  const attributes = index.attributes.filter(({ type }) => type !== 'VECTOR');
  const columns = attributes.map(({ name }) => name);
  const options = ['RETURN', columns.length, ...columns, 'LIMIT', from, MATCHES_PER_PAGE];
  // Dialect 3 returns all values of a path, and not only the first.
  const isJson = index.keyType === 'JSON';
  options.push('DIALECT', isJson ? 3 : 2);
  const reply = fieldsOf(await call(client, 'FT.SEARCH', decodeKey(index.name), text, ...options));
  const named = new Set(wordsIn(toByteString(text)));
  const matches = (reply.get('results') as RawReply[]).map(fieldsOf).map((result) => {
    const fields = fieldsOf(result.get('extra_attributes') ?? new Map());
    const values = attributes.map(({ name, type }) => {
      const value = fields.get(name);
      if (!Buffer.isBuffer(value)) return null;
      if (!isJson && type !== 'TAG') return wordOf(value);
      const start = value.toString('latin1', 0, SPLIT_BYTES_MAX);
      return isJson ? joined(valuesIn(start), ', ', named) : joined(start.split(','), ',', named);
    });
    return { key: encodeKey(result.get('id') as Buffer), values };
  });
  return { total: Number(reply.get('total_results')), columns, matches };
}

const wordsIn = (bytes: string): string[] => bytes.toLowerCase().match(/[\w\x80-\xff]+/g) ?? [];

/** Returns the strings and literals of a JSON array, whose end may be cut off. Numbers keep their digits. */
const valuesIn = (array: string): string[] =>
  jsonWords(array)
    .filter((word) => !/^[[\],]/.test(word))
    .map((word) => (word[0] === '"' ? JSON.parse(`${STRING_START.exec(word)![0]}"`) : word));

/** If not all parts fit, those whose words are all `named` by the query come first. */
function joined(parts: readonly string[], separator: string, named: ReadonlySet<string>) {
  const wordFor = (all: readonly string[]) => wordOf(Buffer.from(all.join(separator), 'latin1'));
  const plain = wordFor(parts);
  if (Buffer.byteLength(plain.base64, 'base64') === plain.bytes) return plain;
  const isNamed = (part: string) => wordsIn(part).every((word) => named.has(word));
  return wordFor([...parts.filter(isNamed), ...parts.filter((part) => !isNamed(part))]);
}
