/** /api/v1/search: the search indexes, and a page of a query's matches. keys.ts checks their errors. */
import {
  type ApexClient,
  ApexError,
  type RawReply,
  type Word,
} from '../../../clients/js/apex_kv.mjs';
import { type Answer, json, malformed } from '../http/answer.ts';
import { bytesParameter, encodeKey } from '../http/key-text.ts';
import type { KeyExchange } from '../keys/keys.ts';
import {
  MATCHES_PER_PAGE,
  type SearchIndex,
  type SearchIndexes,
  type SearchMatches,
} from './types.ts';

const MIB = 1024 * 1024;
const VALUE_BYTES_MAX = 256;

const call = (client: ApexClient, ...words: Word[]) => client.call(words, { raw: true });

/** A map of RESP3, by the text of its names. */
const fieldsOf = (reply: RawReply | undefined): Map<string, RawReply> =>
  new Map([...(reply as Map<RawReply, RawReply>)].map(([name, value]) => [`${name}`, value]));

export async function search({ query, search, connector }: KeyExchange): Promise<Answer> {
  const { client } = connector;
  const name = bytesParameter(search, 'index');
  if (name === null) return json(200, await listIndexes(client));
  const from = query.get('from') ?? '0';
  if (!/^\d{1,9}$/.test(from)) return malformed('from is a whole number');
  return json(200, await findMatches(client, name, query.get('query') ?? '*', from));
}

async function listIndexes(client: ApexClient): Promise<SearchIndexes> {
  const names = [...((await call(client, 'FT._LIST')) as Iterable<string | Buffer>)];
  const described = names.map((name) =>
    describeIndex(client, name).catch((error) => {
      // Another client has dropped it meanwhile.
      if (error instanceof ApexError && /no such index/i.test(error.detail)) return [];
      throw error;
    }),
  );
  return { indexes: (await Promise.all(described)).flat() };
}

async function describeIndex(client: ApexClient, name: Word): Promise<SearchIndex> {
  const info = fieldsOf(await call(client, 'FT.INFO', name));
  const definition = fieldsOf(info.get('index_definition'));
  const attributes = (info.get('attributes') as RawReply[]).map(fieldsOf).map((fields) => ({
    name: `${fields.get('attribute')}`,
    identifier: `${fields.get('identifier')}`,
    type: `${fields.get('type')}`,
  }));
  return {
    name: encodeKey(info.get('index_name') as Buffer),
    keyType: `${definition.get('key_type')}`,
    prefixes: (definition.get('prefixes') as Buffer[]).map(encodeKey),
    attributes,
    documents: Number(info.get('num_docs')),
    bytes: Math.round(MIB * Number(info.get('total_index_memory_sz_mb'))),
    builtShare: Number(info.get('percent_indexed')),
    failures: Number(info.get('hash_indexing_failures')),
  };
}

async function findMatches(
  client: ApexClient,
  index: Uint8Array,
  query: string,
  from: string,
): Promise<SearchMatches> {
  const { attributes } = await describeIndex(client, index);
  const columns = attributes.filter(({ type }) => type !== 'VECTOR').map(({ name }) => name);
  const options = ['RETURN', columns.length, ...columns, 'LIMIT', from, MATCHES_PER_PAGE];
  const reply = fieldsOf(await call(client, 'FT.SEARCH', index, query, ...options, 'DIALECT', 2));
  const matches = (reply.get('results') as RawReply[]).map(fieldsOf).map((result) => {
    const fields = fieldsOf(result.get('extra_attributes') ?? new Map());
    const values = columns.map((name) => {
      const value = fields.get(name);
      return value instanceof Uint8Array ? encodeKey(value.subarray(0, VALUE_BYTES_MAX)) : null;
    });
    return { key: encodeKey(result.get('id') as Buffer), values };
  });
  return { total: Number(reply.get('total_results')), columns, matches };
}
