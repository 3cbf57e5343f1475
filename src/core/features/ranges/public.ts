/** What code outside this folder may use of the indexes of key ranges. */
export { COMPLETE, startsWith } from './declared.ts';
export { indexesOf } from './key-indexes.ts';
export { mergeOf } from './merge.ts';
export { boundsOf } from './ordered-keys.ts';
export { limitIn, RANGE_BYTES_MAX } from './range.ts';
