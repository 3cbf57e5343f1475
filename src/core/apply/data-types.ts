/** Finds the data types that the features add. Each lookup returns null for any other type. */

import { COLLECTION_TYPES, nameOfType } from '../commands/value-types.ts';
import type { ChunkedType, DataType, Lookalike, WholeType } from '../features/data-type.ts';
import { DATA_TYPES } from './features.ts';

const BY_NAME = new Map<string, DataType>(DATA_TYPES.map((type) => [type.shape.name, type]));
const BY_GROUP = new Map<string, DataType>(DATA_TYPES.map((type) => [type.group, type]));

/** What TYPE replies for each type, by its code. */
export const STORED_TYPE_NAMES = COLLECTION_TYPES.map((_, code) => nameOfType(code));

/** What TYPE replies for the keys that hold data, which leases do not. */
export const KEY_TYPE_NAMES = [
  ...(['string', 'hash', 'list', 'set', 'zset', 'stream'] as const),
  ...DATA_TYPES.map(({ shape }) => shape.name),
];

/** `name` is a reply of TYPE. */
export const dataTypeNamed = (name: string): DataType | null => BY_NAME.get(name) ?? null;

export function wholeTypeNamed(name: string): WholeType | null {
  const type = dataTypeNamed(name);
  return type?.form === 'whole' ? type : null;
}

export function chunkedTypeNamed(name: string): ChunkedType | null {
  const type = dataTypeNamed(name);
  return type?.form === 'chunked' ? type : null;
}

/** Returns the type that the commands of this group work on. */
export const dataTypeOfGroup = (group: string): DataType | null => BY_GROUP.get(group) ?? null;

/** The types that a module of Redis has too. */
export const TYPES_IN_REDIS = DATA_TYPES.flatMap((type) =>
  type.form === 'whole' && type.inRedis !== undefined ? [{ type, ...type.inRedis }] : [],
);

const LOOKALIKES = DATA_TYPES.flatMap((type) =>
  type.form === 'chunked' && type.lookalike !== undefined ? [{ type, ...type.lookalike }] : [],
);

/** `name` is a reply of TYPE in Redis or Valkey. */
export const lookalikeNamed = (name: string): (Lookalike & { readonly type: DataType }) | null =>
  LOOKALIKES.find(({ names }) => names.includes(name)) ?? null;

/** Returns the name of any type for people. TYPE replies with codes for the types of modules. */
export const typeName = (name: string): string =>
  (dataTypeNamed(name) ?? lookalikeNamed(name)?.type)?.title ?? name;
