/** /api/v1/document: the text of a JSON key, with the headers and parameters of /api/v1/kv. */

import { setImmediate } from 'node:timers/promises';
import type { Word } from '../../../clients/js/apex_kv.mjs';
import { spanOf } from '../../core/commands/collection.ts';
import { compactText, JSON_TYPE } from '../../core/features/json/public.ts';
import {
  type Answer,
  DONE,
  LOGIN_ENDED,
  MISSING,
  malformed,
  refusal,
  wrongType,
} from '../http/answer.ts';
import { bytesParameter } from '../http/key-text.ts';
import { conditionOf, expiryOf, type KeyExchange, VALUE_LIMIT, valueAnswer } from '../keys/keys.ts';
import { StoredKey } from './stored-key.ts';

/** The work of checking a text between two pauses. It takes about a millisecond. */
const SLICE_WORK = 512 * 1024;
const CHANGED = refusal(412, 'CONDITION_FAILED', 'the key has another revision');

export async function document(exchange: KeyExchange, db: number): Promise<Answer> {
  const name = bytesParameter(exchange.search, 'key');
  if (name === null) return malformed('name a key with ?key=');
  const key = new StoredKey(exchange.connector.client, db, name);
  return await (exchange.request.method === 'PUT' ? replace(key, exchange) : read(key));
}

/**
 * A command's reply has no revision, so the revision is read first. The text of a busy key may be newer
 * than it. That is safe: the key never has that revision again, so a change that names it is refused.
 */
async function read(key: StoredKey): Promise<Answer> {
  const facts = await key.facts();
  if (facts === null) return MISSING;
  if (facts.type !== JSON_TYPE) return wrongType(facts.type);
  const text = (await key.call(['JSON.GET', key.name])) as Buffer | null;
  return text === null ? MISSING : valueAnswer(text, facts.revision, facts.ttlMs ?? 0);
}

async function replace(key: StoredKey, exchange: KeyExchange): Promise<Answer> {
  const { request, transfer, query, caller } = exchange;
  const text = await transfer.readBody(VALUE_LIMIT);
  if ('status' in text) return text;
  if (!caller.isValid()) return LOGIN_ENDED;
  const condition = conditionOf(request.headers);
  const expiry = expiryOf(query.get('ttlMs'));
  if (typeof condition !== 'object' || condition?.is !== 'revision')
    return malformed('If-Match takes the revision of the key, or 0 for a new key');
  if (expiry === null) return malformed('ttlMs is a positive integer or "keep"');
  const revision = Number(condition.revision);
  const facts = revision === 0 ? null : await key.facts();
  if ((facts?.revision ?? 0) !== revision) return CHANGED;
  if (facts !== null && facts.type !== JSON_TYPE) return wrongType(facts.type);
  const commands: Word[][] = [['JSON.SET', key.name, '$', text]];
  if (expiry.ttlMs !== undefined) commands.push(['PEXPIRE', key.name, expiry.ttlMs]);
  else if (expiry.keepTtl !== true && facts?.ttlMs) commands.push(['PERSIST', key.name]);
  // A transaction goes on after a command that fails, so a bad text would still change the expiry.
  const fault = commands.length > 1 ? await faultIn(text) : null;
  if (fault !== null) return malformed(fault);
  return (await key.change(commands, revision)) === null ? CHANGED : DONE;
}

/** Returns why JSON.SET refuses the text, or null. It pauses, so that the node serves others meanwhile. */
async function faultIn(text: Uint8Array): Promise<string | null> {
  let spent = 0;
  const job = compactText(spanOf(text), {
    spend(work) {
      spent += work;
    },
    get isDue() {
      return spent >= SLICE_WORK;
    },
  });
  for (let step = job.next(); ; step = job.next()) {
    if (step.done) return typeof step.value === 'string' ? step.value.slice('ERR '.length) : null;
    await setImmediate();
    spent = 0;
  }
}
