/** What the rest of the core may use of search. */
export { readResult, writeEnd, writeStart } from './aggregate/frame.ts';
export { DROP_STEP, indexNameIn } from './definitions/rows.ts';
export { stemmingOf } from './text/languages.ts';
