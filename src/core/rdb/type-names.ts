/** The names of the types of keys, for people. TYPE answers with Redis' codes for the types of its modules. */
import { BLOOM_TYPE, JSON_TYPE } from './parts.ts';

const NAMES: ReadonlyMap<string, string> = new Map([
  [JSON_TYPE, 'JSON document'],
  [BLOOM_TYPE, 'Bloom filter'],
  // Valkey's module has this code.
  ['bloomfltr', 'Bloom filter'],
]);

/** `type` is a reply of TYPE. */
export const typeName = (type: string): string => NAMES.get(type) ?? type;
