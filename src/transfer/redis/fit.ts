/** Checks that a cluster can hold a Redis' search indexes and JSON documents, before a move closes it. */
import { textOf } from '../../core/protocol/resp/client.ts';
import { JSON_TYPE } from '../../core/rdb/parts.ts';
import type { Fence } from '../follow/fence.ts';
import { groupFor } from '../follow/search-commands.ts';
import { JSON_DOCUMENTS, levelFailure, SEARCH_INDEXES } from '../later-data.ts';
import { sendingTo } from '../search-indexes.ts';
import { indexesOfRedis } from './index-definitions.ts';
import type { RedisOrigin } from './origin.ts';
import type { Source } from './source.ts';
import { databasesIn } from './survey.ts';

const PAGE_KEYS = 10_000;

export async function demandFit(origin: RedisOrigin, fence: Fence): Promise<void> {
  const [masters, level] = [await origin.masters(), await fence.level()];
  const { declarations } = await origin.using(masters[0]!.address, (redis) =>
    indexesOfRedis(sendingTo(redis)),
  );
  if (declarations.length > 0 && level < SEARCH_INDEXES.level)
    throw levelFailure(origin.name, SEARCH_INDEXES, fence);
  for (const words of declarations) groupFor(fence.ring, words);
  if (level >= JSON_DOCUMENTS.level) return;
  for (const { address } of masters) {
    const redis = origin.connect(address);
    const looking = redis.logIn(origin.access.password).then(() => hasDocument(redis));
    if (await looking.finally(() => redis.close()))
      throw levelFailure(origin.name, JSON_DOCUMENTS, fence);
  }
}

/** Returns false if the user may not scan. The cluster then refuses the first document instead. */
async function hasDocument(redis: Source): Promise<boolean> {
  const [modules, keyspace] = await redis.ask([
    ['INFO', 'modules'],
    ['INFO', 'keyspace'],
  ]);
  if (!/^module:name=(Re)?JSON,/im.test(textOf(modules!)!)) return false;
  for (const { index } of databasesIn(keyspace!)) {
    if (index > 0 && (await redis.send([['SELECT', `${index}`]]))[0]!.kind === '-') return false;
    let cursor = '0';
    do {
      const [page] = await redis.send([
        ['SCAN', cursor, 'COUNT', `${PAGE_KEYS}`, 'TYPE', JSON_TYPE],
      ]);
      if (page!.kind === '-') return false;
      if (page!.items[1]!.items.length > 0) return true;
      cursor = textOf(page!.items[0]!)!;
    } while (cursor !== '0');
  }
  return false;
}
