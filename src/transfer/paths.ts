/**
 * What each path of a copy promises to carry (ADR 0073). The rows of the holdings come from the list of
 * features. docs/reference/copies.md shows this table.
 */

import type { CommonPart, SourcePart } from '../core/features/gap.ts';
import type { Holding, RedisPath } from '../core/features/holding.ts';
import { nameOfPart, PARTS } from './account.ts';

/**
 *   carried   The copy has the part. Whatever of it is missing is a gap.
 *   gap       The path cannot carry the part, so a source that has it makes a gap.
 *   ended     Leases lose their holders, so their keys count as expired. Each stays taken for its remaining time.
 *   apart     The part is not data, and the target keeps its own.
 *   none      No source of this path has the part.
 */
export type Carriage = 'carried' | 'gap' | 'ended' | 'apart' | 'none';

export interface Path {
  readonly title: string;
  /** Databases and keys are `carried` unless they are named here, and other parts are `none`. */
  readonly common: Partial<Record<CommonPart, Carriage>>;
  holding(holding: Holding): Carriage;
}

const carriedIf = (isCarried: unknown, { isData }: Holding): Carriage =>
  isCarried ? 'carried' : isData ? 'gap' : 'apart';

const ofCluster = (title: string, leased: Carriage): Path => ({
  title,
  common: { 'leased keys': leased, users: 'carried', settings: 'carried' },
  holding: () => 'carried',
});

const ofKeys = (title: string, holding: Path['holding']): Path => ({
  title,
  common: { 'leased keys': 'gap', users: 'apart', settings: 'apart' },
  holding,
});

const ofRedis = (title: string, path: RedisPath, masters: Carriage): Path => ({
  title,
  common: { masters, 'module data': 'gap', users: 'apart', settings: 'apart' },
  holding: (it) => (it.fromRedis === null ? 'none' : carriedIf(it.fromRedis.includes(path), it)),
});

export const PATHS = {
  restore: ofCluster('backup and restore', 'ended'),
  undo: ofKeys('undo, restore of some keys', (it) =>
    it.restore.afterSomeKeys || it.stage !== 'before-keys' ? 'carried' : 'apart',
  ),
  switchOver: ofCluster('switch-over, going back', 'carried'),
  promotion: ofCluster('promotion', 'ended'),
  lines: ofKeys('JSON lines', (it) => carriedIf(it.lines?.write ?? it.lines?.additions, it)),
  csv: ofKeys('CSV', (it) => carriedIf(false, it)),
  rdb: ofKeys('export as RDB', (it) => carriedIf(it.rdb?.write ?? it.rdb?.additions, it)),
  redisCopy: ofRedis('import from Redis', 'copy', 'carried'),
  redisFollow: ofRedis('following Redis', 'follow', 'carried'),
  redisFile: ofRedis('import of RDB or AOF', 'file', 'none'),
  etcd: {
    title: 'import from etcd or its file',
    common: { databases: 'none', keys: 'none', users: 'apart', settings: 'apart' },
    holding: ({ stage }) => (stage === 'beside-keys' ? 'carried' : 'none'),
  },
} satisfies Record<string, Path>;

export function carriageOf(path: Path, part: SourcePart): Carriage {
  if (typeof part !== 'string') return path.holding(part as Holding);
  return path.common[part] ?? (part === 'databases' || part === 'keys' ? 'carried' : 'none');
}

/** The note on the parts that are not data, and that a file does not have. */
export function apartText(path: Path): string {
  const names = PARTS.filter((it) => carriageOf(path, it) === 'apart').map(nameOfPart);
  return `note: the file leaves out ${names.join(', ').replace(/, (?!.*,)/, ' and ')}`;
}
