/** Checks that a cluster can hold a Redis' search indexes and the keys of its modules, before a move closes it. */

import { TYPES_IN_REDIS } from '../../core/apply/data-types.ts';
import { textOf } from '../../core/protocol/resp/client.ts';
import type { Fence } from '../follow/fence.ts';
import { groupFor } from '../follow/search-commands.ts';
import { LATER_TYPES, levelFailure, SEARCH_INDEXES } from '../later-data.ts';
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
  for (const { type, modules } of TYPES_IN_REDIS.filter(({ type }) => level < type.level)) {
    const { name } = type.shape;
    for (const { address } of masters) {
      const redis = origin.connect(address);
      const looking = redis.logIn(origin.access.password).then(() => hasKey(redis, name, modules));
      if (await looking.finally(() => redis.close()))
        throw levelFailure(origin.name, LATER_TYPES.get(name)!, fence);
    }
  }
}

/** Looks for a key of a module's type. Returns false if the user may not scan; the cluster then refuses the first such key. */
async function hasKey(
  redis: Source,
  type: string,
  moduleNames: readonly string[],
): Promise<boolean> {
  const [modules, keyspace] = await redis.ask([
    ['INFO', 'modules'],
    ['INFO', 'keyspace'],
  ]);
  if (!new RegExp(`^module:name=(${moduleNames.join('|')}),`, 'im').test(textOf(modules!)!))
    return false;
  for (const { index } of databasesIn(keyspace!)) {
    if (index > 0 && (await redis.send([['SELECT', `${index}`]]))[0]!.kind === '-') return false;
    let cursor = '0';
    do {
      const [page] = await redis.send([['SCAN', cursor, 'COUNT', `${PAGE_KEYS}`, 'TYPE', type]]);
      if (page!.kind === '-') return false;
      if (page!.items[1]!.items.length > 0) return true;
      cursor = textOf(page!.items[0]!)!;
    } while (cursor !== '0');
  }
  return false;
}
