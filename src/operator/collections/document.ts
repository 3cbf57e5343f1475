/** /api/v1/document: the text of a JSON key, with the headers and parameters of /api/v1/kv, and its members. */

import { setImmediate } from 'node:timers/promises';
import type { PutExpiry, Word } from '../../../clients/js/apex_kv.mjs';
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
import {
  BAD_TTL,
  conditionOf,
  expiryOf,
  type KeyExchange,
  VALUE_LIMIT,
  valueAnswer,
} from '../keys/keys.ts';
import { changePart, CHANGED as PART_CHANGED } from './parts.ts';
import { CHANGE_LIMIT, readJson } from './routes.ts';
import { StoredKey } from './stored-key.ts';
import { type KeyFacts, MEMBERS_MAX, type Member, type MemberChanges } from './types.ts';

/** The work of checking a text between two pauses. It takes about a millisecond. */
const SLICE_WORK = 512 * 1024;
const CHANGED = refusal(412, 'CONDITION_FAILED', 'the key has another revision');

export async function document(exchange: KeyExchange, db: number): Promise<Answer> {
  const name = bytesParameter(exchange.search, 'key');
  if (name === null) return malformed('name a key with ?key=');
  const key = new StoredKey(exchange.connector.client, db, name);
  const { method } = exchange.request;
  if (method === 'POST') return await changeMembers(key, exchange);
  return await (method === 'PUT' ? replace(key, exchange) : read(key));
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
  if (expiry === null) return BAD_TTL;
  const revision = Number(condition.revision);
  const facts = revision === 0 ? null : await key.facts();
  if ((facts?.revision ?? 0) !== revision) return CHANGED;
  if (facts !== null && facts.type !== JSON_TYPE) return wrongType(facts.type);
  const commands = [['JSON.SET', key.name, '$', text], ...expiring(key, expiry, facts)];
  // A transaction goes on after a command that fails, so a bad text would still change the expiry.
  const fault = commands.length > 1 ? await faultIn(text) : null;
  if (fault !== null) return malformed(fault);
  return (await key.change(commands, revision)) === null ? CHANGED : DONE;
}

function expiring({ name }: StoredKey, expiry: PutExpiry, facts: KeyFacts | null): Word[][] {
  if (expiry.ttlMs !== undefined) return [['PEXPIRE', name, expiry.ttlMs]];
  return expiry.keepTtl !== true && facts?.ttlMs ? [['PERSIST', name]] : [];
}

const isMember = (it: Member | null): boolean =>
  typeof it?.path === 'string' &&
  /^\$[.[]/.test(it.path) &&
  (it.text === null || typeof it.text === 'string');

const areMembers = (list: unknown): boolean =>
  Array.isArray(list) && list.length <= MEMBERS_MAX && list.every(isMember);

async function changeMembers(key: StoredKey, exchange: KeyExchange): Promise<Answer> {
  const body = await readJson(exchange, CHANGE_LIMIT);
  if ('status' in body) return body;
  const { expected, changes } = body.sent as MemberChanges;
  if (!areMembers(expected) || !areMembers(changes) || changes.length === 0)
    return malformed(`expected and changes each list up to ${MEMBERS_MAX} paths with their texts`);
  const expiry = expiryOf(exchange.query.get('ttlMs'));
  if (expiry === null) return BAD_TTL;
  const { name } = key;
  const checks = expected.map(({ path, text }) => ['JSON.GET', name, path, `[${text ?? ''}]`]);
  const words = changes.flatMap(({ path, text }) => (text === null ? [] : [name, path, text]));
  const setting = [words.length > 3 ? 'JSON.MSET' : 'JSON.SET', ...words];
  const removals = changes
    .filter(({ text }) => text === null)
    .map(({ path }) => ['JSON.DEL', name, path]);
  return await changePart(key, exchange.caller, async (facts) => {
    if (facts.type !== JSON_TYPE) return wrongType(facts.type);
    const replies = await Promise.all(checks.map((check) => key.call(check.slice(0, -1))));
    if (replies.some((reply, at) => `${reply}` !== checks[at]!.at(-1))) return PART_CHANGED;
    const others = [...removals, ...expiring(key, expiry, facts)];
    if (words.length === 0) return { checks, commands: others };
    return { checks, commands: [setting], afterwards: others };
  });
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
