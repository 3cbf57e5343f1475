/** What code outside this folder may use of eviction. */
export { cacheOf, ceilingUnder, evictionOf, renewUses } from './eviction.ts';
export { type HotCount, HotCounts } from './hot-counts.ts';
export { Scope } from './scope.ts';
export { Sweep } from './sweep.ts';
export { EVICTION_SETTINGS } from './table.ts';
export { idOf } from './use-counts.ts';
export { UNSHARED_READS_MAX } from './uses.ts';
export { VictimList } from './victims.ts';
