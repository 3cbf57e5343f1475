/** One page of the keys of one type. The native scan knows no types, so this uses Redis' SCAN. */

import { Glob } from '../../base/glob.ts';
import type { Connector } from '../../client/connector.ts';
import { escapePattern, splitPattern } from '../../core/access/rights.ts';

interface Filter {
  readonly db: number;
  readonly prefix: Uint8Array | string;
  readonly pattern: Uint8Array | undefined;
  readonly type: string;
  readonly count: number;
}

const textOf = (bytes: Uint8Array | string): string => Buffer.from(bytes).toString('latin1');

export async function scanType({ client }: Connector, cursor: string, filter: Filter) {
  const { db, type, count } = filter;
  const [prefix, pattern] = [textOf(filter.prefix), textOf(filter.pattern ?? '*')];
  // SCAN takes one pattern, whose start decides which rights it needs.
  const isWithinPrefix = splitPattern(pattern).start.startsWith(prefix);
  const match = Buffer.from(isWithinPrefix ? pattern : `${escapePattern(prefix)}*`, 'latin1');
  const words = ['SCAN', cursor, 'MATCH', match, 'COUNT', `${count}`, 'TYPE', type];
  const [next, found] = (await client.call(words, { db, raw: true })) as [Buffer, Buffer[]];
  const glob = new Glob(Buffer.from(pattern, 'latin1'));
  const keys = isWithinPrefix ? found : found.filter((key) => glob.matches(key, 0, key.length));
  return { cursor: BigInt(`${next}`), keys };
}
