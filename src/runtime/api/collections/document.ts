/** /api/v1/document: the text of a JSON key, with the headers and parameters of /api/v1/kv. */
import { type Answer, json, LOGIN_ENDED, MISSING, refusal } from '../answer.ts';
import { bytesParameter } from '../key-text.ts';
import { conditionOf, expiryOf, type KeyExchange, VALUE_LIMIT, valueAnswer } from '../keys.ts';
import { StoredKey } from './stored-key.ts';

const ATTEMPTS_MAX = 16;

export async function document(exchange: KeyExchange, db: number): Promise<Answer> {
  const name = bytesParameter(exchange.search, 'key');
  if (name === null) return refusal(400, 'MALFORMED', 'name a key with ?key=');
  const key = new StoredKey(exchange.connector.client, db, name);
  return await (exchange.request.method === 'PUT' ? replace(key, exchange) : read(key));
}

/** A command's reply has no revision. So the text is read only if the key still has a known one. */
async function read(key: StoredKey): Promise<Answer> {
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const facts = await key.facts();
    if (facts === null) return MISSING;
    if (facts.type !== 'ReJSON-RL')
      return refusal(409, 'WRONG_TYPE', `the key holds a ${facts.type}`);
    const replies = await key.change([['JSON.GET', key.name]], facts.revision);
    if (replies !== null)
      return valueAnswer(replies[0] as Buffer, facts.revision, facts.ttlMs ?? 0);
  }
  return refusal(503, 'OVERLOADED', 'the key changed each time that it was read');
}

async function replace(key: StoredKey, exchange: KeyExchange): Promise<Answer> {
  const { request, transfer, query, isAllowed } = exchange;
  const text = await transfer.readBody(VALUE_LIMIT);
  if ('status' in text) return text;
  if (!isAllowed()) return LOGIN_ENDED;
  const condition = conditionOf(request.headers);
  const expiry = expiryOf(query.get('ttlMs'));
  if (typeof condition !== 'object' || condition?.is !== 'revision')
    return refusal(400, 'MALFORMED', 'If-Match takes the revision of the key, or 0 for a new key');
  if (expiry === null) return refusal(400, 'MALFORMED', 'ttlMs is a positive integer or "keep"');
  const set = ['JSON.SET', key.name, '$', text];
  if ((await key.change([set], Number(condition.revision))) === null)
    return refusal(412, 'CONDITION_FAILED', 'the key has another revision');
  // In one transaction with JSON.SET, the expiry would also change if the text is not JSON.
  if (expiry.ttlMs !== undefined) await key.call(['PEXPIRE', key.name, expiry.ttlMs]);
  else if (expiry.keepTtl !== true) await key.call(['PERSIST', key.name]);
  return json(200, {});
}
