import type { Feature } from '../feature.ts';
import { FIELD_EXPIRY_COMMANDS } from './field-expiry.ts';
import { HASH_COMMANDS } from './fields.ts';

export const HASHES_FEATURE: Feature = {
  commands: [...HASH_COMMANDS, ...FIELD_EXPIRY_COMMANDS],
};
