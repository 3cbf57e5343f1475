/** What the page calls each type and its elements. */
import type { KeyFacts } from '../../../../src/operator/collections/types.ts';
import { plural } from '../../format.ts';

// biome-ignore format: a table
export const KINDS = {
  string: { title: 'String', colour: 'idle', one: 'byte', many: 'bytes', columns: [] },
  hash: { title: 'Hash', colour: 'series-0', one: 'field', many: 'fields', columns: ['Field', 'Value'] },
  list: { title: 'List', colour: 'series-4', one: 'element', many: 'elements', columns: ['Index', 'Element'] },
  set: { title: 'Set', colour: 'series-5', one: 'member', many: 'members', columns: ['Member'] },
  zset: { title: 'Sorted set', colour: 'series-3', one: 'member', many: 'members', columns: ['Rank', 'Member', 'Score'] },
  stream: { title: 'Stream', colour: 'warn', one: 'entry', many: 'entries', columns: ['Id', 'Fields'] },
  'ReJSON-RL': { title: 'JSON', colour: 'series-2', one: 'byte', many: 'bytes', columns: [] },
  'MBbloom--': { title: 'Bloom filter', colour: 'series-4', one: 'item', many: 'items', columns: [] },
  lease: { title: 'Lease', colour: 'series-1', one: 'attached key', many: 'attached keys', columns: [] },
} as const;

/** A type that the page does not know is shown by its name, and with its size in bytes. */
export const kindOf = (type: string) =>
  KINDS[type as keyof typeof KINDS] ?? { ...KINDS.string, title: type };

/** Returns the name of a type inside a sentence. */
export function typeName(type: string): string {
  if (type === 'ReJSON-RL') return 'JSON document';
  if (type === 'zset') return 'sorted set';
  return type.includes('-') ? kindOf(type).title : type;
}

export const sizeText = ({ type, size }: KeyFacts): string =>
  plural(size, kindOf(type).one, kindOf(type).many);
