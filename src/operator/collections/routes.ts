/** /api/v1/describe and /api/v1/elements. keys.ts has the rules that all routes for keys share. */

import { attempt } from '../../base/attempt.ts';
import { type Answer, json, LOGIN_ENDED, MISSING, malformed, wrongType } from '../http/answer.ts';
import { bytesParameter, decodeKey } from '../http/key-text.ts';
import type { BodyLimit } from '../http/transfer.ts';
import type { KeyExchange } from '../keys/keys.ts';
import { applyChange } from './changes.ts';
import { CHANGED } from './parts.ts';
import { elementOf, findAgain, isStart, readGroups, readPage } from './reading.ts';
import { StoredKey } from './stored-key.ts';
import {
  DESCRIBED_KEYS_MAX,
  type Descriptions,
  type ElementChange,
  type ElementPage,
  isCollection,
} from './types.ts';

const MIB = 1024 * 1024;
const NAMES_LIMIT: BodyLimit = { bytesMax: MIB, code: 'MALFORMED', detail: 'send at most 1 MiB' };
/** It has room for an element of 8 MiB in base64, and for its name. */
export const CHANGE_LIMIT: BodyLimit = {
  bytesMax: 12 * MIB,
  code: 'VALUE_TOO_LARGE',
  detail: 'an element has at most 8 MiB',
};

export async function describeKeys(exchange: KeyExchange, db: number): Promise<Answer> {
  const read = await readJson(exchange, NAMES_LIMIT);
  if ('status' in read) return read;
  const { keys } = read.sent as { keys?: unknown };
  const isValid = Array.isArray(keys) && keys.every((key) => typeof key === 'string');
  if (!isValid || keys.length > DESCRIBED_KEYS_MAX) {
    return malformed(`keys is a list of at most ${DESCRIBED_KEYS_MAX} names`);
  }
  const { client } = exchange.connector;
  const facts = keys.map((key) => new StoredKey(client, db, decodeKey(key)).facts());
  return json(200, { keys: await Promise.all(facts) } satisfies Descriptions);
}

export async function elements(exchange: KeyExchange, db: number): Promise<Answer> {
  const { request, search, query, connector, caller } = exchange;
  const name = bytesParameter(search, 'key');
  if (name === null) return malformed('name a key with ?key=');
  const match = bytesParameter(search, 'match');
  const key = new StoredKey(connector.client, db, name);
  if (request.method !== 'POST') return await read(key, query, match);
  const body = await readJson(exchange, CHANGE_LIMIT);
  if ('status' in body) return body;
  return await applyChange(key, caller, body.sent as ElementChange, match);
}

async function read(key: StoredKey, query: URLSearchParams, match: Uint8Array | null) {
  const facts = await key.facts();
  if (facts === null) return MISSING;
  const { type, size } = facts;
  if (!isCollection(type)) return wrongType(type);
  const [ref, from] = [query.get('ref'), query.get('from')];
  if (ref !== null) {
    const found = await findAgain(key, { type, match }, { ref, digest: query.get('digest') ?? '' });
    return found === null ? CHANGED : json(200, elementOf(type, found, true));
  }
  if (from !== null && !isStart(type, from)) {
    const start = type === 'stream' ? 'an id, such as 1700000000000-0' : 'a whole number from 0 on';
    return malformed(`a page starts at ${start}`);
  }
  const { found, next } = await readPage(key, { type, from, match });
  const names = type === 'hash' ? found.map(({ words }) => words[0]!) : [];
  const ttls = await key.fieldTimes('HPTTL', names);
  const isEnd = found.length >= size || found.at(-1)?.position === `${size - 1}`;
  return json(200, {
    ...facts,
    type,
    elements: found.map((each, at) => {
      const [element, ttlMs] = [elementOf(type, each, false), ttls[at] ?? null];
      return ttlMs === null ? element : { ...element, ttlMs };
    }),
    next: isEnd ? null : next,
    groups: type === 'stream' ? await readGroups(key) : [],
  } satisfies ElementPage);
}

export async function readJson(
  { transfer, caller }: KeyExchange,
  limit: BodyLimit,
): Promise<{ sent: object } | Answer> {
  const body = await transfer.readBody(limit);
  if ('status' in body) return body;
  if (!caller.isValid()) return LOGIN_ENDED;
  const read = attempt(() => ({ sent: Object(JSON.parse(body.toString())) }));
  return read ?? malformed('the body is not JSON');
}
