import { EXPIRY_COMMANDS } from '../../commands/expiry.ts';
import { LISTING_COMMANDS } from '../../commands/key-scans.ts';
import {
  DATABASE_COMMANDS,
  KEY_COMMANDS,
  OBJECT_COMMANDS,
  SWAP_COMMANDS,
} from '../../commands/keys.ts';
import type { Feature } from '../feature.ts';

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
