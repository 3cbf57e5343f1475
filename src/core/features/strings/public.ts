/** What code outside this folder may use of strings. */

export { accelerateBits, type BitKernels } from './kernels.ts';
export { forEachKey } from './values.ts';
