/** What the rest of the core may use of the commands on settings. */
export {
  changingSettings,
  checkRequest,
  SETTING_WORD_BYTES_MAX,
  settingWord,
  wordsToGet,
  wordsToSet,
} from './general.ts';
export { redisVersionAt } from './redis-version.ts';
