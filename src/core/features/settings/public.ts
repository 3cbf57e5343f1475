/** What code outside this folder may use of the commands on settings. */
export {
  changingSettings,
  checkRequest,
  SETTING_WORD_BYTES_MAX,
  settingWord,
  wordsToGet,
  wordsToSet,
} from './general.ts';
export { NOTIFICATIONS_RECORD } from './notifications.ts';
export { redisVersionAt } from './redis-version.ts';
