/** /api/v1/range, /api/v1/branches and /api/v1/indexes. keys.ts checks their database and errors. */
import type { ApexClient } from '../../../clients/js/apex_kv.mjs';
import {
  addIndex,
  BOUND_NAMES,
  findIndex,
  type IndexRow,
  listIndexes,
  type RangeRequest,
  readRange,
  removeIndex,
} from '../../client/ranges.ts';
import { boundsOf } from '../../core/features/ranges/public.ts';
import { type Answer, DONE, json, malformed, refusal } from '../http/answer.ts';
import { bytesParameter, encodeKey } from '../http/key-text.ts';
import type { KeyExchange } from './keys.ts';
import type { Branches, IndexView, RangeView } from './types.ts';

const NONE = new Uint8Array(0);

export async function range(
  { query, search, connector }: KeyExchange,
  db: number,
): Promise<Answer> {
  const limit = query.get('limit') ?? '100';
  if (!/^\d{1,9}$/.test(limit)) return malformed('limit is a number');
  const isOn = (name: string): boolean => !['false', '0', null].includes(query.get(name));
  const { rows, hasMore, count, revisions } = await readRange(connector.client, {
    db,
    prefix: bytesParameter(search, 'prefix') ?? NONE,
    bounds: BOUND_NAMES.flatMap((name) => {
      const key = bytesParameter(search, name);
      return key === null ? [] : [[name, key]];
    }),
    limit: Number(limit),
    isReverse: isOn('reverse'),
    hasValues: !isOn('keysOnly'),
    hasCount: isOn('count'),
  });
  const keys = rows.map((row) => {
    return { ...row, key: encodeKey(row.key), value: row.value?.toString('base64') ?? null };
  });
  return json(200, { keys, more: hasMore, count, revisions } satisfies RangeView);
}

const BRANCH_PAGES_MAX = 100;
const BRANCH_PAGE_KEYS = 100;
const BRANCHES_MAX = 200;
const SEPARATORS = [...Buffer.from(':/')];

/** The longer prefixes that end at the next separator. It skips from one to the next. */
async function findBranches(client: ApexClient, names: RangeRequest) {
  const { length } = names.prefix;
  const found: Buffer[] = [];
  let bounds: RangeRequest['bounds'] = [];
  for (let page = 0; page < BRANCH_PAGES_MAX && found.length < BRANCHES_MAX; page++) {
    const { rows, hasMore } = await readRange(client, { ...names, bounds });
    for (const { key } of rows) {
      const end = key.findIndex((byte, at) => at >= length && SEPARATORS.includes(byte)) + 1;
      const branch = key.subarray(0, end);
      if (end > 0 && found.at(-1)?.equals(branch) !== true) found.push(branch);
      bounds = [end > 0 ? ['from', boundsOf(branch).high!] : ['after', key]];
    }
    if (!hasMore) return { found, isComplete: true };
  }
  return { found, isComplete: false };
}

export async function branches({ search, connector }: KeyExchange, db: number): Promise<Answer> {
  const { client } = connector;
  const prefix = bytesParameter(search, 'prefix') ?? NONE;
  const names = { db, prefix, bounds: [], isReverse: false, hasValues: false, hasCount: false };
  const { found, isComplete } = await findBranches(client, { ...names, limit: BRANCH_PAGE_KEYS });
  const counted = found.map(async (branch) => {
    const page = await readRange(client, { ...names, prefix: branch, limit: 0, hasCount: true });
    return { prefix: encodeKey(branch), count: page.count! };
  });
  return json(200, { branches: await Promise.all(counted), more: !isComplete } satisfies Branches);
}

const viewOf = (index: IndexRow): IndexView => ({ ...index, prefix: encodeKey(index.prefix) });

export async function indexes(
  { request, search, connector }: KeyExchange,
  db: number,
): Promise<Answer> {
  const { client } = connector;
  if (request.method === 'GET' || request.method === 'HEAD') {
    return json(200, { indexes: (await listIndexes(client)).map(viewOf) });
  }
  const prefix = bytesParameter(search, 'prefix');
  if (prefix === null) return malformed('name a prefix; prefix= means all keys');
  if (request.method === 'DELETE') {
    await removeIndex(client, db, prefix);
    return DONE;
  }
  await addIndex(client, db, prefix);
  const index = await findIndex(client, db, prefix);
  if (index === null) return refusal(404, 'NOT_FOUND', 'another request has removed the index');
  return json(200, viewOf(index));
}
