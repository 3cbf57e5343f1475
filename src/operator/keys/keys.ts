/**
 * /api/v1/kv/KEY, /api/v1/keys, /api/v1/databases and the routes in collections/ and ranges.ts: the store over HTTP.
 *
 * 1. Requests go through the JavaScript client to this node, as the caller's user. So they are
 *    linearizable, forwarded, checked and limited like all others.
 * 2. A key's revision is its ETag, which makes If-Match a compare-and-swap.
 * 3. A value is always sent as plain bytes, so that no browser renders it.
 * 4. A long string passes through in pieces (long-strings.ts).
 */

import type { IncomingHttpHeaders } from 'node:http';
import type { Duplex } from 'node:stream';
import {
  ApexError,
  type Command,
  type Condition,
  type PutExpiry,
} from '../../../clients/js/apex_kv.mjs';
import { errorRow, isErrorCode } from '../../base/errors.ts';
import { EXIT, type ExitStatus } from '../../base/exit.ts';
import { AccessError } from '../../client/access.ts';
import type { Connector } from '../../client/connector.ts';
import { KEY_TYPE_NAMES } from '../../core/apply/data-types.ts';
import { mayRun } from '../../core/protocol/resp/table.ts';
import { STRING_BYTES_MAX } from '../../core/protocol/wire.ts';
import { CONDITION, EXPIRY, TX } from '../../core/transaction.ts';
import { DATABASES, STATUS, VALUE_BYTES_MAX } from '../../core/types.ts';
import {
  type Answer,
  json,
  LOGIN_ENDED,
  MISSING,
  malformed,
  refusal,
  unavailable,
  withHeaders,
  wrongType,
} from '../http/answer.ts';
import type { Caller } from '../http/callers.ts';
import type { LocalConnectors } from '../http/connectors.ts';
import { bytesParameter, encodeKey, keyIn } from '../http/key-text.ts';
import { type Exchange, READING, type Route } from '../http/route.ts';
import type { BodyLimit } from '../http/transfer.ts';
import { explainDenial } from './denials.ts';
import { LongLink } from './long-strings.ts';
import { scanType } from './typed-scan.ts';
import type { DatabaseCounts, KeyPage } from './types.ts';

/** The requests for keys in progress. Each may hold a value of 15 MiB. */
export const REQUESTS_MAX = 32;
const VISITS_DEFAULT = 1000;
export const VALUE_LIMIT: BodyLimit = {
  bytesMax: VALUE_BYTES_MAX,
  code: 'VALUE_TOO_LARGE',
  detail: 'a document, and a body without Content-Length, have at most 8 MiB',
};
const STRING_LIMIT: BodyLimit = {
  bytesMax: STRING_BYTES_MAX,
  code: 'VALUE_TOO_LARGE',
  detail: 'a string has at most 512 MiB',
};

export const BAD_TTL = malformed(
  'the parameter ttlMs is "keep", or a positive number of up to 15 digits',
);

const STATUS_OF_EXIT: ReadonlyMap<ExitStatus, number> = new Map([
  [EXIT.NOT_FOUND, 404],
  [EXIT.PRECONDITION_FAILED, 409],
  [EXIT.UNAVAILABLE, 503],
  [EXIT.NOT_AUTHORISED, 403],
  [EXIT.OVERLOADED, 503],
  [EXIT.OUTCOME_UNKNOWN, 504],
]);

export interface KeyExchange extends Exchange {
  readonly connector: Connector;
  readonly caller: Caller;
  /** Opens a connection to this node as the caller. */
  readonly openStream: () => Duplex;
}

export type InDatabase = (exchange: KeyExchange, db: number) => Promise<Answer>;

export class Keys {
  readonly #connectors: LocalConnectors;
  #requests = 0;

  constructor(connectors: LocalConnectors) {
    this.#connectors = connectors;
  }

  /** The answer of a route that works in the database that the query names. */
  inDatabase(work: InDatabase): Route['answer'] {
    return (exchange, caller) => {
      const db = databaseIn(exchange.query);
      if (typeof db !== 'number') return db;
      const connector = this.#connectors.of(caller!);
      const isRead = READING.includes(exchange.request.method!);
      const openStream = () => this.#connectors.stream(caller!);
      const own = { ...exchange, connector, caller: caller!, openStream };
      return this.guarded(
        () => work(own, db).catch((error) => explainDenial(error, own, db)),
        isRead,
      );
    };
  }

  /** Limits the requests in progress, and turns the library's errors into answers. */
  async guarded(work: () => Promise<Answer>, isRead = false): Promise<Answer> {
    if (this.#requests >= REQUESTS_MAX) {
      return refusal(503, 'OVERLOADED', `${REQUESTS_MAX} requests for keys are in progress`);
    }
    this.#requests++;
    try {
      return await work();
    } catch (error) {
      // The library takes every Redis command for a possible write.
      if (isRead && error instanceof ApexError && error.code === 'UNCERTAIN')
        return unavailable('the cluster did not answer this read in time');
      if (error instanceof ApexError || error instanceof AccessError) return refusalOf(error);
      throw error;
    } finally {
      this.#requests--;
    }
  }
}

/** The counts are not of one moment. */
export async function countKeys({ client }: Connector): Promise<Answer> {
  const keys = await Promise.all(
    Array.from({ length: DATABASES }, (_, db) => client.count({ db })),
  );
  return json(200, { keys } satisfies DatabaseCounts);
}

export async function oneKey(exchange: KeyExchange, db: number): Promise<Answer> {
  const { request } = exchange;
  // Browsers and curl remove `.` and `..` from a path, so a key may also be a parameter.
  const key = keyIn(exchange);
  if (key === null) return malformed('name a key, or list keys at /api/v1/keys');
  const isRead = READING.includes(request.method!);
  return await (isRead ? read(db, key, exchange) : change(db, key, exchange));
}

export async function listKeys(
  { query, search, connector }: KeyExchange,
  db: number,
): Promise<Answer> {
  const cursor = query.get('cursor') ?? '0';
  if (!/^\d{1,20}$/.test(cursor)) return malformed('this is not a cursor');
  const prefix = bytesParameter(search, 'prefix') ?? '';
  const pattern = bytesParameter(search, 'pattern') ?? undefined;
  const count = Number(query.get('count') ?? VISITS_DEFAULT);
  const type = query.get('type');
  if (type !== null && !KEY_TYPE_NAMES.some((name) => name === type)) {
    return malformed(`type is one of ${KEY_TYPE_NAMES.join(', ')}`);
  }
  const filter = { prefix, pattern, count, db };
  const page = await (type === null
    ? connector.client.scanPage(BigInt(cursor), filter)
    : scanType(connector, cursor, { ...filter, type }));
  const next = page.cursor === 0n ? null : `${page.cursor}`;
  return json(200, { keys: page.keys.map(encodeKey), cursor: next } satisfies KeyPage);
}

async function read(db: number, key: Uint8Array, exchange: KeyExchange): Promise<Answer> {
  const { connector, caller } = exchange;
  const reads: Command[] = [{ op: 'get', key }];
  if (mayRun(caller.user.rights, 'ttl')) reads.push({ op: 'ttl', key });
  const result = await connector.client.transaction([], reads, { db }).catch((error) => {
    if (error instanceof ApexError && error.code === 'TRANSACTION_TOO_LARGE') return null;
    throw error;
  });
  if (result === null) {
    const ttlMs = reads.length > 1 ? await connector.client.ttl(key, { db }) : null;
    return await readLong(new LongLink(exchange.openStream(), db), key, ttlMs ?? 0);
  }
  const [entry, ttl] = result.results;
  if (entry?.type) return wrongType(entry.type);
  if (!entry?.value) return MISSING;
  return valueAnswer(entry.value, entry.revision, Number(ttl?.value));
}

async function readLong(link: LongLink, key: Uint8Array, ttlMs: number): Promise<Answer> {
  const found = await link.get(key);
  if ('code' in found || found.status !== STATUS.VALUE) {
    link.stream.destroy();
    return 'code' in found ? refusalOf(found) : MISSING;
  }
  const answer = valueAnswer(new Uint8Array(0), found.revision, Number.isFinite(ttlMs) ? ttlMs : 0);
  const stream = link.body(found.bytes);
  return withHeaders({ ...answer, stream }, { 'content-length': `${found.bytes}` });
}

/** A `ttlMs` that is not positive means no expiry. */
export function valueAnswer(value: Uint8Array, revision: number, ttlMs: number): Answer {
  const headers = {
    etag: `"${revision}"`,
    'content-disposition': 'attachment',
    ...(ttlMs > 0 ? { 'x-apex-ttl-ms': `${ttlMs}` } : {}),
  };
  return { status: 200, type: 'application/octet-stream', body: value, headers };
}

async function change(db: number, key: Uint8Array, exchange: KeyExchange): Promise<Answer> {
  const { request, transfer, query, connector, caller } = exchange;
  const condition = conditionOf(request.headers);
  const expiry = expiryOf(query.get('ttlMs'));
  if (typeof condition === 'string') return malformed(condition);
  if (expiry === null) return BAD_TTL;
  if (request.method === 'PUT' && Number(request.headers['content-length']) > VALUE_BYTES_MAX)
    return await putLong(exchange, db, { key, condition, expiry });
  const value = await transfer.readBody(VALUE_LIMIT);
  if ('status' in value) return value;
  if (!caller.isValid()) return LOGIN_ENDED;
  const command: Command =
    request.method === 'PUT' ? { op: 'put', key, value, ...expiry } : { op: 'delete', key };
  const conditions = condition === null ? [] : [{ key, ...condition }];
  const { client } = connector;
  const { succeeded, revision, results } = await client.transaction(conditions, [command], { db });
  return results[0]?.status === 'NOT_FOUND' ? MISSING : changed(succeeded, revision);
}

function changed(hasSucceeded: boolean, revision: number): Answer {
  if (hasSucceeded) return withHeaders(json(200, { revision }), { etag: `"${revision}"` });
  const found = revision === 0 ? 'does not exist' : `has revision ${revision}`;
  return refusal(412, 'CONDITION_FAILED', `the key ${found}`);
}

async function putLong(
  { request, transfer, caller, openStream }: KeyExchange,
  db: number,
  { key, condition, expiry }: { key: Uint8Array; condition: Condition | null; expiry: PutExpiry },
): Promise<Answer> {
  const bytes = Number(request.headers['content-length']);
  if (bytes > STRING_LIMIT.bytesMax) return refusal(413, STRING_LIMIT.code, STRING_LIMIT.detail);
  const second = condition?.is === 'revision' ? condition.revision : 0;
  const checks = (condition === null ? [] : [condition]).map(({ is }) => {
    const kind = CONDITION[is.toUpperCase() as 'ABSENT' | 'PRESENT' | 'REVISION'];
    return { operation: TX.CHECK, condition: kind, second, key };
  });
  const kind = expiry.keepTtl ? EXPIRY.KEEP : expiry.ttlMs ? EXPIRY.AFTER : EXPIRY.NONE;
  const link = new LongLink(openStream(), db);
  const put = link.beginPut(checks, { key, expiry: kind, number: expiry.ttlMs ?? 0 }, bytes);
  try {
    // The node may refuse the request before the body has arrived.
    const body = await Promise.race([transfer.readBody(STRING_LIMIT, link.stream), put.outcome]);
    if ('type' in body) return body;
    if (!caller.isValid()) return LOGIN_ENDED;
    put.commit();
    const outcome = await put.outcome;
    if ('code' in outcome) return refusalOf(outcome);
    return changed(outcome.status === STATUS.VALUE, outcome.revision);
  } finally {
    link.stream.destroy();
  }
}

export function databaseIn(query: URLSearchParams): number | Answer {
  const text = query.get('db') ?? '0';
  const db = /^\d{1,2}$/.test(text) ? Number(text) : DATABASES;
  return db < DATABASES ? db : malformed('db is a number from 0 to 15');
}

/** A string says what is wrong. A condition that we cannot check must not be ignored. */
export function conditionOf(headers: IncomingHttpHeaders): Condition | string | null {
  const { 'if-match': match, 'if-none-match': noneMatch } = headers;
  if (noneMatch !== undefined) {
    const isValid = noneMatch === '*' && match === undefined;
    return isValid ? { is: 'absent' } : 'If-None-Match takes only *, and no If-Match';
  }
  if (match === undefined) return null;
  if (match === '*') return { is: 'present' };
  const revision = /^"?(\d{1,16})"?$/.exec(match)?.[1];
  if (revision === undefined) return 'If-Match takes * or one revision';
  return { is: 'revision', revision: BigInt(revision) };
}

export function expiryOf(text: string | null): PutExpiry | null {
  if (text === null) return {};
  if (text === 'keep') return { keepTtl: true };
  return /^[1-9]\d{0,14}$/.test(text) ? { ttlMs: Number(text) } : null;
}

/** The client has a few codes of its own, for bad arguments and for a closed client. */
function refusalOf({ code, detail }: { code: string; detail: string }): Answer {
  if (code === 'VALUE_TOO_LARGE') return refusal(413, code, detail);
  if (isErrorCode(code))
    return refusal(STATUS_OF_EXIT.get(errorRow(code).exit) ?? 400, code, detail);
  if (code === 'BAD_ARGUMENT') return malformed(detail);
  if (code === 'COMMAND_FAILED') {
    // Many errors of the search commands start with no code.
    const [, word, text = detail] = /^([A-Z]+) (.*)/s.exec(detail) ?? [];
    if (word === 'WRONGTYPE') return refusal(409, 'WRONG_TYPE', 'the key holds another type');
    return word === 'NOPERM' ? refusal(403, 'FORBIDDEN', text) : malformed(text);
  }
  return unavailable(detail);
}
