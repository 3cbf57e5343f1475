/** What code outside this folder may use of the commands on keys. */
export {
  addScan,
  fixedStart,
  LONG_PATTERN,
  readPage,
  scannedPrefix,
  TOO_MANY_KEYS,
  writeKeys,
} from './scans.ts';
