/** What other features and the protocol may use of the commands on keys. */
export { addScan, LONG_PATTERN, readPage, TOO_MANY_KEYS, writeKeys } from './scans.ts';
