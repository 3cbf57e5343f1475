/** What the rest of the core may use of the indexes of key ranges. */
export { COMPLETE, startsWith } from './declared.ts';
