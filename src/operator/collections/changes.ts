/** Changes one element. Only that element must be as the user saw it, so a collection in use can be edited. */

import { randomBytes } from 'node:crypto';
import type { Word } from '../../../clients/js/apex_kv.mjs';
import { formatDouble } from '../../base/double.ts';
import { type Answer, DONE, MISSING, malformed, refusal, wrongType } from '../http/answer.ts';
import type { Caller } from '../http/callers.ts';
import { CHANGED, changePart, NIL, type Plan } from './parts.ts';
import { type Found, findAgain, hasNames, readNamed } from './reading.ts';
import type { StoredKey } from './stored-key.ts';
import {
  type Addition,
  COLLECTION_TYPES,
  type CollectionType,
  type Content,
  type ElementChange,
  isCollection,
  type KeyFacts,
} from './types.ts';

const SCORE = /^[+-]?(inf|(\d+\.?\d*|\.\d+)(e[+-]?\d+)?)$/i;
const BASE64 = /^[A-Za-z\d+/]*={0,2}$/;
const REMOVING = { hash: 'HDEL', set: 'SREM', zset: 'ZREM' };

const taken = (what: string): Answer =>
  refusal(412, 'CONDITION_FAILED', `this ${what} exists already`);
const nameIn = (type: CollectionType): string => (type === 'hash' ? 'field' : 'member');

const isTtl = (ttlMs: unknown): boolean =>
  ttlMs === null || (Number.isSafeInteger(ttlMs) && (ttlMs as number) > 0);

type Edit = Extract<ElementChange, { ref: string }>;

/** `change` is what the caller has sent, and may have any shape. */
export async function applyChange(
  key: StoredKey,
  caller: Caller,
  change: ElementChange,
  match: Uint8Array | null,
): Promise<Answer> {
  switch (change.op) {
    case 'add':
      return await add(key, change);
    case 'expire':
      return await expire(key, change.ttlMs);
    case 'replace':
    case 'remove':
      if (typeof change.ref !== 'string')
        return malformed('name the element with its ref and digest');
      return await changePart(key, caller, (facts) => planOf(key, facts, change, match));
    default:
      return malformed('op is add, replace, remove or expire');
  }
}

async function expire(key: StoredKey, ttlMs: number | null): Promise<Answer> {
  if (!isTtl(ttlMs)) return malformed('ttlMs is a positive integer or null');
  const change = ttlMs === null ? ['PERSIST', key.name] : ['PEXPIRE', key.name, ttlMs];
  const replies = await key.change([['EXISTS', key.name], change], null);
  return replies![0] === 0n ? MISSING : DONE;
}

async function add(key: StoredKey, addition: Addition): Promise<Answer> {
  const { type, atHead, id = '*', create } = addition;
  if (!COLLECTION_TYPES.includes(type)) return malformed(`type is one of ${COLLECTION_TYPES}`);
  if (create !== undefined && !isTtl(create?.ttlMs)) return malformed('create needs a ttlMs');
  if (typeof id !== 'string' || !/^(\*|\d+(-(\d+|\*))?)$/.test(id)) {
    return malformed('an id is two numbers, as in 1700000000000-0, or *');
  }
  const words = wordsOf(type, addition);
  if (typeof words === 'string') return malformed(words);
  const starts = {
    hash: ['HSETNX', key.name],
    list: [atHead ? 'LPUSH' : 'RPUSH', key.name],
    set: ['SADD', key.name],
    zset: ['ZADD', key.name, 'NX'],
    stream: ['XADD', key.name, id],
  };
  const expiring = create?.ttlMs ? [['PEXPIRE', key.name, create.ttlMs]] : [];
  const replies = await key.change([[...starts[type], ...words], ...expiring], create ? 0 : null);
  if (replies === null) return taken('key');
  return replies[0] === 0n ? taken(nameIn(type)) : DONE;
}

async function planOf(
  key: StoredKey,
  { type, size }: KeyFacts,
  change: Edit,
  match: Uint8Array | null,
): Promise<Plan | Answer> {
  if (!isCollection(type)) return wrongType(type);
  const old = await findAgain(key, { type, match }, change);
  if (old === null) return CHANGED;
  if (change.op === 'replace') return await replacing(key, type, old, change);
  // An entry or a member of a set cannot change. It can only be gone.
  const checks = type === 'stream' || type === 'set' ? [] : [checkOf(key, type, old)];
  return { checks, commands: removing(key, type, old, size) };
}

/** Returns a read of the element, and the reply that it has while the element is unchanged. */
function checkOf({ name }: StoredKey, type: CollectionType, old: Found): Word[] {
  const [first, value] = old.words as [Buffer, Buffer];
  if (type === 'list') return ['LINDEX', name, old.position!, first];
  if (type === 'hash') return ['HGET', name, first, value];
  if (type === 'set') return ['SISMEMBER', name, first, 1];
  return ['ZSCORE', name, first, formatDouble(Number(old.score!.replace('inf', 'Infinity')))];
}

function removing({ name }: StoredKey, type: CollectionType, old: Found, size: number): Word[][] {
  if (type === 'stream') return [['XDEL', name, old.position!]];
  if (type !== 'list') return [[REMOVING[type], name, old.words[0]!]];
  const index = Number(old.position);
  if (index === 0) return [['LPOP', name]];
  // No command removes by index, and equal elements may come before it.
  const mark = randomBytes(16);
  return [
    ['LSET', name, index, mark],
    ['LREM', name, index < size / 2 ? 1 : -1, mark],
  ];
}

async function replacing(
  key: StoredKey,
  type: CollectionType,
  old: Found,
  content: Content,
): Promise<Plan | Answer> {
  if (type === 'stream') return malformed('an entry of a stream cannot be changed');
  const words = wordsOf(type, content);
  if (typeof words === 'string') return malformed(words);
  const checks = [checkOf(key, type, old)];
  if (!hasNames(type)) return { checks, commands: [['LSET', key.name, old.position!, ...words]] };
  const setting = [type === 'hash' ? 'HSET' : type === 'set' ? 'SADD' : 'ZADD', key.name, ...words];
  // HSET would remove the field's expiry.
  const [at = null] = type === 'hash' ? await key.fieldTimes('HPEXPIRETIME', [old.words[0]!]) : [];
  if (at !== null) setting.splice(0, 2, 'HSETEX', key.name, 'PXAT', at, 'FIELDS', 1);
  const name = words[type === 'zset' ? 1 : 0] as Buffer;
  if (name.equals(old.words[0]!)) return { checks, commands: [setting] };
  if ((await readNamed(key, type, name)) !== null) return taken(nameIn(type));
  if (type === 'zset') checks.push(['ZSCORE', key.name, name, NIL]);
  else checks.push([type === 'hash' ? 'HEXISTS' : 'SISMEMBER', key.name, name, 0]);
  // In this order the key never becomes empty, so it keeps its expiry.
  return { checks, commands: [setting], afterwards: removing(key, type, old, 0) };
}

/** The element's words in a command, or what is wrong. */
function wordsOf(type: CollectionType, { words, score }: Content): Word[] | string {
  const isValid = (word: unknown): boolean => typeof word === 'string' && BASE64.test(word);
  if (!Array.isArray(words) || !words.every(isValid)) return 'words is a list of base64 texts';
  const { length } = words;
  const fits =
    type === 'stream' ? length > 0 && length % 2 === 0 : length === (type === 'hash' ? 2 : 1);
  if (!fits) return `this is the wrong number of words for a ${type}`;
  const bytes = words.map((word) => Buffer.from(word, 'base64'));
  if (type !== 'zset') return bytes;
  if (typeof score !== 'string' || !SCORE.test(score)) {
    return 'a score is a number such as 12.5 or -3e8, or inf or -inf';
  }
  if (/inf/i.test(score)) return [score, ...bytes];
  return Number.isFinite(Number(score)) ? [Number(score), ...bytes] : 'this score is too large';
}
