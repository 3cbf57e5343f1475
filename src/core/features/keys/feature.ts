import type { Feature } from '../feature.ts';
import { EXPIRY_COMMANDS } from './expiry.ts';
import { LISTING_COMMANDS } from './scans.ts';
import { DATABASE_COMMANDS, KEY_COMMANDS, OBJECT_COMMANDS, SWAP_COMMANDS } from './whole-keys.ts';

export const KEYS_FEATURE: Feature = {
  commands: [
    ...KEY_COMMANDS,
    ...OBJECT_COMMANDS,
    ...DATABASE_COMMANDS,
    ...SWAP_COMMANDS,
    ...EXPIRY_COMMANDS,
    ...LISTING_COMMANDS,
  ],
};
