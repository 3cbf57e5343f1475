/** What code outside this folder may use of JSON documents. */
export { JSON_DOCUMENT, JSON_TYPE, textOf } from './document.ts';
export { compactText } from './parse.ts';
export { type JsonPath, PATH_BYTE_WORK, parsePath, rootPathOf } from './path.ts';
export { whyRounded } from './rounding.ts';
export { select } from './select.ts';
export { type JsonTree, NO_NODE, type Node, treeOf } from './tree.ts';
