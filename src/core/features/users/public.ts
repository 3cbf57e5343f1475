/** What other features and the protocol may use of the commands on users. */
export {
  BAD_USER_NAME,
  locksOut,
  mergeUsers,
  readLines,
  removingUsers,
  ruleError,
  USER_WORDS_MAX,
} from './accounts.ts';
