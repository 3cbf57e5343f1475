/**
 * Finds the keys of modules in a running Redis, for the counts of a move that leaves them out. No
 * command counts keys by their type, so this asks for the type of every key.
 */

import { latin1 } from '../../core/commands/arguments.ts';
import { textOf } from '../../core/protocol/resp/client.ts';
import { isModuleType } from '../follow/module-data.ts';
import { scannedKeys } from '../pages.ts';
import type { Source } from './source.ts';

const PAGE_KEYS = 5000;

/** Returns their number in one database, which stays selected. */
export async function countModuleKeys(redis: Source, database: number): Promise<number> {
  await redis.select(database);
  // A scan may return a key twice.
  const found = new Set<string>();
  for await (const keys of scannedKeys((it) => redis.ask(it), ['COUNT', `${PAGE_KEYS}`])) {
    const types = keys.length === 0 ? [] : await redis.ask(keys.map((key) => ['TYPE', key]));
    for (const [at, type] of types.map((reply) => textOf(reply)!).entries()) {
      if (type !== 'none' && isModuleType(type)) found.add(latin1(keys[at]!));
    }
  }
  return found.size;
}
