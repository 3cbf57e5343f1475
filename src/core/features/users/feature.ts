import type { Feature } from '../feature.ts';
import { USER_COMMANDS } from './accounts.ts';
import { CERTIFICATE_COMMANDS } from './certificates.ts';

export const USERS_FEATURE: Feature = {
  commands: [...USER_COMMANDS, ...CERTIFICATE_COMMANDS],
};
