/** Reads a page of a collection, or finds again an element that a page had. */
import { createHash } from 'node:crypto';
import { ApexError, type RawReply } from '../../../clients/js/apex_kv.mjs';
import { VALUE_BYTES_MAX } from '../../core/types.ts';
import type { StoredKey } from './stored-key.ts';
import type { CollectionType, ConsumerGroup, Element, ElementWord } from './types.ts';

const PAGE_ELEMENTS = 50;
/** A search visits at most so many pages of so many elements, and then returns its cursor. */
const SEARCH = { pages: 16, elements: 12_800 };
const SHOWN_BYTES = 256;
/** An opened element has only the start of a word that the dashboard could not write back. */
const START_BYTES = 8 * 1024;
const SHOWN_WORDS = 16;
const SHOWN_GROUPS = 100;
const SCANS = { hash: 'HSCAN', set: 'SSCAN', zset: 'ZSCAN' };

export interface Found {
  /** Where a page that has it starts. */
  readonly from: string;
  readonly position: string | null;
  readonly score: string | null;
  readonly words: readonly Buffer[];
}

export interface Query {
  readonly type: CollectionType;
  /** Null: the first page. */
  readonly from: string | null;
  /** A pattern for fields or members, or null. */
  readonly match: Uint8Array | null;
}

interface Page {
  readonly found: readonly Found[];
  readonly next: string | null;
}

/** A reply has a limit, so a page of long elements has fewer. */
export async function readPage(key: StoredKey, query: Query, count = PAGE_ELEMENTS): Promise<Page> {
  const { type, from, match } = query;
  try {
    if (type === 'stream') return await entries(key, from ?? '+', count);
    const isRanked = type === 'list' || (type === 'zset' && match === null);
    return await (isRanked ? ranks(key, query, count) : scan(key, query, count));
  } catch (error) {
    const isTooLarge = error instanceof ApexError && error.code === 'TRANSACTION_TOO_LARGE';
    if (!isTooLarge || count === 1) throw error;
    return await readPage(key, query, Math.ceil(count / 4));
  }
}

/** The newest first. */
async function entries(key: StoredKey, from: string, count: number): Promise<Page> {
  // One more shows whether this page is the last. Two of the longest entries fit no reply.
  const asked = count === 1 ? 1 : count + 1;
  const raw = await key.call(['XREVRANGE', key.name, from, '-', 'COUNT', asked]);
  const found = (raw as [Buffer, Buffer[]][]).map(
    ([id, words]): Found => ({ from: `${id}`, position: `${id}`, score: null, words }),
  );
  const next = found.length === asked ? `(${found[count - 1]!.from}` : null;
  return { found: found.slice(0, count), next };
}

async function ranks(key: StoredKey, { type, from }: Query, count: number): Promise<Page> {
  const first = Number(from ?? 0);
  const range = [key.name, first, first + count - 1];
  const words = type === 'list' ? ['LRANGE', ...range] : ['ZRANGE', ...range, 'WITHSCORES'];
  const found = ((await key.call(words)) as RawReply[]).map((item, at): Found => {
    const position = `${first + at}`;
    if (type === 'list') return { from: position, position, score: null, words: [item as Buffer] };
    const [member, score] = item as [Buffer, number];
    return { from: `${first}`, position, score: scoreText(score), words: [member] };
  });
  return { found, next: found.length === count ? `${first + count}` : null };
}

/** With a pattern it visits ever more elements at a time, while few of them match. */
async function scan(key: StoredKey, { type, from, match }: Query, count: number): Promise<Page> {
  const command = SCANS[type as keyof typeof SCANS];
  const width = type === 'set' ? 1 : 2;
  const found: Found[] = [];
  let cursor = from ?? '0';
  let visits = count;
  for (let pages = 0; pages < SEARCH.pages && found.length < count; pages++) {
    const words = [command, key.name, cursor, 'MATCH', match ?? '*', 'COUNT', visits];
    const [next, items] = (await key.call(words)) as [Buffer, Buffer[]];
    if (visits > count && items.length > width * count) {
      visits /= 4;
      continue;
    }
    for (let at = 0; at < items.length; at += width) {
      const score = type === 'zset' ? scoreText(items[at + 1]!) : null;
      const own = items.slice(at, at + (type === 'hash' ? 2 : 1));
      found.push({ from: from ?? '0', position: null, score, words: own });
    }
    cursor = `${next}`;
    if (cursor === '0' || match === null) break;
    if (4 * items.length < width * count && visits < SEARCH.elements) visits *= 4;
  }
  return { found, next: cursor === '0' ? null : cursor };
}

const scoreText = (score: number | Buffer): string =>
  `${Number(`${score}`.replace(/^(-?)inf$/, '$1Infinity'))}`.replace('Infinity', 'inf');

/** Null: the collection has no such field or member. */
export async function readNamed(
  key: StoredKey,
  type: CollectionType,
  name: Buffer,
): Promise<Found | null> {
  const command = type === 'hash' ? 'HGET' : type === 'set' ? 'SISMEMBER' : 'ZSCORE';
  const raw = await key.call([command, key.name, name]);
  if (raw === null || raw === 0n) return null;
  const score = type === 'zset' ? scoreText(raw as number) : null;
  return {
    from: '0',
    position: null,
    score,
    words: type === 'hash' ? [name, raw as Buffer] : [name],
  };
}

export const hasNames = (type: CollectionType): boolean => type !== 'list' && type !== 'stream';

/** Null: it has changed or is gone. */
export async function findAgain(
  key: StoredKey,
  { type, match }: Omit<Query, 'from'>,
  { ref, digest }: Pick<Element, 'ref' | 'digest'>,
): Promise<Found | null> {
  const [kind, text] = [ref[0], ref.slice(1)];
  let candidates: readonly (Found | null)[] = [];
  if (kind === 'n' && hasNames(type)) {
    candidates = [await readNamed(key, type, Buffer.from(text, 'base64url'))];
  } else if (kind === 'p' && isStart(type, text)) {
    const count = hasNames(type) ? PAGE_ELEMENTS : 1;
    candidates = (await readPage(key, { type, from: text, match }, count)).found;
  }
  return candidates.find((found) => found !== null && digestOf(type, found) === digest) ?? null;
}

/** Whether a page can start there. */
export const isStart = (type: CollectionType, from: string): boolean =>
  (type === 'stream' ? /^\(?\d{1,20}(-\d{1,20})?$/ : /^\d{1,15}$/).test(from);

function digestOf(type: CollectionType, { position, score, words }: Found): string {
  const hash = createHash('sha256').update(`${type} ${type === 'stream' ? position : score}`);
  for (const word of words) hash.update(` ${word.length} `).update(word);
  return hash.digest('base64url').slice(0, 22);
}

export function wordOf(word: Buffer, bytesMax = SHOWN_BYTES): ElementWord {
  return { base64: word.toString('base64', 0, bytesMax), bytes: word.length };
}

/** A short name finds its element directly. Any other is looked for in its page. */
export function elementOf(type: CollectionType, found: Found, isWhole: boolean): Element {
  const { from, position, score, words } = found;
  const isNamed = hasNames(type) && words[0]!.length <= SHOWN_BYTES;
  return {
    ref: isNamed ? `n${words[0]!.toString('base64url')}` : `p${from}`,
    digest: digestOf(type, found),
    position,
    score,
    words: isWhole
      ? words.map((word) => wordOf(word, word.length > VALUE_BYTES_MAX ? START_BYTES : word.length))
      : words.slice(0, SHOWN_WORDS).map((word) => wordOf(word)),
    wordCount: words.length,
  };
}

export async function readGroups(key: StoredKey): Promise<ConsumerGroup[]> {
  const groups = (await key.call(['XINFO', 'GROUPS', key.name])) as Map<Buffer, RawReply>[];
  return groups.slice(0, SHOWN_GROUPS).map((group) => {
    const fields = new Map([...group].map(([name, value]) => [`${name}`, value]));
    return {
      name: wordOf(fields.get('name') as Buffer),
      consumers: Number(fields.get('consumers')),
      pending: Number(fields.get('pending')),
      lastId: `${fields.get('last-delivered-id')}`,
      lag: fields.get('lag') === null ? null : Number(fields.get('lag')),
    };
  });
}
