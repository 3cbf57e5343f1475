/** What the rest of the core may use of eviction. */
export { cacheOf, evictionOf } from './eviction.ts';
export { EVICTION_SETTINGS } from './table.ts';
