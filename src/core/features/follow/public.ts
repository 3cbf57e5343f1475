/** What code outside this folder may use of restores and moves. */

export { isValidKey } from './backup.ts';
export {
  type Catalog,
  catalogIn,
  INCOMPLETE,
  type Incompleteness,
  incompletenessIn,
  incompletenessOf,
  incompletenessOfMove,
  type KeysByApi,
  keysByApiOf,
  NO_RECORD,
} from './completeness.ts';
export { followRecordOf, isFenced } from './fence.ts';
export { AOF_IMPORTER, EMPTIED, REJOINER } from './owners.ts';
export {
  AWAITING_USERS_RECORD,
  CLAIMED,
  FOLLOW_RECORD,
  type FollowRecord,
  isOfOtherApi,
  type MovedApi,
  NOT_APPLIED,
  POSITION_BYTES_MAX,
  REPORT_RECORD,
  readFollowRecord,
} from './phases.ts';
export { type FollowReport, readFollowReport, SOURCE_NAME_BYTES_MAX } from './standby.ts';
