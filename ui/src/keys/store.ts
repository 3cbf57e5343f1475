/** The page's calls to the store. Keys are percent-encoded throughout. */
import { VALUE_BYTES_MAX } from '../../../src/core/types.ts';
import type {
  Descriptions,
  ElementChange,
  MemberChanges,
} from '../../../src/operator/collections/types.ts';
import type { Branches, KeyPage, RangeView } from '../../../src/operator/keys/types.ts';
import { ApiError, call, callJson } from '../api.ts';
import { canonicalKey } from './names.ts';
import { PREVIEW_BYTES } from './value-text.ts';

export type Bytes = Uint8Array<ArrayBuffer>;

export interface Entry {
  readonly value: Bytes;
  /** The size of a long value, of which `value` is only the start. Null: `value` is whole. */
  readonly cutFrom: number | null;
  /** 0: the key does not exist. */
  readonly revision: number;
  /** By the browser's clock. Null: never. */
  readonly expiresAt: number | null;
}

export const ABSENT: Entry = {
  value: new Uint8Array(0),
  cutFrom: null,
  revision: 0,
  expiresAt: null,
};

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

/** Cancels the rest of the response. The start does not end within a character. */
async function startOf({ body }: Response): Promise<Bytes> {
  const reader = body!.getReader();
  const start = new Uint8Array(PREVIEW_BYTES + 1);
  for (let at = 0; at < start.length;) {
    const part = (await reader.read()).value!.subarray(0, start.length - at);
    start.set(part, at);
    at += part.length;
  }
  await reader.cancel();
  let end = PREVIEW_BYTES;
  while (end > PREVIEW_BYTES - 3 && (start[end]! & 0xc0) === 0x80) end--;
  return start.slice(0, end);
}

export const readWhole = async (place: Place): Promise<Blob> => (await call(pathOf(place))).blob();

export async function read(place: Place): Promise<Entry> {
  const response = await call(pathOf(place)).catch(unless('NOT_FOUND', null));
  if (response === null) return ABSENT;
  const ttlMs = response.headers.get('x-apex-ttl-ms');
  const bytes = Number(response.headers.get('content-length'));
  const isLong = bytes > VALUE_BYTES_MAX;
  return {
    value: isLong ? await startOf(response) : new Uint8Array(await response.arrayBuffer()),
    cutFrom: isLong ? bytes : null,
    revision: Number(response.headers.get('etag')?.replace(/\D/g, '')),
    expiresAt: ttlMs === null ? null : Date.now() + Number(ttlMs),
  };
}

/** A number of milliseconds, the key's present expiry, or none. */
export type Ttl = number | 'keep' | null;

const queryOf = (ttl: Ttl) => (ttl === null ? {} : { ttlMs: `${ttl}` });

/**
 * Returns the key as it is stored, or null if it no longer has the revision of `base`.
 * With the revision `*`, which only a string may have, it is enough that the key exists.
 */
export async function write(
  place: Place,
  base: { readonly revision: number | '*'; readonly expiresAt: number | null },
  value: Bytes,
  ttl: Ttl,
): Promise<Entry | null> {
  const request = {
    method: 'PUT',
    headers: { 'if-match': `${base.revision}` },
    query: queryOf(ttl),
    body: value,
  } as const;
  const answer = await callJson<{ revision: number }>(pathOf(place), request).catch(
    unless('CONDITION_FAILED', null),
  );
  if (answer === null) return null;
  // The store has made the text compact.
  if (place.isDocument) return await read(place);
  const expiresAt = ttl === 'keep' ? base.expiresAt : ttl && Date.now() + ttl;
  return { value, cutFrom: null, revision: answer.revision, expiresAt };
}

/** Returns the document as it is stored, or null if it lacks something that is expected. */
export function writeMembers(
  place: Place,
  members: MemberChanges,
  ttl: Ttl,
): Promise<Entry | null> {
  const request = { method: 'POST', query: queryOf(ttl), body: JSON.stringify(members) } as const;
  return call(pathOf(place), request).then(() => read(place), unless('CONDITION_FAILED', null));
}

/** Changes only the expiry. Returns the key as it is stored, or null if it is gone. */
export async function expire(place: Place, ttl: Ttl): Promise<Entry | null> {
  if (ttl === 'keep') return await read(place);
  const body = JSON.stringify({ op: 'expire', ttlMs: ttl } satisfies ElementChange);
  const sent = call(`elements?key=${place.key}&db=${place.db}`, { method: 'POST', body });
  return await sent.then(() => read(place), unless('NOT_FOUND', null));
}

/** Returns whether the key is gone. It stays if it has another revision than `revision`, unless that is null. */
export async function remove({ db, key }: Place, revision: number | null): Promise<boolean> {
  const headers = { 'if-match': `${revision ?? '*'}` };
  const sent = call(pathOf({ db, key }), { method: 'DELETE', headers });
  const isDeleted = await sent.then(() => true, unless('CONDITION_FAILED', false));
  return isDeleted || (await describe(db, [key]))[0] === null;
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
