/** What the rest of the core may use of restores and moves. */
export { REJOINER } from './owners.ts';
export { type FollowRecord, isOfOtherApi, type MovedApi, readFollowRecord } from './phases.ts';
