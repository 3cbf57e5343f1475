/** What code outside this folder may use of the audit trail. */
export { noteAction, type TrailListener, trailOf } from './trail.ts';
