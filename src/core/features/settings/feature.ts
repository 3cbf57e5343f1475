import type { Feature } from '../feature.ts';
import { SETTING_COMMANDS } from './general.ts';
import { NOTIFICATION_COMMANDS } from './notifications.ts';

export const SETTINGS_FEATURE: Feature = {
  commands: [...NOTIFICATION_COMMANDS, ...SETTING_COMMANDS],
};
