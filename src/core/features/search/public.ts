/** What code outside this folder may use of search. */
export { readResult, writeEnd, writeStart } from './aggregate/frame.ts';
export {
  awaitBuilds,
  bytesOfWords,
  cannotHoldText,
  commandsBetween,
  type Declaration,
  declarationsIn,
  declarationText,
  fitsRing,
  groupOfIndex,
  identityOf,
  indexOf,
  isAlias,
  isIndex,
  isRemoval,
  isSynonyms,
  kindOf,
  listDeclarations,
  SPANS_GROUPS,
  stalledText,
  withoutSkipping,
} from './declarations.ts';
export {
  coversKey,
  type Definition,
  isIndexable,
  NAME_BYTES_MAX,
} from './definitions/definition.ts';
export { DROP_STEP, indexNameIn } from './definitions/rows.ts';
export { readDefinition } from './definitions/schema.ts';
export { hasSearchWork, waitingRebuild } from './index/background.ts';
export { IndexTree } from './index/index-tree.ts';
export { searchOf } from './index/search-indexes.ts';
export { stemmingOf } from './text/languages.ts';
