/** The page's calls to the store. Keys are percent-encoded throughout. */
import type { Descriptions } from '../../../src/operator/collections/types.ts';
import type { Branches, KeyPage, RangeView } from '../../../src/operator/keys/types.ts';
import { ApiError, call, callJson } from '../api.ts';
import { canonicalKey } from './names.ts';

export type Bytes = Uint8Array<ArrayBuffer>;

export interface Entry {
  readonly value: Bytes;
  /** 0: the key does not exist. */
  readonly revision: number;
  /** By the browser's clock. Null: never. */
  readonly expiresAt: number | null;
}

export const ABSENT: Entry = { value: new Uint8Array(0), revision: 0, expiresAt: null };

export interface Place {
  readonly db: number;
  readonly key: string;
  /** It holds a JSON document, which `read` and `write` then handle as its text. */
  readonly isDocument?: boolean;
}

const pathOf = ({ db, key, isDocument }: Place): string =>
  `${isDocument ? 'document' : 'kv/'}?key=${key}&db=${db}`;

/** Turns one expected error into a value. */
function unless<Value>(code: string, value: Value) {
  return (error: unknown): Value => {
    if (error instanceof ApiError && error.body.code === code) return value;
    throw error;
  };
}

export async function read(place: Place): Promise<Entry> {
  const response = await call(pathOf(place)).catch(unless('NOT_FOUND', null));
  if (response === null) return ABSENT;
  const ttlMs = response.headers.get('x-apex-ttl-ms');
  return {
    value: new Uint8Array(await response.arrayBuffer()),
    revision: Number(response.headers.get('etag')?.replace(/\D/g, '')),
    expiresAt: ttlMs === null ? null : Date.now() + Number(ttlMs),
  };
}

/** A number of milliseconds, the key's present expiry, or none. */
export type Ttl = number | 'keep' | null;

/** Returns the key as it is stored, or null if it no longer has the revision of `base`. */
export async function write(
  place: Place,
  base: Entry,
  value: Bytes,
  ttl: Ttl,
): Promise<Entry | null> {
  const query = ttl === null ? {} : { ttlMs: `${ttl}` };
  const request = {
    method: 'PUT',
    headers: { 'if-match': `"${base.revision}"` },
    query,
    body: value,
  } as const;
  const answer = await callJson<{ revision: number }>(pathOf(place), request).catch(
    unless('CONDITION_FAILED', null),
  );
  if (answer === null) return null;
  // The store has made the text compact.
  if (place.isDocument) return await read(place);
  const expiresAt = ttl === 'keep' ? base.expiresAt : ttl && Date.now() + ttl;
  return { value, revision: answer.revision, expiresAt };
}

/** False if the key no longer has `revision`. */
export function remove(place: Place, revision: number): Promise<boolean> {
  const request = { method: 'DELETE', headers: { 'if-match': `"${revision}"` } } as const;
  return call(pathOf({ ...place, isDocument: false }), request).then(
    () => true,
    unless('CONDITION_FAILED', false),
  );
}

/** Throws if the key no longer has `revision`. */
export async function removeUnchanged(place: Place, revision: number): Promise<void> {
  if (await remove(place, revision)) return;
  throw new ApiError({
    code: 'CONDITION_FAILED',
    detail: 'the key has changed since it was loaded, so it was not deleted',
    remedy:
      'Reload it, and delete it again. `DEL` in the console deletes a key that keeps changing.',
  });
}

export function copy(op: 'rename' | 'copy', { db, key }: Place, to: string): Promise<unknown> {
  return call(`${op}?db=${db}&key=${canonicalKey(key)}&to=${to}`, { method: 'POST' });
}

export async function describe(db: number, keys: readonly string[]) {
  const request = { method: 'POST', body: JSON.stringify({ keys }) } as const;
  return (await callJson<Descriptions>(`describe?db=${db}`, request)).keys;
}

export function scan(
  {
    db,
    prefix,
    pattern,
    type,
  }: { db: number; prefix: string; pattern: string | null; type?: string | null },
  cursor: string,
  count: number,
): Promise<KeyPage> {
  const filter = `prefix=${prefix}${pattern === null ? '' : `&pattern=${pattern}`}`;
  const query = { cursor, count: `${count}`, ...(type ? { type } : {}) };
  return callJson(`keys?${filter}&db=${db}`, { query });
}

const NO_RANGE = ['NO_INDEX', 'INDEX_BUILDING'];

/** The next names in order, with the count of all that are left. Null: no index has them. */
export function readNames(
  { db, prefix }: { db: number; prefix: string },
  after: string | null,
  limit: number,
): Promise<RangeView | null> {
  const path = `range?prefix=${prefix}&db=${db}${after === null ? '' : `&after=${after}`}`;
  return callJson<RangeView>(path, { query: { limit: `${limit}`, keysOnly: '', count: '' } }).catch(
    (error) => {
      if (after === null && error instanceof ApiError && NO_RANGE.includes(error.body.code)) {
        return null;
      }
      throw error;
    },
  );
}

export const readBranches = ({ db, prefix }: { db: number; prefix: string }): Promise<Branches> =>
  callJson(`branches?prefix=${prefix}&db=${db}`);
