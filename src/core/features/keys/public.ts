/** What code outside this folder may use of the commands on keys. */
export {
  addScan,
  fixedStart,
  LONG_PATTERN,
  readPage,
  TOO_MANY_KEYS_TEXT,
  writeKeys,
} from './scans.ts';
