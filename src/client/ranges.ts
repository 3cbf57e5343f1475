/** RANGE and INDEX for the command line and for HTTP. Their errors are AccessErrors or ApexErrors. */
import { type ApexClient, ApexError, type RawReply, type Word } from '../../clients/js/apex_kv.mjs';
import { AccessError } from './access.ts';
import { readRefusal } from './refusals.ts';

type Bytes = Uint8Array | string;

export const BOUND_NAMES = ['from', 'after', 'to', 'before'] as const;

export interface RangeRequest {
  readonly db: number;
  readonly prefix: Bytes;
  /** A key is in the range only if it passes every bound. */
  readonly bounds: readonly (readonly [(typeof BOUND_NAMES)[number], Bytes])[];
  readonly limit: number;
  readonly isReverse: boolean;
  readonly hasValues: boolean;
  readonly hasCount: boolean;
}

export interface RangeRow {
  readonly key: Buffer;
  readonly value: Buffer | null;
  readonly revision: number;
  readonly type: string;
}

export interface RangePage {
  readonly rows: readonly RangeRow[];
  readonly hasMore: boolean;
  readonly count: number | null;
  readonly revisions: readonly { readonly group: number; readonly revision: number }[];
}

export interface IndexRow {
  readonly prefix: Buffer;
  readonly database: number;
  readonly percent: number;
  /** The number of keys in the index. Null until the index is complete. */
  readonly keys: number | null;
}

const fieldsOf = (map: RawReply): RawReply[] => [...(map as Map<RawReply, RawReply>).values()];
const numberOrNull = (raw: RawReply | undefined): number | null =>
  raw === null ? null : Number(raw);

async function call(client: ApexClient, db: number, words: readonly Word[]): Promise<RawReply> {
  try {
    return await client.call(words, { db, raw: true });
  } catch (error) {
    throw error instanceof ApexError && error.code === 'COMMAND_FAILED' ? refusalOf(error) : error;
  }
}

function refusalOf({ detail }: ApexError): AccessError {
  const { code } = readRefusal(detail);
  if (code === 'NO_INDEX') return new AccessError('NO_INDEX', 'the prefix has no index');
  if (code === 'INDEX_BUILDING') {
    return new AccessError('INDEX_BUILDING', 'the index is not complete yet');
  }
  return new AccessError('MALFORMED', detail.replace(/^ERR /, ''));
}

export async function readRange(client: ApexClient, request: RangeRequest): Promise<RangePage> {
  const words = ['RANGE', request.prefix, ...request.bounds.flat(), 'LIMIT', request.limit];
  if (request.isReverse) words.push('REV');
  if (!request.hasValues) words.push('KEYSONLY');
  if (request.hasCount) words.push('WITHCOUNT');
  const [keys, more, count, revisions] = fieldsOf(await call(client, request.db, words));
  const pairs = (revisions as bigint[]).map(Number);
  return {
    rows: (keys as [Buffer, Buffer | null, bigint, Buffer][]).map(
      ([key, value, revision, type]) => {
        return { key, value, revision: Number(revision), type: `${type}` };
      },
    ),
    hasMore: more === 1n,
    count: numberOrNull(count),
    revisions: pairs.flatMap((group, at) => (at % 2 ? [] : [{ group, revision: pairs[at + 1]! }])),
  };
}

export async function listIndexes(client: ApexClient): Promise<IndexRow[]> {
  const indexes = (await call(client, 0, ['INDEX', 'LIST'])) as RawReply[];
  return indexes.map(fieldsOf).map(([prefix, database, percent, keys]) => ({
    prefix: prefix as Buffer,
    database: Number(database),
    percent: Number(percent),
    keys: numberOrNull(keys),
  }));
}

/** Null: there is no such index. */
export async function findIndex(client: ApexClient, db: number, prefix: Bytes) {
  const indexes = await listIndexes(client);
  return indexes.find((it) => it.database === db && it.prefix.equals(Buffer.from(prefix))) ?? null;
}

export async function addIndex(client: ApexClient, db: number, prefix: Bytes): Promise<void> {
  await call(client, db, ['INDEX', 'ADD', prefix]);
}

export async function removeIndex(client: ApexClient, db: number, prefix: Bytes): Promise<void> {
  if ((await call(client, db, ['INDEX', 'REMOVE', prefix])) === 1n) return;
  throw new AccessError('NOT_FOUND', `database ${db} has no index with exactly this prefix`);
}
