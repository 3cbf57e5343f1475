/** What other features and the protocol may use of strings. */
export { forEachKey } from './values.ts';
