import type { Feature } from '../feature.ts';
import { BLOCKING_COMMANDS } from './blocking.ts';
import { FIELD_EXPIRY_COMMANDS } from './field-expiry.ts';
import { HASH_COMMANDS } from './hashes.ts';
import { LIST_COMMANDS } from './lists.ts';
import { SET_ALGEBRA_COMMANDS } from './set-algebra.ts';
import { SET_TYPE_COMMANDS } from './sets.ts';
import { SORT_COMMANDS } from './sort.ts';

export const COLLECTIONS_FEATURE: Feature = {
  commands: [
    ...HASH_COMMANDS,
    ...FIELD_EXPIRY_COMMANDS,
    ...LIST_COMMANDS,
    ...BLOCKING_COMMANDS,
    ...SET_TYPE_COMMANDS,
    ...SET_ALGEBRA_COMMANDS,
    ...SORT_COMMANDS,
  ],
};
